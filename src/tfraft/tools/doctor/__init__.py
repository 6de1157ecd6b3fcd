"""Finds out what is wrong with a cluster, and says what to do about it.

    facts                    all that is known about the cluster; the only input of the rules
    diagnosis                the results of the rules
    rules                    the list of all rules
    facts_from_cluster       collects facts from the nodes of a cluster
    facts_from_addresses     collects facts from servers of which only the addresses are known
    facts_from_directories   collects facts from data directories
    facts_from_redis_ports   tries the addresses that servers give to Redis clients
    self_examination         runs the rules inside a server, for its metrics
    formatting               formats servers, durations and sizes for the diagnoses

The other files contain the rules, grouped by topic. A rule is a pure function from facts to diagnoses, so it can be
tested with artificial facts. To add a rule, also add it to the list in `rules.py`.
"""
