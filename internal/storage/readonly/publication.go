package readonly

import (
	"context"
	"fmt"
	"path"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// publication is an open publication.
type publication struct {
	*archive.Published
	ledger  *ledger.Ledger
	prover  *prove.Prover
	signing *sign.State // see Archive.Signing
	regions bool        // the ledger has regions, and therefore signed timestamps
}

// isSameAs reports whether e and other are the same publication, whatever their gates.
func (e *publication) isSameAs(other *publication) bool { return e.Published == other.Published }

// signedCheckpoint returns the checkpoint as stored, signed or not.
func (e *publication) signedCheckpoint() sign.Signed {
	return sign.Signed{Checkpoint: e.Checkpoint, Note: string(e.Note)}
}

// signingState computes the result of Archive.Signing.
func (e *publication) signingState() *sign.State {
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
	next.Origin, next.Newest, next.Shown = e.Checkpoint.Origin, e.signedCheckpoint(), e.signedCheckpoint()
	return &next
}

// The ledger reads its manifest from a private in-memory file system.
const (
	ledgerDir    = "/archive"
	manifestName = "MANIFEST"
)

// openPublication reads and opens a publication. It reuses the open segments of the previous
// publication, before, which may be nil.
func (a *Archive) openPublication(ctx context.Context, latest archive.Latest, before *publication) (*publication, error) {
	p, err := archive.ReadWithoutWindow(ctx, a.store, latest) // only writes need the window
	if err != nil {
		return nil, err
	}
	e := &publication{Published: p, regions: hasRegions(p)}
	if e.ledger, err = a.openLedger(p, before); err != nil {
		return nil, fmt.Errorf("open %s: %w", p.Name, err)
	}
	e.prover = prove.New(e.ledger)
	e.signing = e.signingState()
	if err = e.verifyRoot(); err == nil && before != nil {
		err = e.checkExtends(before)
	}
	if err != nil {
		e.ledger.Close()
		return nil, err
	}
	return e, nil
}

func (a *Archive) openLedger(p *archive.Published, before *publication) (*ledger.Ledger, error) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll(ledgerDir); err != nil {
		return nil, err
	}
	if err := vfs.WriteFileAtomic(fs, ledgerDir, manifestName, p.State.Encode()); err != nil {
		return nil, err
	}
	opts := ledger.Options{FS: fs, Dir: ledgerDir, ClusterID: p.State.ClusterID, Origin: p.Identity.Origin,
		BlockCacheBytes: a.opts.BlockCacheBytes, Cold: tier.NewCold(a.store, a.ranges), RemoteMeta: true,
		TotalResidentBytes: a.opts.TotalResidentBytes, Leaves: a.readTile, Manual: true, Logger: a.opts.Logger}
	if before != nil {
		opts.Earlier = before.ledger
	}
	l, err := ledger.Open(opts)
	if err != nil {
		return l, err
	}
	err = fs.Remove(path.Join(ledgerDir, manifestName)) // already decoded, and may be large
	return l, err
}

// verifyRoot checks the root computed from the segments against the published checkpoint.
func (e *publication) verifyRoot() error {
	size, root := e.ledger.Root()
	if size != e.Checkpoint.Size || root != e.Checkpoint.Root {
		return &vfs.CorruptError{File: e.Name, Reason: fmt.Sprintf(
			"the publication's segments hold %d entries with root %s, but its checkpoint has %d entries with root %s",
			size, root, e.Checkpoint.Size, e.Checkpoint.Root)}
	}
	return nil
}

// readTile reads tree leaves from the archive's tiles. That takes one request, whereas reading them
// from a segment may take one request per leaf, because each leaf may be in a different tile there.
func (a *Archive) readTile(first uint64, dst []merkle.Hash) error {
	tile := merkle.Tile{Index: first / merkle.TileWidth, Width: len(dst)}
	ctx, cancel := context.WithTimeout(a.ctx, a.opts.ReadTimeout)
	defer cancel()
	b := make([]byte, len(dst)*merkle.HashSize)
	err := archive.FollowTile(ctx, a.store, tile, func(name string) error { return objstore.ReadAt(ctx, a.store, name, b, 0) })
	if err != nil {
		return err
	}
	for i := range dst {
		dst[i] = merkle.Hash(b[i*merkle.HashSize:])
	}
	return nil
}
