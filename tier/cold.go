package tier

import (
	"context"
	"io"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// Cold is the object store as a ledger reads it (ledger.Options.Cold).
type Cold struct {
	store  objstore.Store
	ranges *objstore.Ranges
}

var _ ledger.Cold = (*Cold)(nil)

// NewCold returns a ledger's view of a store. The caller closes the store and the Ranges after the ledger.
func NewCold(store objstore.Store, ranges *objstore.Ranges) *Cold { return &Cold{store, ranges} }

// Open implements ledger.Cold.
func (c *Cold) Open(o manifest.Object, meta io.ReaderAt) (segfile.Source, error) {
	src, err := c.ranges.Open(sealedObject(o), meta)
	if err != nil {
		return nil, err
	}
	return src, nil
}

// Fetch implements ledger.Cold, by one request. An object that is missing, or is not the recorded one, is a
// *vfs.CorruptError; any other failure is a *objstore.UnavailableError.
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

// coldBody is the body of an answer. An error in it is the store's, and says nothing about the object.
type coldBody struct {
	*objstore.Reader
	object string
}

func (b *coldBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if err != nil && err != io.EOF { // io.EOF is the end of the whole body
		err = objstore.Unavailable(b.object, err)
	}
	return n, err
}

// sealedObject converts a recorded object for package objstore.
func sealedObject(o manifest.Object) objstore.SealedObject {
	return objstore.SealedObject{Name: o.Name, Bytes: int64(o.Bytes), SHA256: o.SHA256, MetaOffset: int64(o.MetaOffset)}
}

// recordedObject converts an object of package objstore into a recorded one.
func recordedObject(o objstore.SealedObject) manifest.Object {
	return manifest.Object{Name: o.Name, Bytes: uint64(o.Bytes), SHA256: o.SHA256, MetaOffset: uint64(o.MetaOffset)}
}
