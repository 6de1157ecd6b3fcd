"""How answers and results are printed: for a terminal, for a pipe, or as JSON."""
