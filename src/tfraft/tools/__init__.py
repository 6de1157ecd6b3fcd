"""The tools that operators use on a running cluster, or on its files.

backup/         backup, restore and recovery
import_export/  moves data from and to Redis
doctor/         finds the problems of a cluster, with causes and remedies
check_class/    tries a changed class on a copy of its data
dashboard/      the web page, the HTTP API and the metrics
bench/          measures throughput and response times
"""
