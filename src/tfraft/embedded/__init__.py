"""tf-raft inside an application: a node in one of its threads, and the public class of replicated objects."""
