@echo off
rem The commands of the Makefile for Windows: .\make start, .\make test and .\make shell. The work is done in make.py.
setlocal

rem Run each candidate: it may be too old, or only the link to the Microsoft Store that Windows calls python.exe.
set CHECK=-c "import sys; sys.exit(sys.version_info < (3, 14))"
set CHOSEN=py -3
if defined PYTHON set CHOSEN="%PYTHON%"
call %CHOSEN% %CHECK% >nul 2>nul
if %errorlevel% equ 0 goto run
if defined PYTHON goto missing
set CHOSEN=python
call %CHOSEN% %CHECK% >nul 2>nul
if %errorlevel% equ 0 goto run

:missing
echo tf-raft needs Python 3.14 or 3.15, and %CHOSEN% is older or does not run. See https://www.python.org/downloads/ >&2
exit /b 2

:run
rem With a `call` on the same line, cmd does not ask "Terminate batch job (Y/N)?" after Ctrl-C.
%CHOSEN% "%~dp0make.py" %* & call :finish
:finish
exit /b %errorlevel%
