package config

import (
	"log/slog"
	"net/netip"
	"slices"
	"time"
)

// Config is a node's startup configuration. Only Load and Default return valid ones.
type Config struct {
	Node    Node
	Network Network
	Cluster Cluster
	TLS     TLS
	Log     Log
	Access  Access
	Signing Signing
	Limits  Limits
	Storage Storage
	Raft    Raft
	Tier    Tier
	Archive Archive
	Witness Witness
	HTTP    HTTP

	Discovery   Discovery
	Regions     Regions
	Idempotency Idempotency
	Erasure     Erasure
	Tracing     Tracing

	// Memory is the memory available to the process. Default sizes are scaled to it.
	Memory Memory
	// Mode is the action requested on the command line. For ShowHelp and ShowVersion, no other
	// settings are read or validated.
	Mode Mode
	// File is the path of the TOML file, if any. The node reloads it on SIGHUP.
	File string
	// Settings lists every value and its origin. It is set only in PrintConfig mode.
	Settings []Setting
	// Invalid is the reason why a node could not start with this configuration. It is set only in a
	// probe mode (see Mode.IsProbe); in other modes, Load fails instead.
	Invalid error
}

// Mode is an action selected on the command line.
type Mode uint8

const (
	Run            Mode = iota // run a node
	AskHealth                  // health: query /health of the running node and exit
	AskReady                   // health ready: the same for /readyz
	AskLive                    // health live: the same for /livez
	AwaitStoppable             // health stoppable: wait until the quorum does not need the node, and exit
	CheckConfig                // --check-config: validate the configuration and exit
	PrintConfig                // config print: show every value with its origin, and exit
	ShowVersion                // --version
	ShowHelp                   // --help
)

// Node identifies this node.
type Node struct {
	ID      uint64 // at least 1
	DataDir string
	// AnyID indicates that ID was not set explicitly. The node keeps the ID stored in its data
	// directory, or is assigned an unused one when it bootstraps or joins a cluster.
	AnyID  bool
	Region string // in lower case; empty for none

	Portable  bool // the relative paths in File start at its directory
	CoreDumps bool // let the kernel dump the process's memory, which has its keys
}

// Network holds the node's addresses, as host:port. An empty host means all interfaces, and port 0
// means any free port.
type Network struct {
	ListenAddr string // HTTP
	RaftAddr   string // defaults to this node's address in Cluster.Initial, if any
	// The addresses advertised to other members; empty means the listen address. An initial member
	// always advertises its Raft address from Cluster.Initial.
	AdvertiseHTTP string
	AdvertiseRaft string

	AllowUnprotected bool // a port without authentication may listen beyond loopback
}

// Cluster configures how the node finds its cluster. At most one of Initial, Bootstrap and Join is
// set. If none is set and discovery is off, the node runs a single-node ledger.
type Cluster struct {
	Initial []Peer // initial members, including this node, sorted by ID
	// InitialAbsent lists the members of Initial that do not take part in the bootstrap. They join
	// later.
	InitialAbsent []uint64
	Bootstrap     bool   // bootstrap a single-node cluster for others to join
	Join          string // comma-separated HTTP addresses of members: host:port or URLs
	JoinKey       Secret // operator or admin access key for joining; excludes JoinKeyFile
	JoinKeyFile   string
	JoinKeyClear  bool          // allow sending the join key to another machine without TLS
	Learner       bool          // remain a learner after joining
	Voters        int           // maximum number of voters to promote; 0 means no limit
	ReplaceAfter  time.Duration // replace a member that is silent for this long; 0 means never
	AutoConfirm   bool          // confirm an upgrade once every member runs the new version
	TLS           string        // TLS between members: "off", "accept" (optional) or "require"
	TLSCAFile     string        // CAs for members and for HTTPS Join addresses; empty means the system roots
	TLSCertFile   string        // PEM; must name the ledger and this node, unless SecretFile is set
	TLSKeyFile    string        // PEM
	TLSServerName string        // name expected in members' certificates; empty means each member's host
	SecretFile    string        // file with the members' shared secret
	Secret        Secret        // the shared secret, as an alternative to SecretFile
	Name          string        // cluster name for discovery
	FormerName    string        // the name from which the cluster is being renamed
	Expect        int           // initial members that discovery waits for; 0 never bootstraps
}

