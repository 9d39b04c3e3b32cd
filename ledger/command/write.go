package command

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// API limits. Configuration may lower them, and may raise MaxValueBytes to 64 MiB.
const (
	MaxKeyBytes         = 4096
	MaxValueBytes       = 32 << 20
	MaxValueBytesLimit  = 64 << 20
	MaxContentTypeBytes = 255
	MaxPrincipalBytes   = 255
	MaxBatchOps         = 10_000
	MaxBatchBytes       = 64 << 20
	MaxIdempotencyBytes = 64
	MaxChecks           = MaxBatchOps

	maxConditions    = 2   // per op, besides an assumption
	MaxConditionSeqs = 256 // entity tags per condition
)

// A Write is an atomic list of ops: either all are appended with contiguous seqs, or no op is
// appended. Conditions, and whether a deleted key is live, are evaluated against the state before
// the command.
type Write struct {
	Ops            []Op
	Principal      string
	IdempotencyKey string      // optional; an OwnedKey for an authenticated client
	RequestHash    merkle.Hash // identifies the request that used IdempotencyKey
	Claims         []*Claim    // the idempotency keys of individual ops

	Checks []Check // evaluated before the conditions of Ops
	// Retention is how long the ledger remembers IdempotencyKey and the keys of Claims. If it is
	// zero, only the idempotency window remembers them. Retention is not encoded if the write has
	// no idempotency key and no claims.
	Retention Duration
	IsBatch   bool // the ledger records that the entries belong to one batch

	// CountsRejections makes a rejection by a condition or an add final: the ledger counts it for
	// the Retention, and cancels the write unless that count equals Rejections.
	CountsRejections bool
	Rejections       uint64
	// IsRerun indicates that the caller does not report a conflict, but runs its transaction again.
	IsRerun bool

	// ErasureRevision is the revision of the erasure state at which the values were encrypted, or 0.
	// The node sets it. The write is stale if one of its encryption keys has been erased since that
	// revision.
	ErasureRevision uint64
	// Follows makes a write that depends on subjects stale if the previous such write in the log was
	// stale.
	Follows bool
	Guard   Guard // the node sets it
	// BookRevision is the revision of the books against which the node has checked the write. The write is
	// stale if the ledger has another.
	BookRevision uint64
	Decision     *Decision // nil unless the write is a transfer that applying it decides

	// The remaining fields instruct the node that receives the write, and are not encoded.

	// Hashes is set if the request has two hashes. The node then chooses RequestHash from them.
	Hashes *RequestHashes
	// Tenant owns the subjects that the ops name. It may be empty.
	Tenant string
	// UnlessErased rejects the write if a put names a subject that was ever erased.
	UnlessErased bool
	// ReadSize is the ledger size at which the caller read the versions in its IfMatch conditions,
	// or 0 if that is unknown. The caller knows of the erasures among those entries.
	ReadSize uint64
	// IsReconciled indicates that the write repeats one that a lost member had accepted. Its conditions
	// do not stand for reads of plaintext, and it predates any closing or restriction since.
	IsReconciled bool
	// CommitsAdds makes the record of each add commit to its request.
	CommitsAdds bool
	// IsProven indicates that the caller will wait for a signed checkpoint that covers the write, so the
	// leader can delay the write until that checkpoint can begin. It is not stored.
	IsProven bool
	// RowMeter, if set, is charged for the index rows of the write while it is encoded.
	RowMeter RowMeter
	// Resend is set if an earlier attempt of the write may have been applied. The node rejects the write
	// if the ledger may have forgotten its idempotency key since.
	Resend *Resend
}

// A Resend describes a request that repeats an earlier one. The writes of a stream share it, and are
// prepared one after another.
type Resend struct {
	// Age returns the time since the first attempt that may have been applied was sent.
	Age func() Duration
	// WasRetained is set by the node if the first attempt's retention had not ended when the request began.
	WasRetained bool
}

