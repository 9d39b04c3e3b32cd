package audit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Directory is a Copy backed by the segments that a node's manifest lists. Entries that are only in
// the WAL are not audited.
type Directory struct {
	// Witnessed makes Checkpoint prefer the published, cosigned checkpoint to a newer one signed
	// only by the ledger.
	Witnessed bool

	tileTree
	fs       vfs.FS
	dir      string
	state    *manifest.State
	signing  *sign.State
	segments []Segment
	upper    *merkle.Upper // upper levels of the ledger tree, loaded lazily from the segments
	tables   map[uint64]*sstable.Table
	files    []io.Closer
}

const (
	maxManifestBytes = 512 << 20
	signingSetting   = "signing"
	segmentSuffix    = ".seg"
)

// ErrNoSigned indicates that a copy has no signed checkpoint that is covered by its segments.
var ErrNoSigned = errors.New("the manifest has no signed checkpoint of entries that are in segments; audit the running node")

// OpenDirectory reads the manifest of a data directory. The directory must not be modified while it
// is open.
func OpenDirectory(fsys vfs.FS, dir string) (*Directory, error) {
	name := path.Join(dir, identity.ManifestName)
	b, err := vfs.ReadFile(fsys, name, maxManifestBytes)
	if err != nil {
		return nil, vfs.ClassifyReadError(name, 0, err)
	}
	d := &Directory{fs: fsys, dir: dir, tables: make(map[uint64]*sstable.Table)}
	if d.state, err = manifest.Decode(b); err != nil {
		return nil, corruptionf(name, "%v", err)
	}
	if d.signing, err = sign.Decode(d.state.Setting(signingSetting)); err != nil {
		return nil, corruptionf(name, "%v", err)
	}
	for _, g := range d.state.Segments {
		d.segments = append(d.segments, Segment{First: g.FirstSeq, Last: g.LastSeq, Root: g.Root,
			File: path.Join(dir, identity.SegmentDir, tlog.SegmentID(g.FirstSeq, g.LastSeq)+segmentSuffix)})
	}
	d.tileTree = tileTree{size: d.state.TreeSize, read: d.readTile}
	return d, nil
}

// Keys returns the signing keys that the manifest lists. They are only as trustworthy as the
// directory.
func (d *Directory) Keys() []string { return keysOf(d.signing) }

// KeyChanges implements Source.
func (d *Directory) KeyChanges(ctx context.Context) ([]string, error) {
	notes, err := keyChangesIn(ctx, d, d.state)
	return d.signing.WithUnlisted(notes), err
}

// Close closes the files that were opened for proofs.
func (d *Directory) Close() (err error) {
	for _, f := range d.files {
		err = errors.Join(err, f.Close())
	}
	return err
}

// Name implements Source.
func (d *Directory) Name() string { return d.dir }

// HasBooks reports whether the ledger has had a book by its last seal.
func (d *Directory) HasBooks(context.Context) bool { return d.state.Setting(accounts.Setting) != "" }

// Checkpoint implements Source. It returns the newest checkpoint that the segments cover.
func (d *Directory) Checkpoint(context.Context) (string, error) {
	if d.signing != nil {
		notes := []sign.Signed{d.signing.Newest, d.signing.Shown}
		if d.Witnessed {
			slices.Reverse(notes)
		}
		for _, c := range notes {
			if c.Note != "" && c.Size > 0 && c.Size <= d.state.TreeSize {
				return c.Note, nil
			}
		}
	}
	return "", ErrNoSigned
}

// Segments implements Copy.
func (d *Directory) Segments() []Segment { return d.segments }

// Open implements Copy.
func (d *Directory) Open(_ context.Context, s Segment) (segfile.Source, io.Closer, error) {
	f, err := d.fs.Open(s.File)
	if errors.Is(err, fs.ErrNotExist) {
		for _, g := range d.state.Segments {
			if g.FirstSeq == s.First && g.Object.Exists() {
				return nil, nil, fmt.Errorf("%s exists only in the object store, as %s: audit the archive instead", s.File, g.Object.Name)
			}
		}
		return nil, nil, corruptionf(s.File, "the file is missing")
	}
	if err != nil {
		return nil, nil, err
	}
	size, err := f.Size()
	if err == nil && size > 0 {
		var m vfs.Mapping
		if m, err = f.Map(size, false); err == nil {
			return segfile.NewMappedSource(s.File, m), m, f.Close()
		}
	}
	src, err := segfile.NewFileSource(s.File, f)
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return src, f, nil
}

// cachedTable returns the table that contains seq, keeping it open for later proofs.
func (d *Directory) cachedTable(ctx context.Context, seq uint64) (*sstable.Table, error) {
	g, ok := d.state.Segment(seq)
	if !ok {
		return nil, merkle.ErrRange
	}
	if t := d.tables[g.FirstSeq]; t != nil {
		return t, nil
	}
	src, file, err := d.Open(ctx, Segment{First: g.FirstSeq, Last: g.LastSeq,
		File: path.Join(d.dir, identity.SegmentDir, tlog.SegmentID(g.FirstSeq, g.LastSeq)+segmentSuffix)})
	if err != nil {
		return nil, err
	}
	d.files = append(d.files, file)
	t, err := sstable.Open(src, sstable.Options{ResidentBytes: -1})
	if err != nil {
		return t, err
	}
	d.tables[g.FirstSeq] = t
	return t, nil
}

// readTile builds a tile from the parts of the ledger tree that segments store: the leaves and the
// roots of leaf tiles.
func (d *Directory) readTile(ctx context.Context, tile merkle.Tile) ([]merkle.Hash, error) {
	first := tile.Index * merkle.TileWidth
	out := make([]merkle.Hash, tile.Width)
	if tile.Level == 0 {
		for i := range out {
			t, err := d.cachedTable(ctx, first+uint64(i))
			if err != nil {
				return nil, err
			}
			if err := t.Leaves(first+uint64(i), out[i:i+1]); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
	if d.upper == nil {
		var level8 []merkle.Hash
		for _, g := range d.segments {
			t, err := d.cachedTable(ctx, g.First)
			if err != nil {
				return nil, err
			}
			nodes, err := t.LedgerNodes()
			if err != nil {
				return nil, err
			}
			level8 = append(level8, nodes...)
		}
		d.upper = merkle.NewUpper(level8)
	}
	for i := range out {
		var err error
		if out[i], err = d.upper.Node(uint(tile.Level)*merkle.TileHeight, first+uint64(i)); err != nil {
			return nil, err
		}
	}
	return out, nil
}
