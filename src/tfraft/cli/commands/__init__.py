"""The commands of `tf-raft`, each in the module of its name. `table.py` lists them, and loads each when it is used."""
