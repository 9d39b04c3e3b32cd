package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// catalogName is the file name in errors about a corrupt table. Those are never findings.
const catalogName = "the audit's catalog"

const (
	// tableVersion changes with catalogEntry, so that older tables are built again.
	tableVersion = 4
	tableSuffix  = ".table"
	// rowsSuffix follows the name of a table in the name of the folder that has its row directory.
	rowsSuffix = ".rows"
)

// catalogSource implements segfile.Source.
type catalogSource struct{ *io.SectionReader }

func (catalogSource) Name() string { return catalogName }

func isCatalogCorruption(err error) bool {
	damage, ok := errors.AsType[*vfs.CorruptError](err)
	return ok && damage.File == catalogName
}

// nameOf returns the name of a table's file. The name binds the contents to the ledger's history, so
// the folder needs no manifest.
func (c *catalog) nameOf(t catalogTable) string {
	tag := sha256.Sum256(fmt.Append(nil, t.ledgerRoot, t.Info().Root, c.noValues, tableVersion))
	return fmt.Sprintf("%s.%x%s", t.span, tag[:16], tableSuffix)
}

// A rootFinder returns the ledgerRoot that a table of a span must have, or false if there can be no such table.
type rootFinder func(span) (merkle.Hash, bool, error)

// openFor adopts the stored tables that belong to the history of p's checkpoint, unless discard is set.
func (c *catalog) openFor(ctx context.Context, p *treeCursor, discard bool) error {
	return c.open(func(at span) (merkle.Hash, bool, error) {
		if discard || at.last >= p.to.Size {
			return merkle.Hash{}, false, nil
		}
		root, _, err := p.proveRoot(ctx, at.last+1)
		if isUnproven(err) {
			return root, false, nil
		}
		return root, err == nil, err
	})
}

// open adopts the stored tables that have the right root, and removes the others.
func (c *catalog) open(findRoot rootFinder) error {
	if c.isOpen || c.dir.IsZero() {
		return nil
	}
	if err := c.close(); err != nil {
		return err
	}
	names, err := c.dir.List()
	if err != nil {
		return err
	}

	adopted := make(map[string]bool)
	for _, name := range names { // A table's name sorts before that of its row directory.
		if strings.HasSuffix(name, tableSuffix) {
			if adopted[name], err = c.adoptIfCurrent(name, findRoot); err != nil {
				return err
			}
		}
		table := strings.TrimSuffix(name, rowsSuffix)
		if strings.HasSuffix(table, tableSuffix) && !adopted[table] {
			_ = c.dir.Remove(name) // The next audit tries again.
		}
	}
	c.isOpen = true
	return nil
}

// adoptIfCurrent adds the table in a file if it has the right root, and reports whether it did.
func (c *catalog) adoptIfCurrent(name string, findRoot rootFinder) (bool, error) {
	id, _, _ := strings.Cut(name, ".")
	first, last, err := tlog.ParseSegmentID(id)
	if err != nil || len(c.overlapping(first, last+1)) > 0 {
		return false, nil
	}
	t := catalogTable{span: span{first, last}}
	var canExist bool
	if t.ledgerRoot, canExist, err = findRoot(t.span); err != nil || !canExist {
		return false, err
	}
	return c.adoptFile(name, t) == nil, nil
}

func (c *catalog) adoptFile(name string, t catalogTable) error {
	file, err := c.dir.Open(name)
	if err != nil {
		return err
	}
	size, err := file.Seek(0, io.SeekEnd)
	t.file = file
	if err == nil {
		t.Table, err = c.openTable(file, size)
	}
	if err != nil || c.nameOf(t) != name {
		return errors.Join(cmp.Or(err, corruptionf(catalogName, "%s belongs to another history", name)), file.Close())
	}
	c.insert(t)
	return nil
}

func (c *catalog) openTable(file Scratch, size int64) (*sstable.Table, error) {
	source := catalogSource{io.NewSectionReader(file, 0, size)}
	return sstable.Open(source, sstable.Options{ResidentBytes: -1, Cache: c.cache, Abridged: true})
}