// DependsOnSubjects reports whether the write has an erasure revision or a guard.
func (w *Write) DependsOnSubjects() bool { return w.ErasureRevision != 0 || w.Guard.IsSet() }

// OwnedKey scopes an idempotency key to a principal, so that the keys of different principals never
// collide.
func OwnedKey(principal, key string) string { return principal + "\x00" + key }

// SentKey returns the idempotency key as the client sent it.
func (w *Write) SentKey() string { return SentKey(w.Principal, w.IdempotencyKey) }

// SentKey reverses OwnedKey. If principal does not own the key, SentKey returns the key unchanged.
func SentKey(principal, key string) string {
	if rest, ok := strings.CutPrefix(key, principal); ok && principal != "" && strings.HasPrefix(rest, "\x00") {
		return rest[1:]
	}
	return key
}

// isKeyEncodable reports whether the idempotency key is short enough to encode.
func (w *Write) isKeyEncodable() bool {
	return len(w.SentKey()) <= MaxIdempotencyBytes && len(w.IdempotencyKey) <= math.MaxUint8
}

// Op is one put or delete of a Write.
type Op struct {
	Op tlog.Op // OpPut or OpDelete
	// NoSubject stores a put unencrypted, even if its key has a subject. It is not encoded.
	NoSubject bool
	// OnlyZeroBalance rejects a delete unless the key holds a balance of 0 after the earlier ops of
	// the write.
	OnlyZeroBalance bool
	Key             []byte
	ContentType     string
	Value           []byte
	Conditions      []Condition
	// Subject is the name of the subject under whose key the node encrypts the value. It is never
	// encoded: an op that still has one is rejected.
	Subject string
	// Plaintext is the value before the node encrypted it. It is read only for the fields that an
	// index has in clear, and is never encoded. It is a pointer to keep a large batch small.
	Plaintext *[]byte
	Add       *Add // see SetAdd
}

// IsPut reports whether the op is a put.
func (op *Op) IsPut() bool { return op.Op == tlog.OpPut }

// ReadsBalance reports whether the op's outcome depends on the balance of its key.
func (op *Op) ReadsBalance() bool { return op.Add != nil || op.OnlyZeroBalance }

// CanInherit reports whether the op is a put that gets the subject of its key, if that has one.
func (op *Op) CanInherit() bool {
	return op.IsPut() && op.Subject == "" && !op.NoSubject && !erasure.IsEnvelope(op.ContentType)
}

// A Condition must hold for a key's state before the command, or the command appends nothing.
type Condition struct {
	Kind ConditionKind
	// Any represents "*". Otherwise Seqs lists the entity tags.
	Any bool
	// KnowsErasure indicates that the caller of an IfMatch has seen that the value is erased. It
	// instructs the node that receives the write, and is not encoded.
	KnowsErasure bool
	Seqs         []uint64
}

// ConditionKind identifies the HTTP precondition (RFC 9110 §13.1) that a Condition represents.
type ConditionKind uint8

const (
	// IfMatch holds when the key's newest version is live and Any is set or its seq is among Seqs.
	IfMatch ConditionKind = 1
	// IfNoneMatch holds when the key has no live version or, unless Any is set, its seq is not
	// among Seqs.
	IfNoneMatch ConditionKind = 2
	// IfUnchanged holds when the key has no version or tombstone at or after the single seq in
	// Seqs.
	IfUnchanged ConditionKind = 3
	// assumesUnchanged is like IfUnchanged, but makes the write stale instead of rejecting it. Only an op's
	// first condition can have it.
	assumesUnchanged ConditionKind = 4
)

// AssumeUnchanged makes the write stale if the op's key has a version at or after a seq.
func (op *Op) AssumeUnchanged(since uint64) {
	op.Conditions = append([]Condition{{Kind: assumesUnchanged, Seqs: []uint64{since}}}, op.Conditions...)
}

