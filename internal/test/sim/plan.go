package sim

import (
	"math/rand/v2"
	"time"
)

// A Class is a class of faults. Each seed enables a subset.
type Class uint8

// Fault classes. The first classes affect single messages and writes, and the last classes affect
// single object store requests. The classes in between are injected at random times.
const (
	Loss      Class = iota // a message is lost
	Duplicate              // a message arrives twice
	Reorder                // a message is overtaken by later ones
	Delay                  // a message is delayed, possibly by seconds
	Cut                    // a message is lost at a partition
	SlowSync               // a log write is slow
	LateApply              // applying falls behind
	Partition              // nodes are cut off, in one or both directions, steadily or flapping
	SlowLink               // a link has high latency
	Pause                  // a node is suspended, then runs all delayed steps
	Crash                  // a node loses power and its unsynced data
	Restart                // a process restarts without data loss
	DiskError              // a sync or other disk call fails; the node may exit and lose unsynced data
	FullDisk               // a disk is full for a while
	Rot                    // a bit of a segment file flips at rest
	Wipe                   // a node's disk is replaced by an empty one
	Rollback               // a node's disk is restored from an older copy
	ClockJump              // a wall clock jumps by seconds or years
	Members                // the operator adds, promotes, removes or replaces a member
	Transfer               // the operator transfers leadership
	BadSector              // a sector is unreadable until its file is replaced
	NoFiles                // a process temporarily runs out of file descriptors
	SlowDisk               // the log's writes stall, or are all slow, for a while

	// Object store faults.
	Tiering            // the operator requests a tiering round
	StoreOutage        // the store fails in one way for all nodes
	StorePartition     // a node cannot reach the store
	StoreRot           // a bit of an object flips at rest
	BadObject          // an object is persistently denied or served with a flipped bit
	StoreCorruptUpload // an upload succeeds but stores corrupt data
	StoreOverload      // a request is rejected with 503
	StoreStall         // a request times out without effect
	StoreResponseLost  // a request takes effect but its response is lost
	StoreSlow          // a body is transferred slowly
	StoreCut           // a body is truncated
	StoreFlip          // a bit of a body flips in transit
	StoreDenied        // a request is denied for lack of permission
	classes
)

// endOfNemesisClasses ends the range of classes that the nemesis injects at random times. The range
// starts at Partition.
const endOfNemesisClasses = StoreCorruptUpload

// String returns the name of the class in reports.
func (c Class) String() string {
	return [...]string{"lost", "duplicated", "reordered", "delayed", "cut off", "slow syncs", "late applies", "partitions",
		"slow links", "pauses", "crashes", "restarts", "disk errors", "full disks", "bit flips", "wipes", "disk rollbacks", "clock jumps",
		"member changes", "transfers", "bad sectors", "descriptor shortages", "slow disks",
		"tiering rounds", "store outages", "store partitions", "objects corrupted at rest",
		"bad objects", "corrupt uploads", "requests overloaded", "stalled", "unanswered", "slow", "cut", "flipped", "forbidden"}[min(c, classes-1)]
}

// A Plan holds the parameters that a seed selects before the first step: fault rates, cluster size
// and file sizes.
type Plan struct {
	Nodes int // initial members
	// Rate is a probability per message or write for the classes up to LateApply, and per request
	// for the classes from StoreCorruptUpload on. For the others it is the mean number of faults
	// per simulated second. Zero disables a class.
	Rate [classes]float64

	Clients   int
	Think     time.Duration // mean pause between a client's operations
	Keys      int           // keys in use at a time
	LargeSize int           // size of the large values that fill logs and segments quickly
	LogBytes  int64         // size of a log file
	SealBytes int64
	FanIn     int   // minimum number of segments in a compaction
	KeepLog   int64 // bytes of flushed log retained for lagging members
	// Reserve is the disk space reserve in runs with full disks. With the default, 0, writes are
	// rejected as soon as a disk fills. With a small reserve the disk is exhausted, and entries
	// already in the log wait for space.
	Reserve   int64
	Latency   time.Duration
	Bandwidth int64 // bytes per second per connection; 0 for unlimited
	Election  int   // minimum election timeout in ticks; low values cause split votes
	SyncTime  time.Duration
	ApplyTime time.Duration
	Skew      float64 // maximum relative clock drift
	Clocks    WrongClocks
	Store     StorePlan
	Bootstrap BootstrapPlan
	Relays    RelayPlan
	Protect   KeysPlan
	Disks     DiskPlan
	Liveness  LivenessPlan
	Private   bool // members have a secure channel for the signing key

	// Lowered thresholds. Zero keeps the default.
	FilterEntries     int  // the size from which a segment has a key filter
	WholeSegmentBytes int  // the size up to which a segment's proof blocks are all its blocks
	Paged             bool // every second machine keeps no indexes and trees of segments in memory
}

