"""The checks of logs, messages, servers, answers, reads and state machines. They do not trust the code they test."""
