package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A checkpointWait delays the response to a write until a signed checkpoint covers the write.
type checkpointWait struct {
	isWanted bool   // the query has wait=checkpoint
	since    uint64 // the size to prove consistency with; 0 for none
	// prove and view select the proofs of a writeProof.
	prove  string
	view   *stateproof.Held // may be nil
	signed sign.Signed      // the checkpoint of the proofs so far
}

// isCertain reports whether the response to any successful write waits for a checkpoint. With only
// prove=encrypted, that depends on the keys.
func (w *checkpointWait) isCertain() bool {
	return w.isWanted || (w.prove != "" && w.prove != "encrypted")
}

// cover keeps the proofs of one response under one checkpoint if it can, so that the client needs only
// one consistency proof.
func (w *checkpointWait) cover(c *call) prove.Cover {
	return func(seq uint64) (_ sign.Signed, err error) {
		if w.signed.Size <= seq {
			w.signed, err = c.read.awaitCheckpoint(seq)
		}
		return w.signed, err
	}
}

func (q *query) parseCheckpointWait() (w checkpointWait, err error) {
	what, ok, err := q.get("wait")
	if err != nil {
		return w, err
	}
	w.isWanted = ok
	if ok && what != "checkpoint" {
		return w, badRequest("wait must be checkpoint or be omitted")
	}
	if w.prove, ok, err = q.get("prove"); err != nil || (ok && !slices.Contains([]string{"encrypted", "entries", "signed", "state"}, w.prove)) {
		return w, cmp.Or[error](err, badRequest("prove must be encrypted, entries, signed or state"))
	}
	if w.since, ok, err = q.getUint("since"); err != nil || (ok && !w.isWanted && w.prove == "") {
		return w, cmp.Or[error](err, badRequest("since requires wait=checkpoint or prove"))
	}
	w.view, err = q.parseView()
	return w, err
}

// appendEntryProofs adds the requested proofs of a put or delete to the receipt at the end of dst. The
// entry is durable even without a proof, so a failure is reported in the receipt and not as an
// error.
func (h kvHandler) appendEntryProofs(c *call, dst []byte, s *singleWrite, rc *ledger.Receipt) []byte {
	if s.wait == nil {
		return dst
	}
	dst = c.appendWriteProof(dst, s.wait, &s.cmd, rc)
	if !s.wait.isWanted {
		return dst
	}
	text, err := h.receiptProof(c, s.wait, s.ops[0].Key, rc.FirstSeq)
	if err == nil {
		dst = c.appendConsistency(dst, s.wait.since, s.wait.signed.Size)
	}
	return c.appendOptionalField(dst, "proof", text, err)
}

// receiptProof returns the portable proof of a newly written entry, with the chain of signing keys.
func (h kvHandler) receiptProof(c *call, wait *checkpointWait, key []byte, seq uint64) (string, error) {
	text, err := portableProof(h.backend.Proofs, key, seq, wait.cover(c))
	if err != nil {
		return "", err
	}
	return text + trust.ChainLine(wait.signed.Note, h.keyChanges.load(h.backend.Tree)), nil
}

// appendConsistency adds the consistency proof between two sizes to the JSON object at the end of dst.
// It adds nothing if since is 0 or beyond the ledger, or if the proof fails. The client then asks for it.
func (c *call) appendConsistency(dst []byte, since, size uint64) []byte {
	if since == 0 || since > c.backend.Reads.NextSeq() {
		return dst
	}
	proof, err := consistencyBetween(c.backend.Tree, since, size)
	if err != nil {
		return dst
	}
	return append(jsonenc.AppendHashes(append(dst[:len(dst)-len("}\n")], `,"consistency":`...), proof), "}\n"...)
}

// keyChangeCache holds the signing key changes, whose entries may be in the object store. It is safe
// for concurrent use.
type keyChangeCache struct {
	last atomic.Pointer[cachedKeyChanges]
}

type cachedKeyChanges struct {
	cluster string
	count   uint64 // sign.State.Changes
	notes   []string
}

// load returns the key changes, or nil if the ledger still has its first key. It also returns nil if
// they cannot be read, because a proof without a key chain is still valid under its signer's key.
func (k *keyChangeCache) load(from TreeReader) []string {
	state := from.Signing()
	if state == nil || state.Changes <= 1 {
		return nil
	}
	if last := k.last.Load(); last != nil && last.cluster == state.Cluster && last.count == state.Changes {
		return last.notes
	}
	notes, err := from.KeyChanges()
	if err != nil {
		return nil
	}
	k.last.Store(&cachedKeyChanges{state.Cluster, state.Changes, notes})
	return notes
}

// appendCheckpoint is like appendEntryProofs for a batch, whose entries share one checkpoint.
func (h kvHandler) appendCheckpoint(c *call, dst []byte, rc *ledger.Receipt, wait *checkpointWait) []byte {
	signed, err := wait.cover(c)(rc.FirstSeq + max(rc.Count, 1) - 1)
	if err == nil {
		dst = c.appendConsistency(dst, wait.since, signed.Size)
	}
	return c.appendOptionalField(dst, "checkpoint", signed.Note, err)
}

// appendOptionalField adds a field to the JSON object at the end of dst. If err is not nil, the
// field is null and two more fields give the reason and its problem code.
func (c *call) appendOptionalField(dst []byte, name, text string, err error) []byte {
	dst = append(dst[:len(dst)-len("}\n")], `,"`...)
	dst = append(dst, name...)
	if err == nil {
		return append(jsonenc.AppendString(append(dst, `":`...), text), "}\n"...)
	}
	p := c.explain(problemOf(err, false, false))
	dst = append(dst, `":null,"`...)
	dst = append(dst, name...)
	dst = jsonenc.AppendString(append(dst, `_missing":`...), "the write succeeded, but "+p.detail)
	dst = append(append(dst, `,"`...), name...)
	dst = jsonenc.AppendString(append(dst, `_missing_code":`...), p.code)
	return append(dst, "}\n"...)
}

// consistencyBetween returns the consistency proof between two sizes, which can be in either order.
func consistencyBetween(tree TreeReader, size, otherSize uint64) ([]merkle.Hash, error) {
	return tree.ConsistencyProof(min(size, otherSize), max(size, otherSize))
}

// portableProof returns the proof of an entry in C2SP tlog-proof format, including the entry's
// record.
func portableProof(from Prover, key []byte, seq uint64, cover prove.Cover) (string, error) {
	p, err := from.Prove(key, ledger.Selector{Kind: ledger.BySeq, Seq: seq}, cover)
	if err != nil {
		return "", err
	}
	if _, err := checkProof(p, key); err != nil {
		return "", err
	}
	if _, signatures, _ := strings.Cut(p.Checkpoint, "\n\n"); signatures == "" {
		return "", fmt.Errorf("%w: the published checkpoint is unsigned", sign.ErrNoSigner) // in an archive
	}
	portable := tlog.Proof{Extra: p.Record, Index: seq, Path: p.Inclusion, Checkpoint: p.Checkpoint}
	return portable.Text()
}

// awaitCheckpoint returns the published signed checkpoint, after waiting until it covers entry seq.
func (rs *readState) awaitCheckpoint(seq uint64) (sign.Signed, error) {
	if state := rs.backend.Tree.Signing(); state != nil && state.Shown.Size > seq {
		return state.Shown, nil
	}
	wait, cancel := rs.req.waitContext()
	defer cancel()
	return rs.backend.Replica.Covering(wait, seq+1)
}
