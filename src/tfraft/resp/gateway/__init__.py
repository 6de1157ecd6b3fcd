"""The gateway carries requests from client connections to the cluster: it batches, forwards and retries them."""
