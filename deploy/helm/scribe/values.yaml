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
# is down. 0 disables the wait. `helm uninstall` does not wait.
quorumWaitSeconds: 3600

# Each pod's volume. Kubernetes does not allow changing these values after installation.
# With S3, 20Gi hold about 500 million payments: five years at three per second, or under two months
# at 100. See docs/operations/sizing.md.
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
  # Has admin.key, from `scribe key new`. Every request requires an access key. If empty, a new
  # installation generates the Secret RELEASE-admin, unless settings.network.allow_unprotected is true.
  # An upgrade never generates one. Tools that use `helm template` must set one of the two.
  adminKey: ""
  # Has access_key_id and secret_access_key. If empty, the AWS SDK finds the credentials, for
  # example from a service account role.
  s3: ""
  # Has master.key, and allows writes with a subject. settings.erasure names the key store.
  # AWS KMS may have wrapped the key; see docs/operations/keys-at-rest.md.
  masterKey: ""
  # Like s3, but for the key store, which inherits nothing from the cold tier. Both can name one Secret.
  keyStore: ""
  # Has signing.key, from `scribe signing keygen`. Set it at installation. If empty, the ledger
  # generates a key, which exists only on its volumes.
  signingKey: ""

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

# The nightly job of docs/operations/backup.md. It runs if destination is set.
backup:
  # s3://bucket/prefix
  destination: ""
  # Another s3://bucket/prefix for the subject keys, if the destination has versioning or Object Lock.
  subjectKeysTo: ""
  schedule: "0 2 * * *" # in UTC
  # "" never prunes.
  pruneAfter: 168h
  # The file on the job's volume in which fsck records what it has checked. It must end in .state.
  # After `scribe backup --take-over`, set a new name, such as fsck-2.state, to reset the check.
  fsckStateFile: fsck.state
  # A run that takes longer fails, so that it does not block the next one.
  deadlineSeconds: 82800
  # Keys of [tier.s3] for the destination. region, endpoint, path_style, sse and sse_kms_key_id
  # default to those in settings.tier.s3. Setting sse also drops the inherited key id.
  s3: {}
  secrets:
    # Has backup.key, an access key with the backup role.
    # Required if the ledger has access keys.
    accessKey: ""
    # Has admin.key, for the job that replays erasures after a restore, which the backup role cannot
    # do. The nightly job does not mount it. If empty, the replay uses backup.key.
    replayKey: ""
    # Like secrets.s3, but for the destination.
    s3: ""
  # The volume for the list of erasures and the state of fsck.
  # existingClaim names a claim to use instead of a new one.
  storage: {size: 1Gi, className: "", existingClaim: ""}
  # The jobs and the auditor share the nodes' image, podLabels, podSecurityContext, nodeSelector and
  # tolerations. The following values are their own. If the nodes require client certificates,
  # add one to the accessKey and replayKey Secrets, which are mounted at /etc/scribe/access, and set
  # SCRIBE_CERT_FILE and SCRIBE_KEY_FILE in extraEnv.
  resources: {}
  serviceAccountName: ""
  podAnnotations: {}
  extraEnv: []

# The daily expiry of docs/guides/expiry.md. It runs if secrets.accessKey is set, and affects only the
# tenants that have a retention.
expiry:
  # In UTC. It precedes the backup, which then drops the destroyed keys on the same night.
  schedule: "0 1 * * *"
  # A job that takes longer is stopped, and the next one continues its work.
  deadlineSeconds: 82800
  secrets:
    # Has expiry.key, an access key with the expirer role. Requires secrets.tls.
    accessKey: ""
  resources: {}
  serviceAccountName: ""
  podAnnotations: {}
  extraEnv: []

# The continuous audit of docs/guides/audit.md. It runs if verifierKey is set.
auditor:
  # The ledger's public key, from `scribe checkpoint --verifier-key`.
  verifierKey: ""
  interval: 5s
  # The ledger's URLs, separated by commas. If empty, those of this release's pods.
  endpoint: ""
  # An existing claim whose directory "logs" has the clients' answer logs, readable by the pod's user.
  answersClaim: ""
  secrets:
    # Has audit.key, an access key with the confirmer role.
    # Required if the ledger has access keys.
    accessKey: ""
    # Has auditor.private, from `scribe audit keygen`. If empty, the auditor confirms nothing.
    cosignKey: ""
  # The volume for the state, which needs about 60 bytes per entry.
  storage: {size: 10Gi, className: "", existingClaim: ""}
  # Serves the metrics to other pods, on the port "metrics" (9101), without TLS or an access key.
  # Otherwise they are served only at 127.0.0.1:9101.
  exposeMetrics: false
  # More containers, such as an agent that forwards the metrics.
  sidecars: []
  resources: {}
  serviceAccountName: ""
  podAnnotations: {}
  extraEnv: []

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
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
