"""How values are checked against their types, encoded as JSON, and decoded again."""
