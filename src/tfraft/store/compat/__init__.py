"""What only old log entries and old servers need."""
