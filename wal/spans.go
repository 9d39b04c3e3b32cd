package wal

// A Span summarizes one log file, for deciding what to trim.
type Span struct {
	Last  uint64 // last live index in this or an earlier file, or 0 if there is none
	Bytes int64  // file size
}

// Spans returns the log's files, oldest first. The last is the active file, which Trim never
// removes.
func (l *Log) Spans() []Span {
	l.mu.RLock()
	defer l.mu.RUnlock()
	out := make([]Span, len(l.index.files))
	last := uint64(0)
	for i, f := range l.index.files {
		if !f.span.isEmpty() {
			last = f.span.endIndex() - 1
		}
		out[i] = Span{Last: last, Bytes: int64(len(f.buf))}
	}
	return out
}
