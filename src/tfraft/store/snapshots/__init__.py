"""The whole state of the store at one moment: as the rows of a snapshot, or as a checksum."""
