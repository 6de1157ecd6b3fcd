"""What differs between Linux, macOS and Windows. No other package asks which system it runs on.

Wherever possible, these modules ask for a feature instead of the name of the system. Every system can import them, and
so can web browsers, which is why `fcntl`, `resource` and `psutil` are imported where they are used. Only this package
imports the modules named `windows_*`.
"""
