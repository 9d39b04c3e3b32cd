package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

const faultCount = 20

// An edit is a way to alter an entry in its file. Every edit except rotten also fixes the
// checksums.
type edit string

const (
	editedValue edit = "value edited"
	editedKey   edit = "key edited"
	editedLeaf  edit = "leaf hash edited"
	editedBoth  edit = "value and leaf hash edited"
	rotten      edit = "bit flipped"
)

// A fault is an edit and its location.
type fault struct {
	edit       edit
	file       string
	seq, block uint64
}

// namedBy reports whether a finding locates the fault as precisely as the files allow.
func (f *fault) namedBy(x audit.Finding) bool {
	switch {
	case x.File != f.file:
		return false
	case f.edit == editedBoth:
		return x.Last != nil && *x.Seq <= f.seq && f.seq <= *x.Last && *x.Last-*x.Seq < merkle.TileWidth
	}
	return x.Offset != nil && *x.Offset == f.block && (f.edit == rotten || (x.Seq != nil && *x.Seq == f.seq))
}

// findFaults injects faults into a copy of the ledger and audits the copy.
func findFaults(p plan, out io.Writer) error {
	dir, err := os.MkdirTemp("", "scribe-bench-faults-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, os.DirFS(p.Dir)); err != nil {
		return err
	}
	names, err := filepath.Glob(filepath.Join(dir, segmentsName, "*.seg"))
	if err != nil {
		return err
	}
	edits := []edit{editedValue, editedKey, editedValue, editedLeaf, editedValue, editedBoth, rotten}
	faults := make([]fault, faultCount)
	for i := range faults {
		faults[i] = fault{edit: edits[i%len(edits)], seq: p.Entries * uint64(2*i+1) / (2 * faultCount)}
	}
	for _, name := range names {
		if err := injectInto(name, faults); err != nil {
			return err
		}
	}
	peak := watchMemory()
	r, err := auditOf(dir)
	most, found := peak(), 0
	if err != nil {
		return err
	}
	for _, f := range faults {
		verdict := "NOT FOUND"
		if i := slices.IndexFunc(r.Findings, f.namedBy); i >= 0 {
			r.Findings, verdict, found = slices.Delete(r.Findings, i, i+1), "found", found+1
		}
		fmt.Fprintf(out, "entry %8d  %-26s  %s\n", f.seq, f.edit, verdict)
	}
	fmt.Fprintf(out, "%d of %d faults found, %.0f MiB\n", found, faultCount, most)
	for i := range r.Findings {
		err = errors.Join(err, fmt.Errorf("nothing was planted here: %w", &r.Findings[i]))
	}
	if found < faultCount {
		err = errors.Join(err, errors.New("not all faults were found"))
	}
	return err
}

// injectInto injects the faults whose entries are in a file.
func injectInto(name string, faults []fault) error {
	file, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	data, err := syscall.Mmap(int(file.Fd()), 0, int(size), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return err
	}
	defer syscall.Munmap(data)
	t, err := sstable.Open(segfile.NewBytesSource(name, data), sstable.Options{ResidentBytes: -1})
	if err != nil {
		return err
	}
	for _, late := range []bool{false, true} { // Inject bit rot last, or its checksums would be fixed.
		for i := range faults {
			if f := &faults[i]; t.Info().FirstSeq <= f.seq && f.seq <= t.Info().LastSeq && late == (f.edit == rotten) {
				f.file = name
				for err = f.inject(t, data); errors.Is(err, errCompressed); err = f.inject(t, data) {
					f.seq++
				}
				if err != nil {
					return err
				}
			}
		}
	}
	return nil
}

var errCompressed = errors.New("the bytes to edit are not stored verbatim in the block")

// inject applies the edit to the bytes of a table.
func (f *fault) inject(t *sstable.Table, data []byte) error {
	ordinal, err := t.Ordinal(f.seq)
	if err != nil {
		return err
	}
	e, err1 := t.At(ordinal, false)
	leaf, err2 := t.Leaf(ordinal)
	b, err3 := t.BlockOf(ordinal)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	f.block = b.Offset
	block, target := data[b.Offset:][:b.StoredBytes], e.Value[:16]
	if f.edit == editedKey {
		target = e.Key[len(e.Key)-8:]
	}
	at := bytes.Index(block, target)
	if at < 0 || e.Op != tlog.OpPut {
		return errCompressed
	}
	if f.edit != editedLeaf {
		block[at+len(target)-1] ^= 1
	}
	if f.edit != rotten {
		segfile.ResealBlock(data, b.Offset)
	}
	if f.edit != editedLeaf && f.edit != editedBoth {
		return nil
	}
	if e, err = t.At(ordinal, false); err != nil {
		return err
	}
	e.Sum()
	forged, tail := e.LeafHash(), data[t.MetaOffset():]
	if f.edit == editedLeaf {
		forged[0] ^= 1
	}
	copy(tail[bytes.Index(tail, leaf[:]):], forged[:])
	segfile.Reseal(data)
	return nil
}
