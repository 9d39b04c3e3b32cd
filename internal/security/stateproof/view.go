package stateproof

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A View holds entries that were proven in the ledger tree: records of segments and filters, and the
// tail. It is valid only with checkpoints that are consistent with those under which it was built. The
// zero View is empty.
type View struct {
	entries []*knownEntry // by ascending seq
	runs    []Run         // of their seqs
}

// A knownEntry is an entry that is proven to be in the ledger.
type knownEntry struct {
	tlog.Record
	leaf merkle.Hash
	// segment is the descriptor of a segment record, or the segment of a filter
	// record. Otherwise it is zero.
	segment    tlog.Descriptor
	filterRoot *merkle.Hash // only for a filter record
}

// Held returns what a request says about v, for a client whose pin has that size.
func (v View) Held(pin uint64) Held { return Held{Pin: pin, Runs: v.runs} }

// find returns the position of the entry seq, and reports whether v has it.
func (v View) find(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(v.entries, seq, func(e *knownEntry, seq uint64) int { return cmp.Compare(e.Seq, seq) })
}

// get returns the entry seq, if v has it and a checkpoint of that size covers it.
func (v View) get(seq, size uint64) (*knownEntry, error) {
	i, ok := v.find(seq)
	if !ok || seq >= size {
		return nil, fmt.Errorf("entry %d is not proven", seq)
	}
	return v.entries[i], nil
}

// run returns the entries in [first, end), if v has all of them.
func (v View) run(first, end uint64) ([]*knownEntry, error) {
	if first >= end {
		return nil, nil
	}
	from, _ := v.find(first)
	to, _ := v.find(end)
	if uint64(to-from) != end-first {
		return nil, fmt.Errorf("the tail has %d of the entries from %d to %d", to-from, first, end)
	}
	return v.entries[from:to], nil
}

// with returns v with the entries of p, after verifying them under c.
func (v View) with(p *Proof, c tlog.Checkpoint) (View, error) {
	n := len(p.Entries)
	if n == 0 {
		return v, noHashes(p.Hashes)
	}
	all, seqs, leaves := make([]*knownEntry, n, n+len(v.entries)), make([]uint64, n), make([]merkle.Hash, n)
	for i, e := range p.Entries {
		var err error
		if all[i], err = parseEntry(e); err != nil {
			return v, err
		}
		seqs[i], leaves[i] = all[i].Seq, all[i].leaf
	}
	if err := merkle.VerifyMulti(leaves, seqs, c.Size, p.Hashes, c.Root); err != nil {
		return v, err
	}
	all = append(all, v.entries...)
	slices.SortStableFunc(all, compareSeqs)
	return View{entries: slices.CompactFunc(all, func(a, b *knownEntry) bool { return a.Seq == b.Seq })}, nil
}

func noHashes(hashes []merkle.Hash) error {
	if len(hashes) > 0 {
		return errors.New("a multi-proof has hashes but no leaves")
	}
	return nil
}

// parseEntry parses e into memory of its own, and checks its descriptor against its record.
func parseEntry(e Entry) (k *knownEntry, err error) {
	k = &knownEntry{leaf: merkle.LeafHash(e.Record)}
	if k.Record, err = tlog.ParseRecord(bytes.Clone(e.Record)); err != nil {
		return nil, err
	}
	if f, ok := ParseFilterRecord(&k.Record); ok {
		k.segment, k.filterRoot = f.Segment, &f.Root
	}
	if k.Op != tlog.OpSegment {
		return k, nil
	}
	if k.segment, err = tlog.ParseDescriptor(e.Descriptor); err != nil {
		return nil, err
	}

	// Rule 2 of docs/reference/format/state-proof.md. Only the value's hash ties the descriptor, and
	// so the segment's root, to the ledger. A segment cannot contain the record of its own root.
	isRecorded := sha256.Sum256(e.Descriptor) == k.ValueHash && string(k.Key) == k.segment.ID()
	if !isRecorded || k.segment.LastSeq >= k.Seq {
		return nil, fmt.Errorf("entry %d does not record segment %s", k.Seq, k.segment.ID())
	}
	return k, nil
}

// pruned returns v without the entries that later proofs are unlikely to need: those that have left
// the tail, and the records of trees that the parts have replaced.
func (v View) pruned(sorted uint64, parts []Segment) View {
	isCurrent := make(map[tlog.Descriptor]bool, len(parts))
	oldest := sorted
	for i := range parts {
		isCurrent[parts[i].Descriptor], oldest = true, parts[i].FirstSeq
	}
	var out View
	for _, e := range v.entries {
		if d := e.segment; e.Seq >= sorted || (d != (tlog.Descriptor{}) && (d.LastSeq < oldest || isCurrent[d])) {
			out.entries = append(out.entries, e)
		}
	}
	return viewOf(out.entries, maxRuns)
}

// viewOf returns the view of the last entries, up to a limit.
func viewOf(entries []*knownEntry, most int) View {
	v := View{entries: entries[max(0, len(entries)-most):]}
	for _, e := range v.entries {
		v.runs = AppendSeq(v.runs, e.Seq)
	}
	return v
}

func compareSeqs(a, b *knownEntry) int { return cmp.Compare(a.Seq, b.Seq) }
