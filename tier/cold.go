package tier

import (
	"context"
	"io"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// Cold adapts an object store for ledger.Options.Cold.
type Cold struct {
	store  objstore.Store
	ranges *objstore.Ranges
	// scrubber replaces corrupt digest lists. It is nil unless the Cold belongs to a node.
	scrubber *Scrubber
}

var (
	_ ledger.Cold      = (*Cold)(nil)
	_ ledger.TileStore = (*Cold)(nil)
)

// NewCold returns a Cold for store. The caller must close the store and ranges after the ledger.
func NewCold(store objstore.Store, ranges *objstore.Ranges) *Cold {
	return &Cold{store: store, ranges: ranges}
}

// Open implements ledger.Cold.
func (c *Cold) Open(o manifest.Object, meta io.ReaderAt) (segfile.Source, error) {
	src, err := c.ranges.Open(sealedObject(o), meta)
	if err != nil {
		return nil, err
	}
	return src, nil
}

// Fetch implements ledger.Cold with one request. It returns a *vfs.CorruptError if the object is
// missing or differs from its record, and an *objstore.UnavailableError for any other failure.
func (c *Cold) Fetch(ctx context.Context, o manifest.Object, off, n uint64) (io.ReadCloser, error) {
	sealed := sealedObject(o)
	r, err := objstore.GetSealed(ctx, c.store, &sealed, int64(off), int64(n))
	if err != nil && !vfs.IsCorrupt(err) {
		err = objstore.Unavailable(o.Name, err)
	}
	if err != nil {
		return nil, err
	}
	return &coldBody{r, o.Name}, nil
}

// IsBusy reports whether a further read of a range would have to wait for others.
func (c *Cold) IsBusy() bool { return c.ranges.IsBusy() }

// ReadTile implements ledger.TileStore. It shares the deadline, the retries and the circuit breaker of
// the other cold reads.
func (c *Cold) ReadTile(index uint64, dst []merkle.Hash) error {
	name := objstore.TileName(merkle.Tile{Index: index, Width: len(dst)})
	b := make([]byte, len(dst)*merkle.HashSize)
	src, err := c.ranges.Open(objstore.SealedObject{Name: name, Bytes: int64(len(b))}, nil)
	if err != nil {
		return err
	}
	// The range cache would keep a tile that a repair or a failover has replaced.
	if _, err := src.Uncached().ReadAt(b, 0); err != nil {
		return err
	}
	for i := range dst {
		dst[i] = merkle.Hash(b[i*merkle.HashSize:])
	}
	return nil
}

// coldBody is a response body. Read errors are store failures and imply nothing about the object.
type coldBody struct {
	*objstore.Reader
	object string
}

func (b *coldBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if err != nil && err != io.EOF { // io.EOF means that the body is complete
		err = objstore.Unavailable(b.object, err)
	}
	return n, err
}

// sealedObject converts a manifest.Object to an objstore.SealedObject.
func sealedObject(o manifest.Object) objstore.SealedObject {
	return objstore.SealedObject{Name: o.Name, Bytes: int64(o.Bytes), SHA256: o.SHA256, MetaOffset: int64(o.MetaOffset)}
}

// recordedObject is the inverse of sealedObject.
func recordedObject(o objstore.SealedObject) manifest.Object {
	return manifest.Object{Name: o.Name, Bytes: uint64(o.Bytes), SHA256: o.SHA256, MetaOffset: uint64(o.MetaOffset)}
}
