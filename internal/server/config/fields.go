package config

import (
	"math"
	"strings"
	"time"
)

// field describes one setting: its names, its help text and where its value is stored.
type field struct {
	key   string // TOML, dotted
	short string // optional short alias of the environment variable
	flag  string // without the dashes; empty for none
	to    value
	help  string
	// unitHint is the usual unit of a duration that is not normally given in seconds. If it is set,
	// a number without a unit is rejected.
	unitHint string
	// private marks the non-secret half of a credential. It appears in config print but is redacted
	// from output that leaves the machine.
	private bool
}

// envName returns the full name of the environment variable: SCRIBE_SECTION_KEY.
func (f *field) envName() string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(f.key, ".", "_"))
}

const (
	envPrefix = "SCRIBE_"
	unbounded = math.MaxInt64
	century   = 100 * 365 * 24 * time.Hour
)

// schemaFields returns the schema, with each field bound to its destination in c.
func schemaFields(c *Config) []field {
	var all []field
	for _, part := range [][]field{
		identityFields(c), bootstrapFields(&c.Cluster), discoveryFields(&c.Discovery), regionFields(&c.Regions),
		tlsFields(&c.TLS), accessFields(&c.Access), signingFields(&c.Signing), logFields(&c.Log), limitFields(&c.Limits), storageFields(&c.Storage),
		raftFields(&c.Raft), tierFields(&c.Tier), storeFields(&c.Tier.S3), policyFields(&c.Tier.Policy),
		archiveFields(&c.Archive), witnessFields(&c.Witness), httpFields(&c.HTTP), idempotencyFields(&c.Idempotency),
		erasureFields(&c.Erasure), tracingFields(&c.Tracing),
	} {
		all = append(all, part...)
	}
	return all
}