// InitialMembers returns the members of Initial that take part in the bootstrap.
func (c *Cluster) InitialMembers() []Peer {
	return slices.DeleteFunc(slices.Clone(c.Initial), func(p Peer) bool { return slices.Contains(c.InitialAbsent, p.ID) })
}

// Peer is an initial member.
type Peer struct {
	ID       uint64
	RaftAddr string
}

// TLS configures TLS for clients. Without a certificate, the node serves plain HTTP.
type TLS struct {
	CertFile     string // PEM
	KeyFile      string // PEM, set with CertFile
	ClientCAFile string // if set, clients must present a certificate from these CAs
	MinVersion   string // "1.2" or "1.3"

	// CloseExpiredClients closes a connection when its client certificate expires. It defaults to
	// true if ClientCAFile is set.
	CloseExpiredClients bool
}

// On reports whether clients are served over TLS.
func (t *TLS) On() bool { return t.CertFile != "" }

// Tracing configures the export of traces. The standard OTEL_* variables have the other settings.
type Tracing struct {
	// Enabled is explicit, because platforms inject OTEL_* variables into existing deployments.
	Enabled bool
}

// Access configures access control. The access keys themselves are stored in the ledger.
type Access struct {
	AdminKeyFile   string        // first access key, which protects an unprotected ledger; optional
	AdminKey       Secret        // that key itself, as an alternative to AdminKeyFile
	ReservedPrefix string        // key prefix that only the protected ledger itself may write
	OfflineGrace   time.Duration // how long a node without a leader keeps accepting known access keys

	TrustedProxies []netip.Prefix // proxies whose X-Forwarded-For is trusted
	CORSOrigins    []string       // origins (scheme://host:port) allowed to use the API; "*" for all
	AllowedHosts   []string       // further names under which an unprotected ledger is served
	AuditFile      string         // empty for none
	ReadLogFile    string         // empty for none
}

// HasAdminKey reports whether the settings name the ledger's first access key.
func (a *Access) HasAdminKey() bool { return a.AdminKeyFile != "" || a.AdminKey != "" }

// Signing configures checkpoint signing.
type Signing struct {
	KeyFile string // optional signing key, in addition to those the node manages
	// checkpoint origin of a new ledger; defaults to the origin in KeyFile, or else to one derived
	// from the ledger ID
	Origin         string
	LastCheckpoint string   // file with the newest checkpoint of a restored or recovered ledger; empty for none
	Holders        []uint64 // the members that may generate or receive signing keys; empty for no restriction
	WrapKey        bool     // store signing keys wrapped with the master key
}

// Log configures logging.
type Log struct {
	Level      string // "trace", "debug", "info", "warn" or "error"
	Format     string // "text" or "json"
	File       string // empty for standard error
	MaxSizeMB  int    // a log file is rotated at this size, in units of 1,000,000 bytes
	MaxAgeDays int    // rotated files older than this are deleted; 0 keeps them
	MaxBackups int    // this many rotated files are kept; 0 keeps all
	Compress   bool   // gzip rotated files
}

// LevelTrace is the slog level of "trace", below slog.LevelDebug.
const LevelTrace = slog.LevelDebug - 4

// SlogLevel returns Level as a slog.Level.
func (l Log) SlogLevel() slog.Level {
	switch l.Level {
	case "trace":
		return LevelTrace
	case "debug":
		return slog.LevelDebug
	case "warn":
		return slog.LevelWarn
	case "error":
		return slog.LevelError
	default:
		return slog.LevelInfo
	}
}

// Idempotency configures idempotency keys.
type Idempotency struct {
	Retention time.Duration // for the writes that this node receives from clients
}

// Limits bounds client requests and the resources they use.
type Limits struct {
	MaxKeyBytes      int64
	MaxValueBytes    int64
	MaxBatchBytes    int64
	MaxBatchOps      int
	MaxInflightBytes int64 // total size of the values of all requests in flight
	MaxHeaderBytes   int64
	MemoryBytes      int64 // as configured; 0 means detect. Config.Memory holds the result.
	MaxConnections   int
	MaxQueuedScans   int

	Caller  Rates // per access key, or per address for requests without one
	Address Rates // per address, regardless of access key
}

