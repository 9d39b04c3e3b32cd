# The image that `make image` builds, in your registry, with a tag or a digest.
image: localhost/scribe:latest
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# 1, 3, 5 or 7 voters. Read "Scaling" in docs/operations/containers.md before you lower it.
replicas: 3

# required: never two pods on one machine. preferred: for a Kubernetes with fewer machines than replicas.
spread: required

# The volume of each pod. Kubernetes refuses a change of these after the installation.
storage:
  size: 20Gi
  className: ""

# A node fits its caches to the limit of memory.
resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

# Names of Secrets of yours.
secrets:
  # With the key "secret", by which the members know each other. Empty makes a random one, once.
  # Tools that use `helm template`, such as Argo CD, need a name here: they would get a new secret every time.
  cluster: ""
  # With tls.crt, tls.key and ca.crt: TLS for clients. Members have TLS by their secret.
  tls: ""
  # With admin.key, from `scribe key new`: every request takes a key.
  adminKey: ""
  # With access_key_id and secret_access_key. Empty leaves the credentials to the AWS SDK, as for a service account's role.
  s3: ""

# Keys of docs/reference/configuration.md, for example:
#   tier:
#     backend: s3
#     s3: {bucket: my-ledger, region: eu-central-1}
settings:
  log:
    format: json

# Only the ledger's own pods reach the raft port.
networkPolicy: true

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # With Always, each mount would let the group write to the ledger's private key until the node starts.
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