func identityFields(c *Config) []field {
	return []field{
		{key: "node.id", flag: "node-id", to: idValue{&c.Node.ID},
			help: "ID of this node, stored in the data directory; if unset, a node that discovers or joins " +
				"a cluster is assigned an unused ID"},
		{key: "node.data_dir", short: "SCRIBE_DATA_DIR", flag: "data-dir",
			to:   textValue{p: &c.Node.DataDir, required: true, isPath: true, description: "the path of a directory"},
			help: "directory for the write-ahead log, segments and manifest"},
		{key: "node.portable", to: boolValue{&c.Node.Portable},
			help: "start the file's relative paths at its own directory instead of the working directory; the default " +
				"data_dir is then there too, or is " + packageDataDir + " for a file in " + packageConfigDir},
		{key: "node.region", flag: "region", to: regionValue{&c.Node.Region},
			help: "region of this node, such as eu-west; members in one region are assumed to be close to each other"},
		{key: "node.core_dumps", to: boolValue{&c.Node.CoreDumps},
			help: "allow a core dump after a crash; the dump contains the node's private keys, master keys and values"},
		{key: "network.listen_addr", short: "SCRIBE_LISTEN_ADDR", flag: "listen",
			to: addrValue{&c.Network.ListenAddr}, help: "address the HTTP API listens on"},
		{key: "network.raft_addr", short: "SCRIBE_RAFT_ADDR", flag: "raft-listen",
			to: addrValue{&c.Network.RaftAddr}, help: "address raft listens on; defaults to this node's address in cluster.initial, if set"},
		{key: "network.advertise_http", to: advertiseValue{&c.Network.AdvertiseHTTP},
			help: "HTTP address advertised to others; defaults to the listen address"},
		{key: "network.advertise_raft", to: advertiseValue{&c.Network.AdvertiseRaft},
			help: "raft address advertised to other members; defaults to this node's address in " +
				"cluster.initial, then to the listen address"},
		{key: "network.allow_unprotected", flag: "allow-unprotected", to: boolValue{&c.Network.AllowUnprotected},
			help: "start even if the HTTP or raft port listens beyond loopback without authentication, so that " +
				"anyone who can reach the port controls the ledger"},
		{key: "cluster.initial", short: "SCRIBE_INITIAL_CLUSTER", flag: "initial-cluster",
			to:   peersValue{&c.Cluster.Initial},
			help: "raft addresses of all initial members; must be the same on each of them"},
		{key: "cluster.initial_absent", flag: "initial-absent", to: idsValue{&c.Cluster.InitialAbsent},
			help: "IDs of the initial members that are absent during bootstrap and join later; " +
				"must be the same on all members that bootstrap"},
		{key: "cluster.bootstrap", short: "SCRIBE_BOOTSTRAP", flag: "bootstrap",
			to: boolValue{&c.Cluster.Bootstrap}, help: "bootstrap a single-node cluster for others to join"},
		{key: "cluster.join", short: "SCRIBE_JOIN", flag: "join",
			to: joinValue{&c.Cluster.Join}, help: "HTTP addresses of members of the cluster to join; may include this node"},
		{key: "cluster.join_key_file", flag: "join-key-file", to: pathValue(&c.Cluster.JoinKeyFile, "a file"),
			help: "file with an operator or admin access key, for joining a protected ledger"},
		{key: "cluster.join_key", to: secretValue{&c.Cluster.JoinKey}, help: "the access key for joining, instead of join_key_file; never logged"},
		{key: "cluster.join_key_in_clear", to: boolValue{&c.Cluster.JoinKeyClear},
			help: "allow sending the join key to another machine over plain HTTP, where it can be intercepted"},
		{key: "cluster.learner", to: boolValue{&c.Cluster.Learner}, help: "remain a non-voting learner after joining"},
		{key: "cluster.voters", to: countValue{&c.Cluster.Voters, 0, 64},
			help: "target number of voters; once it is reached, joining members become standbys; 0 means no limit"},
		{key: "cluster.replace_after", unitHint: "m", to: durationValue{&c.Cluster.ReplaceAfter, 0, century},
			help: "time after which an unreachable member is permanently removed and a standby is promoted; " +
				"at least 3s; 0 disables replacement"},
		{key: "cluster.auto_confirm_upgrade", to: boolValue{&c.Cluster.AutoConfirm},
			help: "confirm an upgrade as soon as every member runs the new version (prevents downgrade)"},
		{key: "cluster.tls_ca_file", to: pathValue(&c.Cluster.TLSCAFile, "a PEM file"),
			help: "CAs for member certificates and for HTTPS addresses in cluster.join; if empty, joining uses the system roots"},
		{key: "cluster.tls_cert_file", to: pathValue(&c.Cluster.TLSCertFile, "a PEM file"),
			help: "certificate that this node presents to other members; must name the ledger and the node " +
				"unless secret_file is set"},
		{key: "cluster.tls_key_file", to: pathValue(&c.Cluster.TLSKeyFile, "a PEM file"),
			help: "private key for tls_cert_file; must not be readable by other users"},
		{key: "cluster.tls_server_name", to: hostValue{&c.Cluster.TLSServerName},
			help: "name expected in every member's certificate; defaults to the host in each member's address"},
		{key: "cluster.secret_file", to: pathValue(&c.Cluster.SecretFile, "a file"),
			help: "file with the shared secret that authenticates members; must not be readable by other " +
				"users; enables TLS between members even without certificates"},
		{key: "cluster.tls", to: choiceValue{&c.Cluster.TLS, []string{"off", "accept", "require"}},
			help: "TLS mode for connections between members; with accept, the node uses TLS where possible but also " +
				"allows plaintext"},
	}
}

func tlsFields(c *TLS) []field {
	return []field{
		{key: "tls.cert_file", flag: "tls-cert-file", to: pathValue(&c.CertFile, "a PEM file"),
			help: "certificate for the HTTP API, followed by any intermediates; if empty, the node serves plain HTTP"},
		{key: "tls.key_file", flag: "tls-key-file", to: pathValue(&c.KeyFile, "a PEM file"),
			help: "private key for cert_file; must not be readable by other users"},
		{key: "tls.client_ca_file", flag: "tls-client-ca-file", to: pathValue(&c.ClientCAFile, "a PEM file"),
			help: "CAs for client certificates; if set, every client must present a certificate from one of them"},
		{key: "tls.close_expired_clients", to: boolValue{&c.CloseExpiredClients},
			help: "close a client's connection when its certificate expires; on by default if client_ca_file is set; " +
				"false rejects only new connections"},
		{key: "tls.min_version", to: choiceValue{&c.MinVersion, []string{"1.3", "1.2"}}, help: "minimum TLS version"},
	}
}

