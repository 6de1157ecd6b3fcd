"""What happens while servers, callers and stored data have different versions of a class."""
