package httpapi

import (
	"errors"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// awaitsCheckpoint says that a write is to be answered once a signed checkpoint covers it: wait=checkpoint.
func (q *query) awaitsCheckpoint() (bool, error) {
	what, ok, err := q.get("wait")
	if err == nil && ok && what != "checkpoint" {
		err = badRequest("wait is checkpoint, or left out")
	}
	return ok, err
}

// appendProven puts the proof of an entry that was written just now into its receipt, which dst ends with. The entry is durable whether
// there is a proof or not, so what keeps one from coming is told, and is no error.
func (h kvHandler) appendEntryProof(c *call, dst []byte, key []byte, seq uint64) []byte {
	text, err := h.portableProof(key, seq, c.read.awaitCheckpoint)
	return appendOptionalField(dst, "proof", text, err)
}

// appendCovered is appendProven for a batch, whose entries share a checkpoint.
func (h kvHandler) appendCheckpoint(c *call, dst []byte, rc *ledger.Receipt) []byte {
	signed, err := c.read.awaitCheckpoint(rc.FirstSeq + max(rc.Count, 1) - 1)
	return appendOptionalField(dst, "checkpoint", signed.Note, err)
}

// appendLate puts one more field before the end of an object: a text, or null with the reason why there is none yet.
func appendOptionalField(dst []byte, name, text string, err error) []byte {
	dst = append(dst[:len(dst)-len("}\n")], `,"`...)
	dst = append(dst, name...)
	if err == nil {
		return append(appendString(append(dst, `":`...), text), "}\n"...)
	}
	p := problemOf(err, false, false)
	detail := p.detail
	if errors.Is(err, sign.ErrNoSigner) {
		detail = err.Error()
	}
	dst = append(dst, `":null,"`...)
	dst = append(dst, name...)
	dst = appendString(append(dst, `_missing":`...), "it is written; "+detail)
	return append(dst, "}\n"...)
}

// portable returns the proof of an entry as C2SP tlog-proof has it, with the entry's record.
func (h kvHandler) portableProof(key []byte, seq uint64, cover ledger.Cover) (string, error) {
	p, err := h.backend.Prove(key, ledger.Selector{Kind: ledger.BySeq, Seq: seq}, cover)
	if err != nil {
		return "", err
	}
	if _, err := checkProof(p, key); err != nil {
		return "", err
	}
	portable := tlog.Proof{Extra: p.Record, Index: seq, Path: p.Inclusion, Checkpoint: p.Checkpoint}
	return portable.Text()
}

// covering returns the signed checkpoint that is shown and covers an entry, and waits for one.
func (rs *readState) awaitCheckpoint(seq uint64) (sign.Signed, error) {
	if state := rs.backend.Signing(); state != nil && state.Shown.Size > seq {
		return state.Shown, nil
	}
	wait, cancel := rs.req.waitContext()
	defer cancel()
	return rs.backend.Covering(wait, seq+1)
}