func tracingFields(c *Tracing) []field {
	return []field{
		{key: "tracing.enabled", to: boolValue{&c.Enabled},
			help: "export OpenTelemetry traces of requests, as the standard OTEL_* variables configure"},
	}
}

func accessFields(c *Access) []field {
	return []field{
		{key: "access.admin_key_file", flag: "admin-key-file", to: pathValue(&c.AdminKeyFile, "a file"),
			help: "file with the ledger's first access key, which is named admin; " +
				"setting it turns on authentication permanently; must not be readable by other users"},
		{key: "access.admin_key", to: secretValue{&c.AdminKey}, help: "the ledger's first access key, instead of admin_key_file; never logged"},
		{key: "access.reserved_prefix", to: prefixValue{&c.ReservedPrefix},
			help: "key prefix for the protected ledger's own entries, which clients cannot write"},
		{key: "access.offline_grace", to: durationValue{&c.OfflineGrace, time.Second, 24 * time.Hour},
			help: "how long a node keeps accepting known access keys after it loses contact with the leader; " +
				"it then responds with 503"},
		{key: "access.trusted_proxies", to: networksValue{&c.TrustedProxies},
			help: "proxies whose X-Forwarded-For header is trusted to identify the client"},
		{key: "access.cors_origins", to: originsValue{&c.CORSOrigins},
			help: "origins allowed to call the API from a browser; * allows any origin, but browsers then cannot use " +
				"stored passwords or client certificates"},
		{key: "access.allowed_hosts", to: hostsValue{&c.AllowedHosts},
			help: "names accepted in the Host header while the node requires neither access keys nor client " +
				"certificates, besides localhost, IP addresses and the node's own names"},
		{key: "access.audit_file", to: pathValue(&c.AuditFile, "a file"),
			help: "audit log file, in JSON lines; it records rejected requests, admin calls, and changes to access " +
				"keys and membership; empty disables the audit log"},
		{key: "access.read_log_file", to: pathValue(&c.ReadLogFile, "a file"),
			help: "read log file, in JSON lines; it records who is sent the values of which entries, and reads of values " +
				"get 503 while it cannot be written; empty disables the read log"},
	}
}

func signingFields(c *Signing) []field {
	return []field{
		{key: "signing.key_file", flag: "signing-key-file", to: pathValue(&c.KeyFile, "a file"),
			help: "file with the key that signs checkpoints; must not be readable by other users; if " +
				"empty, the ledger generates a key"},
		{key: "signing.holders", to: idsValue{&c.Holders},
			help: "node IDs of the only members that may generate or receive the signing key; use the " +
				"same list on every member; if empty, every voter gets a generated key"},
		{key: "signing.wrap_key", to: boolValue{&c.WrapKey},
			help: "store the signing keys in the data directory wrapped with the master key; " +
				"use the same value on every member"},
		{key: "signing.origin", flag: "signing-origin", to: originValue{&c.Origin},
			help: "permanent name of a new ledger in its checkpoints; defaults to the origin in key_file, " +
				"then to scribe/ followed by the ledger ID"},
		{key: "signing.last_checkpoint", flag: "last-checkpoint", to: pathValue(&c.LastCheckpoint, "a file"),
			help: "latest signed checkpoint of a restored or recovered ledger; the ledger keeps its origin " +
				"if it contains everything that the checkpoint covers"},
	}
}

func logFields(c *Log) []field {
	return []field{
		{key: "log.level", flag: "log-level",
			to:   choiceValue{&c.Level, []string{"trace", "debug", "info", "warn", "error"}},
			help: "minimum level to log"},
		{key: "log.format", to: choiceValue{&c.Format, []string{"text", "json"}}, help: "format of log lines"},
		{key: "log.file", to: pathValue(&c.File, "a file"),
			help: "log file, rotated; empty logs to standard error"},
		{key: "log.max_size_mb", to: countValue{&c.MaxSizeMB, 1, 1_000_000},
			help: "size at which the log file is rotated, in MB"},
		{key: "log.max_age_days", to: countValue{&c.MaxAgeDays, 0, 36_500},
			help: "days after which a rotated log file is deleted; 0 means no limit"},
		{key: "log.max_backups", to: countValue{&c.MaxBackups, 0, 100_000},
			help: "number of rotated log files to keep; 0 keeps all"},
		{key: "log.compress", to: boolValue{&c.Compress}, help: "compress rotated log files"},
	}
}

