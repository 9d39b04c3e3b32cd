package sim

import (
	"encoding/binary"
	"time"
)

// opKind is the type of a client operation.
type opKind uint8

const (
	opPut   opKind = iota + 1 // one key
	opBatch                   // several keys, atomically
	opDelete
	opGet   // linearizable
	opStale // served from local state
)

func (k opKind) String() string {
	return [...]string{"", "put", "batch", "delete", "get", "stale get"}[min(k, opStale)]
}

// condition is the precondition of a put or delete.
type condition uint8

const (
	noCondition condition = iota
	ifAbsent              // If-None-Match: *
	ifSeq                 // If-Match with one version
)

// opState is the outcome of an operation as known to its client.
type opState uint8

const (
	opInFlight  opState = iota
	opDone              // the write took effect, or the read returned
	opNotMet            // a condition failed, or the key to delete had no live version
	opNotDone           // definitely rejected, then abandoned
	opUncertain         // abandoned without a response
)

const maxBatchKeys = 4

// An operation is one client operation. With an idempotency key it may have several attempts.
// Without an idempotency key, it is retried only after a definite rejection.
type operation struct {
	kind         opKind
	state        opState
	condition    condition
	keyCount     uint8
	client       int32
	keys         [maxBatchKeys]int32 // indexes into history.keys
	size         int32               // size of each value
	idempotent   bool
	uncertain    bool   // an attempt had no response, so a later one may observe its effect
	expect       uint64 // expected version, for ifSeq
	begin        time.Duration
	end          time.Duration
	observedSize uint64 // ledger size that clients had observed before the operation began

	seq     uint64 // first entry written, version read, or conflicting version
	view    uint64 // reads: ledger size on the node
	found   bool   // reads: there was a live version; opNotMet: the key had been written
	deleted bool   // reads, deletes: the version is a tombstone
	effect  bool   // writes: present in the final ledger
}

// An attempt is one request of an operation to one node.
type attempt struct {
	op      int32
	number  int32 // unique among all attempts; used as the command's principal
	at      *replica
	state   attemptState
	request pendingCall
	client  *client
	applied int    // number of entries in the final ledger
	seq     uint64 // seq of the first of those entries
}

type attemptState uint8

const (
	attemptInFlight  attemptState = iota
	attemptCompleted              // took effect, or a condition failed
	attemptRejected               // definitely not applied
	attemptUnknown
)

// keyInfo describes one key. A key is written for a while and then retired, which keeps its history
// short.
type keyInfo struct {
	name []byte
	ops  []int32 // operations on the key, in start order
	last uint64  // the newest version that a client has seen, plus 1
}

// history records all client operations.
type history struct {
	ops          []operation
	attempts     []*attempt
	keys         []keyInfo
	scratch      []byte
	observedSize uint64 // largest ledger size observed in a receipt or a linearizable read
}

// value returns the value that an operation writes to one of its keys. It encodes both indexes and
// is padded to the operation's size.
func (h *history) value(b []byte, op int32, key int) []byte {
	size := int(h.ops[op].size)
	b = binary.BigEndian.AppendUint32(b[:0], uint32(op))
	b = append(b, byte(key))
	for seed := uint64(op)*0x9e3779b97f4a7c15 + uint64(key); len(b) < size; {
		seed ^= seed >> 12
		seed ^= seed << 25
		seed ^= seed >> 27
		b = binary.LittleEndian.AppendUint64(b, seed)
	}
	return b[:max(size, 5)]
}
