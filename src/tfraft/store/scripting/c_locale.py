"""Lets Lua run in the locale "C", whatever locale the program around an embedded node has set.

Lua leaves numbers, the case of letters and the order of strings to the C library. In a German locale, it would write
1.5 as 1,5, and fail to read "19.99". `locale.setlocale` is no remedy, because it changes all threads of the program.
`uselocale` of POSIX changes only the calling thread. Windows lacks it, so scripts follow the program's locale there.
"""

import ctypes
from collections.abc import Callable

use_locale: Callable[[int], int] = abs
"""Sets the locale of this thread, and returns the previous one. Without `uselocale`, it has no effect."""
C_LOCALE = 0

if hasattr(ctypes.pythonapi, "uselocale"):  # pragma: no branch -- only Windows lacks it
    _LOCALE = ctypes.c_void_p
    # PYFUNCTYPE keeps the GIL. Releasing it twice per script could let each script wait for other threads.
    use_locale = ctypes.PYFUNCTYPE(_LOCALE, _LOCALE)(("uselocale", ctypes.pythonapi))
    _new_locale = ctypes.PYFUNCTYPE(_LOCALE, ctypes.c_int, ctypes.c_char_p, _LOCALE)(("newlocale", ctypes.pythonapi))
    C_LOCALE = _new_locale(0, b"C", None)