func idempotencyFields(c *Idempotency) []field {
	return []field{
		{key: "idempotency.retention", unitHint: "h", to: durationValue{&c.Retention, time.Second, 366 * 24 * time.Hour},
			help: "how long the ledger remembers the idempotency key of a write that this node receives; " +
				"use the same value on every member"},
	}
}

func limitFields(c *Limits) []field {
	return []field{
		{key: "limits.max_key_bytes", to: sizeValue{&c.MaxKeyBytes, 1, 4096}, help: "maximum key length"},
		{key: "limits.max_value_bytes", to: sizeValue{&c.MaxValueBytes, 1, 64 << 20}, help: "maximum value size"},
		{key: "limits.max_batch_bytes", to: sizeValue{&c.MaxBatchBytes, 1, 64 << 20},
			help: "maximum size of a batch body; the default is capped at limits.max_inflight_bytes"},
		{key: "limits.max_batch_ops", to: countValue{&c.MaxBatchOps, 1, 10_000}, help: "maximum number of operations in a batch"},
		{key: "limits.max_inflight_bytes", to: sizeValue{&c.MaxInflightBytes, 4 << 10, unbounded},
			help: "memory for the values of all requests in flight; must fit the largest value and batch"},
		{key: "limits.max_connections", to: countValue{&c.MaxConnections, 1, 1_000_000},
			help: "maximum client connections, subject to the open file limit; at the limit, idle " +
				"connections are closed or new ones receive 503"},
		{key: "limits.max_queued_scans", to: countValue{&c.MaxQueuedScans, 1, 1_000_000},
			help: "maximum lists, range proofs and other scans waiting for a turn; further ones receive 503"},
		{key: "limits.max_header_bytes", to: sizeValue{&c.MaxHeaderBytes, 16 << 10, 1 << 20},
			help: "maximum size of the request line and headers; the longest key needs 12 KiB when percent-encoded"},
		{key: "limits.memory_bytes", to: sizeValue{&c.MemoryBytes, 0, unbounded},
			help: "memory available to the node; if it is less than 2 GiB, some default sizes are reduced; " +
				"0 uses the cgroup limit or the machine's memory"},
		{key: "limits.requests_per_second", to: countValue{&c.Caller.RequestsPerSecond, 0, 1_000_000_000},
			help: "request rate per access key, or per address for requests without one; 0 means no limit"},
		{key: "limits.bytes_per_second", to: sizeValue{&c.Caller.BytesPerSecond, 0, unbounded},
			help: "request and response bytes per second per access key, or per address for requests " +
				"without one; 0 means no limit"},
		{key: "limits.open_requests", to: countValue{&c.Caller.OpenRequests, 0, 1_000_000_000},
			help: "concurrent requests per access key, or per address for requests without one; 0 means no limit"},
		{key: "limits.address_requests_per_second", to: countValue{&c.Address.RequestsPerSecond, 0, 1_000_000_000},
			help: "request rate per address, regardless of access key; 0 means no limit"},
		{key: "limits.address_bytes_per_second", to: sizeValue{&c.Address.BytesPerSecond, 0, unbounded},
			help: "request and response bytes per second per address; 0 means no limit"},
		{key: "limits.address_open_requests", to: countValue{&c.Address.OpenRequests, 0, 1_000_000_000},
			help: "concurrent requests per address; 0 means no limit"},
	}
}

