# From the root of the project:  docker build -f deploy/Dockerfile -t tf-raft .
ARG PYTHON=3.15

FROM python:${PYTHON}-slim AS build
WORKDIR /source
COPY pyproject.toml constraints.txt README.md LICENSE ./
COPY src src
RUN pip wheel --no-cache-dir --constraint constraints.txt --wheel-dir /wheels .

FROM python:${PYTHON}-slim
LABEL org.opencontainers.image.title="tf-raft" \
      org.opencontainers.image.description="A replicated key-value store on Raft" \
      org.opencontainers.image.licenses="MIT"

RUN --mount=type=bind,from=build,source=/wheels,target=/wheels \
    pip install --no-cache-dir --no-index /wheels/*.whl

# A volume that is mounted for the first time belongs to whom its directory in the image belongs to.
RUN groupadd --gid 10001 tf-raft \
 && useradd --uid 10001 --gid 10001 --home-dir /var/lib/tf-raft --no-create-home --shell /usr/sbin/nologin tf-raft \
 && install --directory --mode 0700 --owner tf-raft --group tf-raft /var/lib/tf-raft /etc/tf-raft

# A number, so that Kubernetes knows that it is not root.
USER 10001:10001
WORKDIR /var/lib/tf-raft
VOLUME /var/lib/tf-raft

# A server still needs its id, a certificate, and to know how it comes to a cluster: see docs/deploy.md.
ENV HOME=/var/lib/tf-raft \
    TFRAFT_DATA_DIR=/var/lib/tf-raft/data \
    TFRAFT_LISTEN=0.0.0.0:7001 \
    TFRAFT_RESP_LISTEN=0.0.0.0:6379 \
    TFRAFT_HTTP_LISTEN=0.0.0.0:7070
EXPOSE 7001 6379 7070

HEALTHCHECK --interval=10s --timeout=6s --start-period=60s CMD ["tf-raft", "ready"]
ENTRYPOINT ["tf-raft"]
CMD ["serve"]
