# The image built by `make image` and pushed to your registry, with a tag or digest.
image: localhost/scribe:latest
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# 1, 3, 5 or 7 voters. Read "Scaling" in docs/operations/containers.md before you lower it.
replicas: 3

# "required" never schedules two pods on one machine. Use "preferred" if there are fewer machines
# than replicas.
spread: required

# How long a pod that is told to stop keeps running while the quorum needs it because another voter
# is down. 0 disables the wait.
quorumWaitSeconds: 3600

# Each pod's volume. Kubernetes does not allow changing these values after installation.
storage:
  size: 20Gi
  className: ""

# A node sizes its caches to the memory limit.
resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

# Names of existing Secrets.
secrets:
  # Has the key "secret", with which members authenticate each other. If empty, the chart generates
  # a random secret once.
  # Tools that use `helm template`, such as Argo CD, must set this, or they would generate a new
  # secret on every run.
  cluster: ""
  # Has tls.crt, tls.key and ca.crt, and enables TLS for clients. Members use the cluster secret.
  tls: ""
  # Has admin.key, from `scribe key new`. Every request then requires an access key.
  adminKey: ""
  # Has access_key_id and secret_access_key. If empty, the AWS SDK finds the credentials, for
  # example from a service account role.
  s3: ""

# Settings from docs/reference/configuration.md, for example:
#   tier:
#     backend: s3
#     s3: {bucket: my-ledger, region: eu-central-1}
# To restore a backup, set archive.restore_from; see "Restore a backup" in docs/operations/containers.md.
settings:
  http:
    drain_time: 10s # for proxies and load balancers to learn that the pod is stopping
  log:
    format: json

# Restricts the Raft port to the ledger's own pods.
networkPolicy: true

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # With Always, every mount would make the signing key group-writable until the node starts.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

clusterDomain: cluster.local
serviceAccountName: ""
priorityClassName: ""
podAnnotations: {}
nodeSelector: {}
tolerations: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