func storageFields(c *Storage) []field {
	return []field{
		{key: "storage.seal_bytes", to: sizeValue{&c.SealBytes, 4 << 10, 4 << 30},
			help: "size at which the memtable is sealed into a segment"},
		{key: "storage.seal_age", to: durationValue{&c.SealAge, 0, century},
			help: "age at which the memtable is sealed; 0 seals by size only"},
		{key: "storage.wal_file_bytes", to: sizeValue{&c.WALFileBytes, 1 << 20, 1 << 30}, help: "size of each write-ahead log file"},
		{key: "storage.wal_append", to: choiceValue{&c.WALAppend, []string{"pwrite", "stores"}},
			help: "write method of the write-ahead log; pwrite calls pwrite and fdatasync; " +
				"stores writes to the memory-mapped file and calls msync"},
		{key: "storage.block_bytes", to: sizeValue{&c.BlockBytes, 1 << 10, MaxBlockBytes},
			help: "uncompressed size of a segment's data blocks"},
		{key: "storage.block_cache_bytes", to: sizeValue{&c.BlockCacheBytes, 0, unbounded},
			help: "size of the cache of decompressed blocks; 0 disables it"},
		{key: "storage.compression", to: choiceValue{&c.Compression, []string{"zstd", "s2", "none"}},
			help: "compression for segment blocks; incompressible blocks are stored as they are"},
		{key: "storage.keep_log_bytes", to: sizeValue{&c.KeepLogBytes, 0, unbounded},
			help: "amount of log to retain after sealing, for lagging members; 0 retains none"},
		{key: "storage.keep_log_age", to: durationValue{&c.KeepLogAge, 0, century},
			help: "how long to retain the log after sealing, for lagging members; 0 retains none"},
		{key: "storage.disk_reserve_bytes", to: sizeValue{&c.DiskReserveBytes, 0, unbounded},
			help: "disk space to keep free; writes are rejected when free space falls below this reserve plus the " +
				"space needed to seal the memtable; 0 reserves 1% of the file system (at least one log file plus " +
				"16 MiB, at most 1 GiB)"},
		{key: "storage.compact_fan_in", to: countValue{&c.CompactFanIn, 0, 32},
			help: "minimum number of adjacent segments per compaction; " +
				"the minimum is four times as high under heavy write load; 0 compacts only on request"},
		{key: "storage.compact_max_bytes", to: sizeValue{&c.CompactMaxBytes, 64 << 10, 16 << 30},
			help: "maximum size of a segment produced by compaction"},
		{key: "storage.compact_bytes_per_second", to: sizeValue{&c.CompactBytesPerSecond, 0, unbounded},
			help: "rate limit for compaction writes; the limit is raised while there are 32 or more segments, and the default is lifted while nothing is written; 0 means no limit"},
	}
}

func raftFields(c *Raft) []field {
	return []field{
		{key: "raft.heartbeat", unitHint: "ms", to: durationValue{&c.Heartbeat, time.Millisecond, time.Minute},
			help: "interval between leader heartbeats"},
		{key: "raft.election_min", unitHint: "ms", to: durationValue{&c.ElectionMin, 2 * time.Millisecond, time.Hour},
			help: "minimum election timeout; at least twice the heartbeat"},
		{key: "raft.election_max", unitHint: "ms", to: durationValue{&c.ElectionMax, 2 * time.Millisecond, time.Hour},
			help: "maximum election timeout; greater than election_min"},
		{key: "raft.snapshot_bytes_per_second", to: sizeValue{&c.SnapshotBytesPerSecond, 0, unbounded},
			help: "rate limit for transferring segments to lagging members; " +
				"it applies separately to a node's total sending and to its fetching; 0 means no limit"},
	}
}

func tierFields(c *Tier) []field {
	return []field{
		{key: "tier.backend", to: choiceValue{&c.Backend, []string{"dir", "s3", "none"}}, help: "storage backend of the cold tier"},
		{key: "tier.dir", to: pathValue(&c.Dir, "a directory"),
			help: "directory for the dir backend, shared by all members; a single node defaults to the " +
				"cold subdirectory of its data directory"},
		{key: "tier.read_timeout", to: durationValue{&c.ReadTimeout, 10 * time.Millisecond, 10 * time.Minute},
			help: "timeout for reading an evicted segment from the store, after which the request fails with cold_unavailable"},
		{key: "tier.cache_bytes", to: sizeValue{&c.CacheBytes, 0, unbounded},
			help: "size of the disk cache for evicted segments, in the cache subdirectory of the data directory; 0 disables it"},
		{key: "tier.uploads", to: countValue{&c.Uploads, 1, 64}, help: "number of concurrent segment uploads"},
		{key: "tier.upload_bytes_per_second", to: sizeValue{&c.UploadBytesPerSecond, 0, unbounded},
			help: "total upload rate; 0 means no limit"},
		{key: "tier.scrub_bytes_per_second", to: sizeValue{&c.ScrubBytesPerSecond, 0, unbounded},
			help: "rate at which local and uploaded segments are read and verified; 0 scrubs only on request"},
		{key: "tier.scrub_interval", unitHint: "d", to: durationValue{&c.ScrubInterval, time.Second, century},
			help: "minimum duration of a scrub of all local segments; the leader's scrub of the store takes seven times as long"},
	}
}

