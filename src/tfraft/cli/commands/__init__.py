"""The commands of `tf-raft`, each in the module of its name. `table` lists them, and loads them when they are used."""
