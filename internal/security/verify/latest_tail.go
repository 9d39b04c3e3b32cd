package verify

import (
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// wireTail is the run of entries from a proof's as_of to the end of its checkpoint.
type wireTail struct {
	Records    []string `json:"records"`
	FirstProof wirePath `json:"first_proof"`
	LastProof  wirePath `json:"last_proof"`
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
	l.Last = new(tlog.Record)
	for i, text := range w.Records {
		record, err := decodeRecord(text)
		if err != nil {
			return invalidProof("record", "%w", err)
		}
		if *l.Last, err = tlog.ParseRecord(record); err != nil {
			return invalidProof("record", "%w", err)
		}
		if want := l.AsOf + uint64(i); l.Last.Seq != want {
			return invalidProof("record", "got entry %d, want %d", l.Last.Seq, want)
		}
		leaves[i] = merkle.LeafHash(record)
		if l.Last.Op != tlog.OpSegment && string(l.Last.Key) == key {
			l.Newest = new(*l.Last)
		}
	}
	first, err := ParseHashes(w.FirstProof)
	if err != nil {
		return invalidProof("ledger", "%w", err)
	}
	last, err := ParseHashes(w.LastProof)
	if err != nil {
		return invalidProof("ledger", "%w", err)
	}
	if err := merkle.VerifyRun(leaves, l.AsOf, l.Checkpoint.Size, first, last, l.Checkpoint.Root); err != nil {
		return invalidProof("ledger", "%w", err)
	}
	l.AsOf = l.Checkpoint.Size
	return nil
}

// addContent verifies the base64 value of l.Newest, which may be nil, and stores it in l.
func (l *Latest) addContent(data *string, subject *WireSubject) error {
	c, err := subject.ToContent()
	c.HasValue = data != nil
	if err == nil && c.HasValue {
		c.Value, err = decodeBase64(*data)
	}
	switch {
	case err != nil:
		return invalidProof("value", "%w", err)
	case !l.Live() || (c.HasValue && uint64(len(c.Value)) != l.Newest.ValueSize) || c.Check(l.Newest) != nil:
		return invalidProof("value", "content is not the value of the newest version")
	}
	l.Content = c
	return nil
}
