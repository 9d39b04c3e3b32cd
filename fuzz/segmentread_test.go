package fuzz

import (
	"bytes"
	"crypto/sha256"
	"io"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A reading reads everything from an open segment in every way. The results must agree, and every
// error must be a corruption error.
type reading struct {
	*trial
	table      *sstable.Table
	entries    []*sstable.Entry // by ordinal, with values; nil if rejected
	keyed      int              // ordinal of the first put or delete
	denied     bool             // Get or an Iter disagrees with the entries
	corruption error            // the last corruption error
}

func (r *reading) checkRejection(what string, err error) {
	if r.trial.checkRejection(what, err); err != nil {
		r.corruption = err
	}
}

func (tr *trial) read(table *sstable.Table) *reading {
	r := &reading{trial: tr, table: table, keyed: int(table.SegmentEntries())}
	for o := range table.Info().Entries {
		e, err := table.At(o, false)
		r.checkRejection("At", err)
		if r.entries = append(r.entries, &e); err != nil {
			r.entries[o] = nil
		}
	}
	r.scans()
	for o, e := range r.entries {
		if e != nil && o >= r.keyed {
			r.byKey(uint64(o), e)
		}
	}
	r.bySeq()
	return r
}

// same compares a result with the entry at an ordinal.
func (r *reading) same(how string, o uint64, got *sstable.Entry) {
	if o >= uint64(len(r.entries)) || r.entries[o] == nil {
		r.fail("%s returns entry %d at ordinal %d, which At rejects", how, got.Seq, o)
	}
	if why := differs(got, r.entries[o], false); why != "" {
		r.fail("%s, ordinal %d: %s", how, o, why)
	}
}

// scans iterates in every order. Each scan must return all entries, or stop at the first unreadable
// one.
func (r *reading) scans() {
	end := func(how string, o int, err error) {
		r.checkRejection(how, err)
		if inside := o >= 0 && o < len(r.entries); inside && (err == nil || r.entries[o] != nil) || !inside && err != nil {
			r.fail("%s ends at ordinal %d of %d: %v", how, o, len(r.entries), err)
		}
	}
	o := 0
	it := r.table.ByOrdinal(sstable.ScanOptions{Reuse: true})
	for ; it.Next(); o++ {
		r.same("ByOrdinal", uint64(o), it.Entry())
	}
	end("ByOrdinal", o, it.Err())

	for _, opts := range []sstable.IterOptions{{}, {AllDeletes: true}, {Reverse: true, Reuse: true}} {
		r.scanKeys(opts)
	}
}

// scanKeys compares an Iter with the newest readable entry of each key. Like a wrong filter, a
// wrong summary or head block with a valid checksum shows only when the segment is verified.
func (r *reading) scanKeys(opts sstable.IterOptions) {
	newest := map[string]*sstable.Entry{}
	for _, e := range slices.Backward(r.entries[r.keyed:]) {
		if e != nil {
			newest[string(e.Key)] = e
		}
	}
	isReadable, it := r.corruption == nil, r.table.Iter(opts)
	for it.Next() {
		want := newest[string(it.Entry().Key)]
		r.denied = r.denied || isReadable && (want == nil || differs(it.Entry(), want, false) != "")
		delete(newest, string(it.Entry().Key))
	}
	r.checkRejection("Iter", it.Err())
	for _, e := range newest {
		r.denied = r.denied || isReadable && it.Err() == nil && (e.Op == tlog.OpPut || opts.AllDeletes)
	}
}

// byKey looks up an existing entry.
func (r *reading) byKey(o uint64, e *sstable.Entry) {
	got, at, found, err := r.table.Find(e.Key, e.Seq)
	if err != nil || !found || at != o || differs(&got, e, true) != "" {
		r.fail("Find(%q, %d) gives entry %d, %v, at %d, not %d: %v", e.Key, e.Seq, got.Seq, found, at, o, err)
	}
	if got, found, err = r.table.Get(e.Key, e.Seq, sstable.GetOptions{}); err != nil {
		r.fail("Get(%q, %d): %v", e.Key, e.Seq, err)
	} else if found {
		r.same("Get", o, &got)
	} else {
		r.denied = true
	}
	versions := r.table.Versions(e.Key, e.Seq, false)
	for at := o; versions.Next(); at++ {
		r.same("Versions", at, versions.Entry())
		found = false
	}
	if r.checkRejection("Versions", versions.Err()); found && versions.Err() == nil {
		r.fail("Versions(%q, %d) has none, and Get has one", e.Key, e.Seq)
	}
	next := append(bytes.Clone(e.Key), 0) // the next possible key, which was never written
	_, at, found, err = r.table.Find(next, math.MaxUint64)
	if r.checkRejection("Find", err); err != nil {
		return
	}
	before, after := r.entries[at-1], (*sstable.Entry)(nil)
	if at < uint64(len(r.entries)) {
		after = r.entries[at]
	}
	if found != (after != nil && bytes.Equal(after.Key, next)) || before != nil && bytes.Compare(before.Key, next) >= 0 ||
		after != nil && bytes.Compare(after.Key, next) < 0 {
		r.fail("Find(%q) gives ordinal %d, which is not its place", next, at)
	}
}

func (r *reading) bySeq() {
	info := r.table.Info()
	scan := r.table.BySeq(sstable.SeqOptions{})
	for seq := info.FirstSeq; seq-info.FirstSeq < info.Entries; seq++ {
		next := scan.Next()
		e, err := r.table.GetBySeq(seq, false)
		if r.checkRejection("GetBySeq", err); err != nil {
			if next {
				r.fail("BySeq returns entry %d, but GetBySeq fails: %v", seq, err)
			}
			scan = r.table.BySeq(sstable.SeqOptions{From: seq + 1})
			continue
		}
		o, err := r.table.Ordinal(seq)
		if _, leafErr := r.table.Leaf(o); !next && err == nil && leafErr != nil { // BySeq also reads the leaf
			r.checkRejection("BySeq", scan.Err())
			scan = r.table.BySeq(sstable.SeqOptions{From: seq + 1})
			r.same("GetBySeq", o, &e)
			continue
		}
		if !next || err != nil || e.Seq != seq {
			r.fail("entry %d: GetBySeq gives entry %d, BySeq %v (%v), Ordinal %v", seq, e.Seq, next, scan.Err(), err)
		}
		r.same("GetBySeq", o, &e)
		r.same("BySeq", o, scan.Entry())
	}
}

// proven reports whether the segment proves its entry at an ordinal under root, including the
// value's bytes.
func (r *reading) proven(o uint64, root merkle.Hash) bool {
	proof, err := r.table.Inclusion(o)
	if r.checkRejection("Inclusion", err); err != nil || r.entries[o] == nil {
		return false
	}
	record := r.entries[o].Record
	record.ValueHash = sha256.Sum256(r.entries[o].Value)
	return merkle.VerifyInclusion(record.LeafHash(), o, uint64(len(r.entries)), proof, root) == nil
}

// root computes the root of the entries as they were read.
func (r *reading) root() merkle.Hash {
	leaves := make([]merkle.Hash, len(r.entries))
	for o, e := range r.entries {
		if e != nil {
			leaves[o] = e.LeafHash()
		}
	}
	return merkle.RootOf(leaves)
}

// merge copies the segment as a compaction does, with large values in their stored form, and
// returns the root of the copy.
func (r *reading) merge() (root merkle.Hash, err error) {
	info := r.table.Info()
	w, err := sstable.NewWriter(io.Discard, info.FirstSeq, info.LastSeq, sstable.WriterOptions{})
	if err != nil {
		return root, err
	}
	it := r.table.ByOrdinal(sstable.ScanOptions{Leaves: true, NoFill: true, Reuse: true, LeaveLarge: true})
	for it.Next() {
		if err := w.AddFrom(it); err != nil {
			return root, err
		}
	}
	if r.checkRejection("ByOrdinal", it.Err()); it.Err() != nil {
		return root, it.Err()
	}
	info, err = w.Finish()
	return info.Root, err
}

// checkAgainstWritten compares the results with the entries that were written.
func (r *reading) checkAgainstWritten(valid *validSegment, expected bool) {
	verified := r.table.Verify(r.t.Context(), nil)
	r.trial.checkRejection("Verify", verified)
	info := r.table.Info()
	whole := verified == nil && info.Root == valid.info.Root
	if verified == nil && (r.denied || r.corruption != nil) {
		r.fail("the segment verifies, but Get reports an entry as missing: %v; corruption: %v", r.denied, r.corruption)
	}
	if root := r.root(); verified == nil && root != info.Root {
		r.fail("the segment verifies with root %s, and its entries have %s", info.Root, root)
	}
	if root, err := r.merge(); whole && (err != nil || root != info.Root) {
		r.fail("the segment verifies, and its merge has root %s: %v", root, err)
	}
	if !r.done.sealed && r.denied {
		r.fail("a corrupt file reports an existing key as missing")
	}
	if whole && (info.FirstSeq != valid.info.FirstSeq || info.Entries != valid.info.Entries || info.FirstTime != valid.info.FirstTime ||
		info.LastTime != valid.info.LastTime || !bytes.Equal(info.MinKey, valid.info.MinKey) || !bytes.Equal(info.MaxKey, valid.info.MaxKey)) {
		r.fail("the segment verifies as %+v, and was written as %+v", info, valid.info)
	}
	// If the data blocks are unchanged, an edited index may hide an entry but can never invent one.
	genuine := expected && !r.done.heads && !r.done.touched["data block"] && !r.done.touched["value"] && !r.done.touched["directory"]
	for o, e := range r.entries {
		if e == nil {
			continue
		}
		sample := expected && o%(1+len(r.entries)/8) == 0
		proven := sample && r.proven(uint64(o), valid.info.Root)
		if whole && sample && !proven {
			r.fail("the segment verifies, and does not prove entry %d", e.Seq)
		}
		if proven || whole || !r.done.sealed {
			if why := differs(e, &valid.entries[o], false); why != "" {
				r.fail("under the right root: %s", why)
			}
		} else if genuine {
			if why := differs(e, valid.bySeq(e.Seq), false); why != "" {
				r.fail("never written: %s", why)
			}
		}
	}
}

func source(file []byte) segfile.Source { return segfile.NewBytesSource("segment", file) }
