# For a restore: a new volume for the pod tf-raft-0, and a pod in which you fill it. docs/deploy.md has the steps.
---
# The same as the volumeClaimTemplate in kubernetes.yaml. The StatefulSet finds the claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-tf-raft-0
  labels: {app.kubernetes.io/name: tf-raft}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
---
# It lacks the label of the servers, so that Services and the disruption budget ignore it.
apiVersion: v1
kind: Pod
metadata:
  name: tf-raft-restore
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  # sleep ignores SIGTERM as the first process of a container.
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: tf-raft
      image: tf-raft
      command: [sleep, infinity]
      env:
        - name: TFRAFT_ADVERTISE
          value: tf-raft-0.tf-raft:7001
      # The check of a backup loads its whole state.
      resources:
        requests: {cpu: 250m, memory: 1Gi}
        limits: {memory: 2Gi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: data, mountPath: /var/lib/tf-raft}
        - {name: tmp, mountPath: /tmp}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-tf-raft-0}
    - name: tmp
      emptyDir: {}
