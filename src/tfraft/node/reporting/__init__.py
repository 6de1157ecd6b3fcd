"""What a node reports about itself: its status, its events and its metrics."""