// Rates holds the quotas for one caller. Zero means no limit.
type Rates struct {
	RequestsPerSecond int
	BytesPerSecond    int64 // request and response bodies
	OpenRequests      int   // concurrent requests
}

// MaxBlockBytes is the largest storage.block_bytes. It matches the limit in package
// sstable.
const MaxBlockBytes = 64 << 10

// Storage tunes the log and the segments.
type Storage struct {
	SealBytes       int64         // seal the memtable at this size
	SealAge         time.Duration // or when its oldest client entry is this old; 0 never seals by age
	WALFileBytes    int64
	WALAppend       string // "pwrite" or "stores"
	BlockBytes      int64  // uncompressed size of a data block, at most MaxBlockBytes
	BlockCacheBytes int64
	Compression     string // "zstd", "s2" or "none"
	// Size and age limits on sealed log entries that are retained for lagging members.
	KeepLogBytes int64
	KeepLogAge   time.Duration
	// DiskReserveBytes is the free space below which writes are rejected. Zero selects a default.
	DiskReserveBytes int64
	// Compaction of adjacent segments: the minimum number of inputs (0 disables automatic
	// compaction), the maximum output size, and the write rate limit (0 means none).
	CompactFanIn          int
	CompactMaxBytes       int64
	CompactBytesPerSecond int64
}

// Raft holds the consensus timers.
type Raft struct {
	Heartbeat   time.Duration
	ElectionMin time.Duration // an election timeout is drawn from [ElectionMin, ElectionMax)
	ElectionMax time.Duration

	// limit on total segment transfer, for both sending and fetching; 0 means none
	SnapshotBytesPerSecond int64
}

// Tier configures the cold tier, to which sealed segments are uploaded.
type Tier struct {
	Backend string // "dir", "s3" or "none"
	Dir     string // for backend "dir"; empty means a single node's private directory (see Private)
	S3      S3
	Policy  Policy

	ReadTimeout          time.Duration // per read of an evicted segment
	CacheBytes           int64         // size of the on-disk cache of object ranges; 0 disables it
	Uploads              int           // concurrent segment uploads
	UploadBytesPerSecond int64         // total for all uploads; 0 means no limit
	ScrubBytesPerSecond  int64         // scrubber read rate; 0 disables automatic scrubbing
	// minimum duration of a pass over local files; seven times this for objects
	ScrubInterval time.Duration
}

// S3 configures an S3-compatible object store.
type S3 struct {
	Bucket          string
	Region          string
	Endpoint        string // URL; empty is AWS
	AccessKeyID     string // if this and SecretAccessKey are empty, the SDK's credential chain is used
	SecretAccessKey Secret
	PathStyle       bool
	Prefix          string
	StorageClass    string

	// Files that hold the credentials; Load reads them into AccessKeyID and SecretAccessKey.
	AccessKeyIDFile     string
	SecretAccessKeyFile string

	ObjectLock          bool
	ObjectLockMode      string        // "governance" or "compliance"
	ObjectLockRetention time.Duration // measured from the upload
	SSE                 string        // "", "AES256" or "aws:kms"
	SSEKMSKeyID         string
	PartBytes           int64 // part size for multipart uploads

	// The remaining fields are no settings. Load derives them.

	// IsEndpointFromAWS indicates that Endpoint comes from a variable of the AWS SDK.
	IsEndpointFromAWS bool
	// IgnoredEndpoint is a sentence that names the AWS variable which the user may expect to replace the
	// empty Endpoint, or is empty.
	IgnoredEndpoint string
}

// Policy configures when segments are uploaded and when their local files are evicted.
type Policy struct {
	MinAge        time.Duration // younger segments are not uploaded
	MaxLocalBytes int64         // evict the least-read segments above this total; 0 sets no limit
	Watermark     bool          // evict before the disk is full
	Interval      time.Duration // between passes of the tier daemon
	DeleteAfter   time.Duration // age at which unreferenced objects are deleted
	Pins          []string      // segments with keys under one of these prefixes stay local
	FetchReads    int           // reads after which an evicted segment is downloaded again; 0 means never
}

