package sstable

import (
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/segfile"
)

// WithGate returns a table that reads t's entries for one client; see segfile.Gateable. It shares t's
// index, cached blocks and seq-ordered copies, and performs no I/O.
func (t *Table) WithGate(gate quota.Gate) *Table {
	t = t.shared()
	src := segfile.WithGate(t.src, gate)
	gated := t.cloneFor(src, t.file.WithSource(src))
	gated.ungated, gated.gate, gated.isAbridged = t, gate, t.isAbridged
	if t.prefetcher != nil {
		gated.prefetcher, _ = src.(segfile.Prefetcher)
	}
	return gated
}

// shared returns the table that holds the state of all clients: t, unless it came from WithGate.
func (t *Table) shared() *Table {
	if t.ungated != nil {
		return t.ungated
	}
	return t
}
