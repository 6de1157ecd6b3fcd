"""The actions of the command `learn`, and the files and results that they share."""
