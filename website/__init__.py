"""The documentation website, built by `make docs`, and the tools that generate files from the code."""
