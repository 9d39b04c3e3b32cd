package httpapi

import (
	"github.com/scribe-ledger/scribe/internal/base/listwire"
	"github.com/scribe-ledger/scribe/tlog"
)

// addBinaryEntry encodes the prepared entry with the same fields as addJSONEntry.
func (w *listWriter) addBinaryEntry() error {
	f, e := w.walk, w.walk.Entry()
	out := listwire.Entry{Op: uint8(e.Op), Seq: e.Seq, Time: e.Time, Leaf: e.Leaf, Key: e.Key, Size: e.ValueSize}
	if e.Batch.Count > 0 {
		out.BatchFirst, out.BatchCount = e.Batch.FirstSeq, e.Batch.Count
	}
	if w.values && e.Op != tlog.OpDelete && !f.isUnreadable() {
		out.Flags = listwire.HasValue
	}
	contentType := e.ContentType
	if v := f.protected; v != nil {
		contentType, out.SubjectID = v.ContentType, v.Key.Subject[:]
		switch {
		case v.isErased:
			out.Flags = listwire.Erased
		case v.missing != nil && v.missing.IsLost:
			out.Flags = listwire.KeyMissing | listwire.Lost
		case v.missing != nil:
			out.Flags = listwire.KeyMissing
		case w.values && v.isDecrypted():
			out.Subject, out.Salt = []byte(v.Subject), v.Salt[:]
		}
	}
	out.ContentType, out.Principal = []byte(contentType), []byte(e.Principal)
	if w.buf = listwire.AppendEntry(w.buf, &out); out.Flags != listwire.HasValue {
		return nil
	}
	if f.chunked != nil {
		return f.chunked.ForEachChunk(4*valueChunkSize, w.addBytes)
	}
	return w.addBytes(f.value())
}

// binaryTrailer returns the end of a page whose cursor is next.
func (p *page) binaryTrailer(next string) *listwire.Trailer {
	t := &listwire.Trailer{Next: next, Index: p.index}
	if v := p.coverage; v != nil {
		t.HasCoverage, t.IsUncoveredExact, t.Uncovered = true, v.isExact, uint64(v.uncovered)
	}
	return t
}
