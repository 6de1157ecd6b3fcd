"""For teachers: the course without answers."""
