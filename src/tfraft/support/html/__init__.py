"""The parts of the HTML reports of `bench`, `chaos` and `check`."""