func storeFields(c *S3) []field {
	return []field{
		{key: "tier.s3.bucket", to: textValue{p: &c.Bucket, description: "the name of a bucket"}, help: "bucket for the s3 backend"},
		{key: "tier.s3.region", to: textValue{p: &c.Region, description: "a region such as eu-central-1"},
			help: "region of the bucket; if neither region nor endpoint is set, AWS_REGION or AWS_DEFAULT_REGION applies"},
		{key: "tier.s3.endpoint", to: urlValue{&c.Endpoint},
			help: "URL of the object store; empty means AWS; if neither region nor endpoint is set, " +
				"AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL applies"},
		{key: "tier.s3.access_key_id", private: true, to: textValue{p: &c.AccessKeyID, description: "an access key id"},
			help: "S3 access key ID; if it and the secret are empty, the AWS SDK's credential chain is used"},
		{key: "tier.s3.secret_access_key", to: secretValue{&c.SecretAccessKey},
			help: "S3 secret access key; never logged; prefer setting it in the environment or through secret_access_key_file"},
		{key: "tier.s3.access_key_id_file", to: pathValue(&c.AccessKeyIDFile, "a file"),
			help: "file with the access key ID, instead of access_key_id"},
		{key: "tier.s3.secret_access_key_file", to: pathValue(&c.SecretAccessKeyFile, "a file"),
			help: "file with the secret access key, instead of secret_access_key"},
		{key: "tier.s3.path_style", to: boolValue{&c.PathStyle}, help: "use path-style URLs instead of putting the bucket in the host name"},
		{key: "tier.s3.prefix", to: objectPrefixValue{textValue{p: &c.Prefix, description: "a string"}},
			help: "prefix for all object names"},
		{key: "tier.s3.storage_class", to: textValue{p: &c.StorageClass, description: "a storage class such as STANDARD_IA"},
			help: "storage class of uploaded segments, other than GLACIER and DEEP_ARCHIVE; empty uses the bucket's default"},
		{key: "tier.s3.object_lock", to: boolValue{&c.ObjectLock}, help: "request Object Lock retention on upload"},
		{key: "tier.s3.object_lock_mode", to: choiceValue{&c.ObjectLockMode, []string{"governance", "compliance"}},
			help: "Object Lock mode; compliance retention cannot be removed by any user"},
		{key: "tier.s3.object_lock_retention", unitHint: "d", to: durationValue{&c.ObjectLockRetention, time.Second, century},
			help: "Object Lock retention period, measured from the upload"},
		{key: "tier.s3.sse", to: choiceValue{&c.SSE, []string{"", "AES256", "aws:kms"}},
			help: "server-side encryption; empty uses the bucket's default"},
		{key: "tier.s3.sse_kms_key_id", to: textValue{p: &c.SSEKMSKeyID, description: "the id of a key"},
			help: "KMS key for aws:kms; empty uses the account's default"},
		{key: "tier.s3.part_bytes", to: sizeValue{&c.PartBytes, 5 << 20, 64 << 20},
			help: "part size for multipart uploads; larger segments are uploaded in parts"},
	}
}

