package wal

// Continues reports whether the log continues from the entry with the given index and term. The log
// need not have any entries after that one. The index alone is insufficient: the log may have an
// uncommitted entry there, followed by an abandoned history.
func (l *Log) Continues(index, term uint64) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.index.continuesFrom(index, term)
}

// Continues returns what [Log.Continues] would return.
func (in *Inspection) Continues(index, term uint64) bool {
	if first := in.line.first(); index < first {
		return in.line.continuesFrom(index, term)
	}
	has, held := in.Term(index) // the log may have a hole
	return held && has == term
}

func (t *logIndex) continuesFrom(index, term uint64) bool {
	first := t.first()
	switch {
	case index+1 < first || index >= t.next:
		return false
	case index >= first:
		return t.files[t.findFile(index)].span.term(index) == term
	case index == 0:
		return term == 0
	}
	if before := t.termBefore(first); before != 0 {
		return before == term
	}
	// The term before the first entry is unknown. That happens if a conflict replaced the first
	// entry and the earlier file was trimmed. Terms never decrease, so if the first entry's term is
	// lower than term, the log is a different history. Otherwise report that the log continues,
	// because it may hold acknowledged entries. If the log is a different history after all, no
	// leader has its entries and the next leader replaces them.
	return first == t.next || t.files[t.findFile(first)].span.term(first) >= term
}