// Archive configures reading a ledger from a bucket, either to restore a new node or to serve it
// read-only.
type Archive struct {
	RestoreFrom       string // URL; see Tier.At
	ContinueInArchive bool   // a tier is configured, so the ledger writes to that archive
	RestoreCopies     bool   // the tier is not RestoreFrom, so the restore downloads every segment
	RestoreKeysFrom   string // URL of the subject keys, or "none"; empty for the place that the backup records
	RestoreFetch      bool   // fetch every segment before serving
	ReadOnly          bool   // serve Bucket and reject writes
	Bucket            string // URL
	Refresh           time.Duration
}

// Witness configures the witnesses that cosign checkpoints.
type Witness struct {
	PolicyFile string        // C2SP tlog-policy; empty means no witnesses
	Timeout    time.Duration // how long a checkpoint waits for cosignatures
	Required   bool          // publish only checkpoints that satisfy the policy
}

// HTTP holds the timeouts of the HTTP server.
type HTTP struct {
	ReadHeaderTimeout time.Duration
	BodyTimeout       time.Duration // a request body must make progress within this
	RequestTimeout    time.Duration // maximum wait for a write or a read barrier
	IdleTimeout       time.Duration
	DrainTime         time.Duration // delay between the stop signal and closing the listener
	ShutdownTimeout   time.Duration
}

// Default returns the default configuration.
func Default() Config {
	return Config{
		Node:        Node{ID: 1, DataDir: "./scribe-data"},
		Network:     Network{ListenAddr: "127.0.0.1:8001", RaftAddr: "127.0.0.1:9001"},
		Cluster:     Cluster{Name: "scribe", TLS: "off"},
		TLS:         TLS{MinVersion: "1.3"},
		Idempotency: Idempotency{Retention: 24 * time.Hour},
		Access:      Access{ReservedPrefix: "scribe/audit/", OfflineGrace: 30 * time.Second},
		Log:         Log{Level: "info", Format: "text", MaxSizeMB: 100, MaxAgeDays: 30, MaxBackups: 10, Compress: true},
		Limits: Limits{MaxKeyBytes: 4096, MaxValueBytes: 32 << 20, MaxBatchBytes: 64 << 20, MaxBatchOps: 10_000,
			MaxInflightBytes: 256 << 20, MaxConnections: 20_000, MaxQueuedScans: 16 << 10, MaxHeaderBytes: 64 << 10},
		Storage: Storage{SealBytes: 64 << 20, SealAge: 5 * time.Minute, WALFileBytes: 32 << 20, WALAppend: "pwrite",
			BlockBytes: 8 << 10, BlockCacheBytes: 128 << 20, Compression: "s2",
			KeepLogBytes: 256 << 20, KeepLogAge: 10 * time.Minute,
			CompactFanIn: 4, CompactMaxBytes: 16 << 30, CompactBytesPerSecond: 64 << 20},
		Raft: Raft{Heartbeat: 100 * time.Millisecond, ElectionMin: 500 * time.Millisecond, ElectionMax: time.Second,
			SnapshotBytesPerSecond: 32 << 20},
		Tier: Tier{Backend: "dir",
			S3: S3{Region: "us-east-1", ObjectLockMode: "governance", ObjectLockRetention: 30 * 24 * time.Hour,
				PartBytes: 8 << 20},
			Policy:      Policy{MinAge: time.Hour, Watermark: true, Interval: 30 * time.Second, DeleteAfter: time.Hour, FetchReads: 1000},
			ReadTimeout: 10 * time.Second, CacheBytes: 1 << 30, Uploads: 2, ScrubBytesPerSecond: 4 << 20,
			ScrubInterval: 24 * time.Hour},
		Discovery: Discovery{Port: 9001},
		Regions:   defaultRegions(),
		Archive:   Archive{Refresh: 10 * time.Second},
		Erasure:   Erasure{Backend: "dir", S3: S3{Region: "us-east-1"}},
		Witness:   Witness{Timeout: 5 * time.Second},
		HTTP: HTTP{ReadHeaderTimeout: 10 * time.Second, BodyTimeout: 30 * time.Second,
			RequestTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute, DrainTime: time.Second, ShutdownTimeout: 10 * time.Second},
	}
}
