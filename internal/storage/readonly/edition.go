package readonly

import (
	"context"
	"fmt"
	"path"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// edition is one publication, open.
type edition struct {
	*archive.Published
	ledger  *ledger.Ledger
	signing *sign.State // see Archive.Signing
	regions bool        // and so signed times
}

// published is the checkpoint as it stands in the store, signed or not.
func (e *edition) published() sign.Signed {
	return sign.Signed{Checkpoint: e.Checkpoint, Note: string(e.Note)}
}

// signatures returns what Archive.Signing does.
func (e *edition) signatures() *sign.State {
	state := e.ledger.Signing()
	if _, signatures, _ := tlog.ParseCheckpoint(string(e.Note)); signatures == "" {
		return state
	}
	next := sign.State{Cluster: e.State.ClusterID}
	if state != nil {
		next = *state
	}
	for _, note := range e.KeyChanges(nil) {
		if c, _, err := sign.ParseChange(note); err == nil && c.After >= next.Changes {
			if _, err := sign.Open(string(e.Note), c.Keys[0].Verifier); err == nil {
				next.Keys, next.Changes = c.Keys, c.After+1
			}
		}
	}
	next.Origin, next.Newest, next.Shown = e.Checkpoint.Origin, e.published(), e.published()
	return &next
}

// Where the ledger finds its manifest: in a file system of its own, in memory.
const (
	ledgerDir    = "/archive"
	manifestName = "MANIFEST"
)

// open reads a publication and opens it, with what an earlier edition has open; nil is none.
func (a *Archive) open(ctx context.Context, latest archive.Latest, before *edition) (*edition, error) {
	p, err := archive.ReadVersion(ctx, a.store, latest)
	if err != nil {
		return nil, err
	}
	state := *p.State
	state.Idempotency = nil // which is for those who write, and may be large
	p.State = &state
	e := &edition{Published: p, regions: hasRegions(p)}
	if e.ledger, err = a.openLedger(p, before); err != nil {
		return nil, fmt.Errorf("open %s: %w", p.Name, err)
	}
	e.signing = e.signatures()
	if err = e.verify(); err == nil && before != nil {
		err = e.continues(before)
	}
	if err != nil {
		e.ledger.Close()
		return nil, err
	}
	return e, nil
}

func (a *Archive) openLedger(p *archive.Published, before *edition) (*ledger.Ledger, error) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll(ledgerDir); err != nil {
		return nil, err
	}
	if err := vfs.WriteFileAtomic(fs, ledgerDir, manifestName, p.State.Encode()); err != nil {
		return nil, err
	}
	opts := ledger.Options{FS: fs, Dir: ledgerDir, ClusterID: p.State.ClusterID, Origin: p.Identity.Origin,
		BlockCacheBytes: a.opts.BlockCacheBytes, Cold: tier.NewCold(a.store, a.ranges), RemoteMeta: true,
		Leaves: a.readTile, Manual: true, Logger: a.opts.Logger}
	if before != nil {
		opts.Earlier = before.ledger
	}
	l, err := ledger.Open(opts)
	if err == nil {
		err = fs.Remove(path.Join(ledgerDir, manifestName)) // it is decoded, and may be large
	}
	return l, err
}

// verify compares what follows from the segments with what was published.
func (e *edition) verify() error {
	size, root := e.ledger.Root()
	if size != e.Checkpoint.Size || root != e.Checkpoint.Root {
		return &vfs.CorruptError{File: e.Name, Reason: fmt.Sprintf(
			"its segments hold %d entries with root %s, the checkpoint published with it says %d entries with root %s",
			size, root, e.Checkpoint.Size, e.Checkpoint.Root)}
	}
	return nil
}

// readTile reads leaves of the ledger tree from the archive's own tiles: one request, where they are spread over as
// many tiles of their segment as there are leaves.
func (a *Archive) readTile(first uint64, dst []merkle.Hash) error {
	tile := merkle.Tile{Index: first / merkle.TileWidth, Width: len(dst)}
	ctx, cancel := context.WithTimeout(a.ctx, a.opts.ReadTimeout)
	defer cancel()
	b := make([]byte, len(dst)*merkle.HashSize)
	if err := objstore.ReadAt(ctx, a.store, objstore.TileName(tile), b, 0); err != nil {
		return err
	}
	for i := range dst {
		dst[i] = merkle.Hash(b[i*merkle.HashSize:])
	}
	return nil
}