func policyFields(c *Policy) []field {
	return []field{
		{key: "tier.policy.min_age", to: durationValue{&c.MinAge, 0, century},
			help: "age by which a sealed write is in the archive, and from which its segment may be evicted"},
		{key: "tier.policy.max_local_bytes", to: sizeValue{&c.MaxLocalBytes, 0, unbounded},
			help: "target for the total size of local segments; above it, the node evicts uploaded segments, " +
				"starting with the least read; 0 evicts only when the disk needs space"},
		{key: "tier.policy.watermark", to: boolValue{&c.Watermark},
			help: "evict segments of any age to keep a fifth of the disk free, at most 8 GiB, and the space for the " +
				"next compaction; false waits until the disk is full"},
		{key: "tier.policy.interval", to: durationValue{&c.Interval, 10 * time.Millisecond, 24 * time.Hour},
			help: "interval between passes of the tier daemon"},
		{key: "tier.policy.delete_after", unitHint: "h", to: durationValue{&c.DeleteAfter, time.Second, century},
			help: "age at which unreferenced objects are deleted"},
		{key: "tier.policy.pins", to: listValue{&c.Pins},
			help: "key prefixes; segments that may contain a matching key are never evicted"},
		{key: "tier.policy.fetch_reads", to: countValue{&c.FetchReads, 0, 1_000_000_000},
			help: "number of reads within ten minutes after which an evicted segment is downloaded again, " +
				"if space allows; 0 disables this"},
	}
}

func archiveFields(c *Archive) []field {
	return []field{
		{key: "archive.restore_from", flag: "restore-from", to: bucketValue{&c.RestoreFrom},
			help: "bucket from which to restore an empty data directory; never written to unless it is " +
				"also configured as the tier. With another tier, every segment is downloaded first"},
		{key: "archive.restore_keys_from", to: bucketValue{&c.RestoreKeysFrom},
			help: "bucket with the subject keys of archive.restore_from, if they have moved since the backup; " +
				"none restores without them"},
		{key: "archive.restore_fetch", flag: "restore-fetch", to: boolValue{&c.RestoreFetch},
			help: "download every segment before serving, instead of reading segments from the bucket"},
		{key: "archive.read_only", flag: "read-only", to: boolValue{&c.ReadOnly},
			help: "serve reads and proofs directly from a bucket and reject writes; requires archive.bucket"},
		{key: "archive.bucket", flag: "bucket", to: bucketValue{&c.Bucket}, help: "bucket to serve in read-only mode"},
		{key: "archive.refresh", to: durationValue{&c.Refresh, 10 * time.Millisecond, 24 * time.Hour},
			help: "interval between checks for newly published data"},
	}
}

func witnessFields(c *Witness) []field {
	return []field{
		{key: "witness.policy_file", to: pathValue(&c.PolicyFile, "a file"),
			help: "C2SP tlog-policy file that lists the witnesses for checkpoints; must be the same on " +
				"each node; empty disables witnessing"},
		{key: "witness.timeout", to: durationValue{&c.Timeout, 10 * time.Millisecond, 5 * time.Minute},
			help: "how long a checkpoint waits for cosignatures before it is published or abandoned"},
		{key: "witness.required", to: boolValue{&c.Required},
			help: "publish only checkpoints that satisfy the policy; otherwise publish with the cosignatures received in time"},
	}
}

func httpFields(c *HTTP) []field {
	return []field{
		{key: "http.read_header_timeout", to: durationValue{&c.ReadHeaderTimeout, time.Millisecond, time.Hour},
			help: "timeout for reading request headers"},
		{key: "http.body_timeout", to: durationValue{&c.BodyTimeout, time.Millisecond, time.Hour},
			help: "maximum pause while reading a request body"},
		{key: "http.request_timeout", to: durationValue{&c.RequestTimeout, time.Millisecond, time.Hour},
			help: "timeout for a write to commit or a read to be confirmed"},
		{key: "http.idle_timeout", to: durationValue{&c.IdleTimeout, time.Millisecond, 24 * time.Hour},
			help: "how long an idle connection is kept open"},
		{key: "http.drain_time", to: durationValue{&c.DrainTime, 0, 10 * time.Minute},
			help: "delay between SIGTERM and closing the listener, during which /readyz returns 503 and " +
				"responses close their connections"},
		{key: "http.shutdown_timeout", to: durationValue{&c.ShutdownTimeout, 0, 10 * time.Second},
			help: "how long a stop waits for requests in flight and the last publication"},
	}
}