// drawPlan selects the plan of a seed.
func drawPlan(r *rand.Rand) Plan {
	p := Plan{
		Nodes:     pick(r, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 1),
		Clients:   13 + r.IntN(16),
		Think:     pickMillis(r, 5, 20, 50),
		Keys:      3 + r.IntN(12),
		LargeSize: pick(r, 1<<10, 3<<10, 6<<10),
		LogBytes:  pick(r, int64(8<<10), 16<<10, 64<<10),
		SealBytes: pick(r, int64(12<<10), 32<<10, 96<<10),
		KeepLog:   pick(r, int64(-1), 16<<10, 64<<10, 1<<20),
		Latency:   pickMicros(r, 100, 500, 2000, 10_000),
		Election:  pick(r, 5, 5, 5, 3, 2),
		SyncTime:  pickMicros(r, 100, 500, 3000),
		ApplyTime: pickMicros(r, 20, 100),
		Skew:      pick(r, 0, 0.001, 0.05),
	}
	p.FanIn = pick(r, 2, 2, 3, 4)
	// Message faults are always enabled, as random shares of one total rate. They account for most
	// of the injected faults.
	total := 0.55 + 0.3*r.Float64()
	share := [4]float64{0.3 * r.Float64(), r.Float64(), r.Float64(), r.Float64()}
	sum := share[0] + share[1] + share[2] + share[3]
	for i, s := range share {
		p.Rate[i] = total * s / sum
	}
	often := func(c Class, probability, most float64) {
		if r.Float64() < probability {
			p.Rate[c] = most * (0.1 + 0.9*r.Float64())
		}
	}
	often(SlowSync, 0.7, 0.2)
	often(LateApply, 0.5, 0.1)
	often(Partition, 0.6, 0.4)
	often(SlowLink, 0.4, 0.1)
	often(Pause, 0.5, 0.25)
	often(Crash, 0.7, 0.3)
	often(Restart, 0.4, 0.2)
	often(DiskError, 0.4, 0.1)
	often(FullDisk, 0.3, 0.05)
	if p.Rate[FullDisk] > 0 {
		p.Reserve = pick(r, int64(0), 1, 4<<10, 32<<10)
	}
	often(Rot, 0.3, 0.1)
	often(Wipe, 0.3, 0.1)
	often(Rollback, 0.5, 0.3)
	often(ClockJump, 0.4, 0.1)
	often(Members, 0.5, 0.2)
	often(Transfer, 0.5, 0.3)
	if p.Nodes == 1 {
		// A single node cannot recover from these faults. Half of these seeds also never add
		// members.
		for _, c := range []Class{Rot, Wipe, Rollback} {
			p.Rate[c] = 0
		}
		if r.IntN(2) == 0 {
			p.Rate[Members] = 0
		}
	}
	return p
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

func pickMillis(r *rand.Rand, of ...int) time.Duration {
	return time.Duration(pick(r, of...)) * time.Millisecond
}

func pickMicros(r *rand.Rand, of ...int) time.Duration {
	return time.Duration(pick(r, of...)) * time.Microsecond
}
