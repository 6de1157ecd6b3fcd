"""The dashboard: a web page to observe a cluster and experiment with it, and the HTTP API that the page uses.

documents       the types of requests and responses
reports         the state of the cluster as such documents
operations      the operations of the API, by path, and other things to read: streams and texts
command_entries the log entry that each command made, for the trace
openapi         the OpenAPI description, generated from all of these
metrics         metrics for Prometheus
guard           access control, also against other web pages
cluster_view    the displayed cluster: one in this process, or that of a node in this process
forks           new clusters from an earlier state, each with its own page
ended_fork      the response at the address of a fork that no longer exists
app             all of it as one ASGI application, with the event stream and the health checks
responses, problems
                JSON, downloads and errors as HTTP responses
large_responses bounds the memory for replies that may be large
page_files      the files of the page, which are in `static/`
http_listener   the port; `http_server` is loaded on the first connection
unknown_host    the page that a browser gets for a host name that is not allowed
page_server     the complete dashboard as a context manager
of_server       the dashboard and the trace of a single server
"""
