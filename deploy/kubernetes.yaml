# A cluster of three servers. Before it comes the secret `tf-raft`, with certificates and users: see docs/deploy.md.
#
#   kubectl apply -f deploy/kubernetes.yaml
---
# Which server each pod runs. Certificates name these ids, and an id is never given twice: a server that has lost its
# volume comes back under a new one.
apiVersion: v1
kind: ConfigMap
metadata:
  name: tf-raft
  labels: {app.kubernetes.io/name: tf-raft}
data:
  tf-raft-0.toml: |
    id = "n1"
    tls_cert = "/etc/tf-raft/secrets/n1.crt"
    tls_key = "/etc/tf-raft/secrets/n1.key"
  tf-raft-1.toml: |
    id = "n2"
    tls_cert = "/etc/tf-raft/secrets/n2.crt"
    tls_key = "/etc/tf-raft/secrets/n2.key"
  tf-raft-2.toml: |
    id = "n3"
    tls_cert = "/etc/tf-raft/secrets/n3.crt"
    tls_key = "/etc/tf-raft/secrets/n3.key"
---
# Gives each pod a name that stays when its address does not: tf-raft-0.tf-raft.
apiVersion: v1
kind: Service
metadata:
  name: tf-raft
  labels: {app.kubernetes.io/name: tf-raft}
spec:
  clusterIP: None
  # None of them is ready before they have found each other.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: tf-raft}
  ports:
    - {name: raft, port: 7001}
    - {name: redis, port: 6379}
    - {name: http, port: 7070}
---
# For clients: leads to any server that is ready, and each finds the leader by itself.
apiVersion: v1
kind: Service
metadata:
  name: tf-raft-client
  labels: {app.kubernetes.io/name: tf-raft}
spec:
  # All connections of a client use one server, so that they fail together: see docs/queues.md.
  sessionAffinity: ClientIP
  selector: {app.kubernetes.io/name: tf-raft}
  ports:
    - {name: raft, port: 7001}
    - {name: redis, port: 6379}
    - {name: http, port: 7070}
---
# Nodes of Kubernetes are emptied so that a majority of the servers stays.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tf-raft
  labels: {app.kubernetes.io/name: tf-raft}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: tf-raft}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tf-raft
  labels: {app.kubernetes.io/name: tf-raft}
spec:
  serviceName: tf-raft
  replicas: 3
  # No server is ready alone, in a new cluster or after all have stopped. OrderedReady would wait for the first for ever.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update stops a pod even if one with a lower number is not ready, which costs the quorum
  # (kubernetes/kubernetes#96218), and it may ignore minReadySeconds (#119234). So you restart the pods yourself, as
  # docs/deploy.md describes. The null lets `kubectl apply` change a StatefulSet that had rolling updates.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  # A pod counts in availableReplicas when it has been ready for this long.
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: tf-raft}
  template:
    metadata:
      labels: {app.kubernetes.io/name: tf-raft}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # It hands over its leadership before it ends.
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: tf-raft}
      containers:
        - name: tf-raft
          # Give each build a new tag. Without a tag, Kubernetes pulls the image at each start of a pod.
          image: tf-raft
          args: [serve]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: TFRAFT_CONFIG
              value: /etc/tf-raft/servers/$(POD).toml
            - name: TFRAFT_ADVERTISE
              value: $(POD).tf-raft:7001
            - name: TFRAFT_FOUNDERS
              value: tf-raft-0.tf-raft:7001,tf-raft-1.tf-raft:7001,tf-raft-2.tf-raft:7001
            - name: TFRAFT_TLS_CA
              value: /etc/tf-raft/secrets/ca.crt
            - name: TFRAFT_USERS
              value: /etc/tf-raft/secrets/users.toml
            # Browsers and Prometheus reach the dashboard by these names.
            - name: TFRAFT_HTTP_HOSTS
              value: tf-raft-client,$(POD).tf-raft
            # Writes are refused above this. At most half the limit of the container: a server that loads the
            # leader's snapshot holds two states for a moment.
            - name: TFRAFT_MAX_MEMORY_BYTES
              value: "800000000"
            # For the commands that you run in a pod.
            - name: TFRAFT_CONNECT
              value: localhost:7001
            - name: TFRAFT_USER
              value: admin
          ports:
            - {name: raft, containerPort: 7001}
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 7070}
          # Ten minutes for the others to come: before that there is nothing to ask.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 120
          # Five minutes, because a server does not answer during a long command.
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tf-raft}
            - {name: servers, mountPath: /etc/tf-raft/servers}
            - {name: secrets, mountPath: /etc/tf-raft/secrets}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: servers
          configMap: {name: tf-raft}
        - name: secrets
          # The group of the server reads them; nobody else does.
          secret: {secretName: tf-raft, defaultMode: 0440}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
