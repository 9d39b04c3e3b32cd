package client

import (
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// wireTail is the run of entries from a proof's as_of to the end of its checkpoint.
type wireTail struct {
	Records    []string   `json:"records"`
	FirstProof []wireHash `json:"first_proof"`
	LastProof  []wireHash `json:"last_proof"`
}

// addTail verifies a tail and extends l to its checkpoint. If the tail has a version of key, the
// last one becomes l.Newest.
func (l *Latest) addTail(key string, w *wireTail) error {
	if w.FirstProof == nil || w.LastProof == nil {
		return invalidProof("document", "a tail field is missing")
	}
	if n := uint64(len(w.Records)); n == 0 || n != l.Checkpoint.Size-l.AsOf {
		return invalidProof("ledger", "the tail has %d records, want the entries from %d to %d", n, l.AsOf, l.Checkpoint.Size)
	}
	leaves := make([]merkle.Hash, len(w.Records))
	for i, text := range w.Records {
		record, err := decodeRecord(text)
		if err != nil {
			return invalidProof("record", "%w", err)
		}
		if l.last, err = tlog.ParseRecord(record); err != nil {
			return invalidProof("record", "%w", err)
		}
		if want := l.AsOf + uint64(i); l.last.Seq != want {
			return invalidProof("record", "got entry %d, want %d", l.last.Seq, want)
		}
		if leaves[i] = merkle.LeafHash(record); l.last.Op != tlog.OpSegment && string(l.last.Key) == key {
			l.Newest = new(l.last)
		}
	}
	first, err := parseHashes(w.FirstProof)
	if err != nil {
		return invalidProof("ledger", "%w", err)
	}
	last, err := parseHashes(w.LastProof)
	if err == nil {
		err = merkle.VerifyRun(leaves, l.AsOf, l.Checkpoint.Size, first, last, l.Checkpoint.Root)
	}
	if err != nil {
		return invalidProof("ledger", "%w", err)
	}
	l.AsOf = l.Checkpoint.Size
	return nil
}

// addContent verifies the base64 value of l.Newest, which may be nil, and stores it in l.
func (l *Latest) addContent(data *string, subject *wireSubject) error {
	c, err := subject.toContent()
	if c.hasValue = data != nil; err == nil && c.hasValue {
		c.value, err = decodeBase64(*data)
	}
	switch {
	case err != nil:
		return invalidProof("value", "%w", err)
	case !l.Live() || c.hasValue && uint64(len(c.value)) != l.Newest.ValueSize || c.check(l.Newest) != nil:
		return invalidProof("value", "content is not the value of the newest version")
	}
	l.content = c
	return nil
}
