"""The museum of bugs as a gallery by topic.

build       makes the page from the declarations of the bugs, and records their runs
titles      headings for the bugs whose names do not make good ones
"""