// insert adds t in place of the tables that it overlaps.
func (c *catalog) insert(t catalogTable) {
	c.remove(t.first, t.last+1)
	t.rowDirectory = &catalog{newScratch: c.newScratch, thresholds: c.thresholds, cache: c.cache}
	if !c.dir.IsZero() {
		t.rowDirectory.dir = c.dir.Sub(c.nameOf(t) + rowsSuffix)
	}
	c.tables = slices.Insert(c.tables, c.search(t.first), t)
}

// remove deletes the tables that have entries in [from, end). If a file remains, open deals with it.
func (c *catalog) remove(from, end uint64) {
	i, old := c.search(from), c.overlapping(from, end)
	for _, t := range old {
		_ = t.close()
		if !c.dir.IsZero() {
			_ = c.dir.Remove(c.nameOf(t))
			_ = c.dir.Remove(c.nameOf(t) + rowsSuffix)
		}
	}
	c.tables = slices.Delete(c.tables, i, i+len(old))
}

func (c *catalog) close() (err error) {
	for _, t := range c.tables {
		err = errors.Join(err, t.close())
	}
	c.tables = nil
	return err
}

func (t catalogTable) close() error { return errors.Join(t.rowDirectory.close(), t.file.Close()) }

// A tableFiller passes the results of catalogEntry to add, in segment order. It must fail unless they are
// the signed entries, and returns the ledger's root after the last one.
type tableFiller func(add func(*sstable.Entry)) (merkle.Hash, error)

// addTable adds the entries of a span. The file is not synced, because a torn one is rebuilt.
func (c *catalog) addTable(at span, fill tableFiller) (err error) {
	const partial = "partial" + tableSuffix
	t := catalogTable{span: at}
	if c.dir.IsZero() {
		t.file, err = c.newScratch()
	} else {
		t.file, err = c.dir.Create(partial)
		defer c.dir.Remove(partial)
	}
	if err != nil {
		return err
	}
	if err = c.writeTable(&t, fill); err == nil && c.dir.IsZero() {
		c.insert(t)
		return nil
	}
	if err = cmp.Or(err, t.file.Close()); err != nil { // Windows cannot rename an open file.
		return err
	}
	return cmp.Or(c.dir.Rename(partial, c.nameOf(t)), c.adoptFile(c.nameOf(t), t))
}

func (c *catalog) writeTable(t *catalogTable, fill tableFiller) error {
	meta, err := c.newScratch()
	if err != nil {
		return err
	}
	defer meta.Close()
	w, err := sstable.NewWriter(io.NewOffsetWriter(t.file, 0), t.first, t.last, sstable.WriterOptions{Scratch: meta})
	if err != nil {
		return err
	}
	if t.ledgerRoot, err = fill(func(e *sstable.Entry) {
		own := *e
		own.ValueHash = e.Leaf // It must be set, but is stored only for a large value.
		if e.ValueSize == 0 {
			own.ValueHash = emptyHash
		} else if e.ValueSize > maxWholeRecordBytes {
			own.ValueHash = sha256.Sum256(e.Value)
		}
		_ = w.Add(&own) // Finish returns the first error
	}); err != nil {
		return err
	}
	info, err := w.Finish()
	if err != nil {
		return err
	}
	t.Table, err = c.openTable(t.file, int64(info.Bytes))
	return err
}

var emptyHash = sha256.Sum256(nil)

// compact merges adjacent tables, so that their number and the rewrites of an entry are logarithmic. A
// result is at most fanout times as large as what follows it, so recent segments are in small tables.
func (c *catalog) compact(ctx context.Context) error {
	const fanout = 4
	for i := 0; i < len(c.tables); i++ {
		var n int
		var total, largest uint64
		for j, t := range c.tables[i:] {
			total, largest = total+t.Info().Entries, max(largest, t.Info().Entries)
			if c.tables[i].first+total != t.last+1 || total > max(c.thresholds.SmallTableEntries, fanout*(c.tables[len(c.tables)-1].last-t.last)) {
				break
			} else if total >= 2*largest {
				n = j + 1
			}
		}
		if n < fanout {
			continue
		}
		last := c.tables[i+n-1]
		at := span{c.tables[i].first, last.last}
		if err := c.addTable(at, func(add func(*sstable.Entry)) (merkle.Hash, error) {
			return last.ledgerRoot, visitMerged(ctx, c.openStreams(at), func(x *item) (bool, error) {
				add(x.entry)
				return true, nil
			})
		}); err != nil {
			return err
		}
	}
	return nil
}