func (op *Op) hasAssumption() bool {
	if len(op.Conditions) == 0 {
		return false
	}
	first := &op.Conditions[0]
	return first.Kind == assumesUnchanged && !first.Any && len(first.Seqs) == 1
}

// IsOutdatedBy reports whether the newest version of the op's key contradicts AssumeUnchanged.
func (op *Op) IsOutdatedBy(newest Lookup) bool {
	return op.hasAssumption() && newest.Exists && newest.Seq >= op.Conditions[0].Seqs[0]
}

// OwnConditions returns the op's conditions without that of AssumeUnchanged.
func (op *Op) OwnConditions() []Condition {
	if op.hasAssumption() {
		return op.Conditions[1:]
	}
	return op.Conditions
}

// DependsOnKey reports whether the op's outcome depends on the newest version of its key.
func (op *Op) DependsOnKey() bool {
	return op.Op == tlog.OpDelete || len(op.Conditions) > 0 || op.Add != nil
}

// validate checks the op against the limits. Both the encoders and Decode call it, so no node
// proposes an op that the members would fail to decode.
func (op *Op) validate() error {
	switch {
	case op.Op != tlog.OpPut && op.Op != tlog.OpDelete:
		return fmt.Errorf("op %d is neither put nor delete", op.Op)
	case len(op.Key) == 0 || len(op.Key) > MaxKeyBytes:
		return fmt.Errorf("a key must have 1 to %d bytes, got %d", MaxKeyBytes, len(op.Key))
	case len(op.Value) > MaxValueBytesLimit:
		return fmt.Errorf("a value must have at most %d bytes, got %d", MaxValueBytesLimit, len(op.Value))
	case len(op.ContentType) > MaxContentTypeBytes:
		return fmt.Errorf("a content type must have at most %d bytes, got %d", MaxContentTypeBytes, len(op.ContentType))
	case op.Op == tlog.OpDelete && (len(op.Value) > 0 || op.ContentType != ""):
		return errors.New("a delete must not have a value or a content type")
	case op.OnlyZeroBalance && op.Op != tlog.OpDelete:
		// An op with OnlyZeroBalance is encoded as a kind of delete, so a put would be decoded as a
		// delete.
		return errors.New("only a delete can require a balance of 0")
	case op.Add != nil && (!integer.IsBalance(op.ContentType) || string(op.Value) != pendingSum):
		// SetAdd gives an add the content type of a balance and a placeholder for its value. Apply
		// replaces the placeholder with the sum.
		return errors.New("an add must not have a value or a content type of its own")
	case op.Subject != "":
		// Subject is not encoded, so the plaintext would enter the log, where no erasure can reach it.
		return errors.New("a value with a subject must be encrypted first")
	case len(op.OwnConditions()) > maxConditions:
		return fmt.Errorf("an op must have at most %d conditions", maxConditions)
	}

	for _, c := range op.OwnConditions() {
		if err := c.validate(); err != nil {
			return err
		}
	}
	if op.Add != nil {
		return op.validateTerms()
	}
	return nil
}

// validate checks the condition against the limits.
func (c *Condition) validate() error {
	if c.Kind != IfMatch && c.Kind != IfNoneMatch && (c.Kind != IfUnchanged || c.Any || len(c.Seqs) != 1) {
		return fmt.Errorf("unknown condition kind %d", c.Kind)
	}
	if len(c.Seqs) > MaxConditionSeqs {
		return fmt.Errorf("a condition must list at most %d versions", MaxConditionSeqs)
	}
	return nil
}

// Holds reports whether the condition holds, given the newest version of its key.
func (c *Condition) Holds(newest Lookup) bool {
	switch c.Kind {
	case IfMatch:
		return newest.Live && (c.Any || slices.Contains(c.Seqs, newest.Seq))
	case IfUnchanged:
		return !newest.Exists || newest.Seq < c.Seqs[0]
	default: // IfNoneMatch; Decode rejects other kinds
		return !newest.Live || (!c.Any && !slices.Contains(c.Seqs, newest.Seq))
	}
}
