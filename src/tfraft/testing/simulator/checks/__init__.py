"""The checks of logs, messages, servers, answers and reads. They observe the hosts from outside."""
