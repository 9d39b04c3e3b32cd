package command

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Limits of the contract. Configuration may lower them (and raise MaxValueBytes to 64 MiB).
const (
	MaxKeyBytes         = 4096
	MaxValueBytes       = 32 << 20
	MaxValueBytesLimit  = 64 << 20
	MaxContentTypeBytes = 255
	MaxPrincipalBytes   = 255
	MaxBatchOps         = 10_000
	MaxBatchBytes       = 64 << 20
	MaxIdempotencyBytes = 64

	maxConditions    = 2   // of one op
	MaxConditionSeqs = 256 // entity tags of one condition
)

// Write is an atomic list of writes: all are appended, with contiguous seqs, or none. Conditions, and whether a deleted key is
// live, are judged on the state before the command.
type Write struct {
	Ops            []Op
	Principal      string
	IdempotencyKey string      // empty for none; of a client with a key it is an OwnedKey
	RequestHash    merkle.Hash // identifies the request that IdempotencyKey stands for
}

// OwnedKey is an idempotency key as the ledger knows it where a principal stands behind the write: two that send the same one never
// meet. Members understand it from level 2 on.
func OwnedKey(principal, key string) string { return principal + "\x00" + key }

// SentKey is the idempotency key as the client has sent it.
func (w *Write) SentKey() string {
	if key, owned := strings.CutPrefix(w.IdempotencyKey, w.Principal+"\x00"); owned && w.Principal != "" {
		return key
	}
	return w.IdempotencyKey
}

// keyFits says whether the idempotency key can be encoded.
func (w *Write) keyFits() bool {
	return len(w.SentKey()) <= MaxIdempotencyBytes && len(w.IdempotencyKey) <= math.MaxUint8
}

// Op is one put or delete of a Write.
type Op struct {
	Op          tlog.Op // OpPut or OpDelete
	Key         []byte
	ContentType string
	Value       []byte
	Conditions  []Condition
}

// A Condition must hold of a key's state before the command, or the command appends nothing.
type Condition struct {
	Kind ConditionKind
	// Any stands for "*"; Seqs are the entity tags otherwise.
	Any  bool
	Seqs []uint64
}

// ConditionKind names the HTTP precondition (RFC 9110 §13.1) a Condition stands for.
type ConditionKind uint8

const (
	// IfMatch holds when the key's newest version is live and Any is set or its seq is among Seqs.
	IfMatch ConditionKind = 1
	// IfNoneMatch holds when the key has no live version or, unless Any is set, its seq is not among Seqs.
	IfNoneMatch ConditionKind = 2
	// IfUnchanged holds when the key has no version, and no tombstone, from the one seq in Seqs on.
	IfUnchanged ConditionKind = 3
)

// LevelUnchanged is the level from which on members understand IfUnchanged.
const LevelUnchanged = 4

// DependsOnKey says whether the outcome depends on the newest version of the op's key.
func (op *Op) DependsOnKey() bool { return op.Op == tlog.OpDelete || len(op.Conditions) > 0 }

// check says which limit an op breaks.
func (op *Op) check() error {
	switch {
	case op.Op != tlog.OpPut && op.Op != tlog.OpDelete:
		return fmt.Errorf("op %d is neither put nor delete", op.Op)
	case len(op.Key) == 0 || len(op.Key) > MaxKeyBytes:
		return fmt.Errorf("a key has 1 to %d bytes, not %d", MaxKeyBytes, len(op.Key))
	case len(op.Value) > MaxValueBytesLimit:
		return fmt.Errorf("a value has at most %d bytes, not %d", MaxValueBytesLimit, len(op.Value))
	case len(op.ContentType) > MaxContentTypeBytes:
		return fmt.Errorf("a content type has at most %d bytes, not %d", MaxContentTypeBytes, len(op.ContentType))
	case op.Op == tlog.OpDelete && (len(op.Value) > 0 || op.ContentType != ""):
		return errors.New("a delete carries no value and no content type")
	case len(op.Conditions) > maxConditions:
		return fmt.Errorf("an op has at most %d conditions", maxConditions)
	}
	for _, c := range op.Conditions {
		if c.Kind != IfMatch && c.Kind != IfNoneMatch && (c.Kind != IfUnchanged || c.Any || len(c.Seqs) != 1) {
			return fmt.Errorf("unknown condition kind %d", c.Kind)
		}
		if len(c.Seqs) > MaxConditionSeqs {
			return fmt.Errorf("a condition names at most %d versions", MaxConditionSeqs)
		}
	}
	return nil
}

// Holds judges the condition by the newest version of its key.
func (c *Condition) Holds(newest Finding) bool {
	switch c.Kind {
	case IfMatch:
		return newest.Live && (c.Any || slices.Contains(c.Seqs, newest.Seq))
	case IfUnchanged:
		return !newest.Exists || newest.Seq < c.Seqs[0]
	default: // IfNoneMatch; command.Decode admits no other
		return !newest.Live || (!c.Any && !slices.Contains(c.Seqs, newest.Seq))
	}
}
