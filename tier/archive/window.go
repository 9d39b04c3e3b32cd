package archive

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// The idempotency window has several MiB, and changes only at its two ends. A backup therefore stores
// its middle as separate objects, which successive manifests share. A part ends after each write whose
// leaf hash starts with a zero byte, so the boundaries do not move as the window slides.

// WindowPrefix starts the names of the parts of idempotency windows.
const WindowPrefix = "windows/"

const (
	// splitMarker starts a split window. It is not a valid start of a whole one, so a version that
	// does not know the format rejects it instead of forgetting the writes.
	splitMarker = "\x00\x01"
	// maxWindowBytes is the size of a full window with the longest keys.
	maxWindowBytes = manifest.IdempotencyWindowSize * (256 + 2*merkle.HashSize + 3*8)
	windowRequests = 16
)

// A WindowPart identifies one object of a split window.
type WindowPart struct {
	SHA256 merkle.Hash
	Bytes  uint32
}

// Name returns the name of the part's object.
func (p WindowPart) Name() string { return WindowPrefix + p.SHA256.String() }

// IsWindowName reports whether name is that of a WindowPart.
func IsWindowName(name string) bool {
	text, ok := strings.CutPrefix(name, WindowPrefix)
	sum, err := hex.DecodeString(text)
	return ok && err == nil && len(sum) == sha256.Size
}

// A Window is the idempotency window of a published manifest. Its writes are those of head, of the
// parts and of tail, in that order.
type Window struct {
	Parts      []WindowPart
	head, tail []byte
}

// SplitWindow returns the form of an encoded window that references parts, and the content of each
// part. It returns a window that is too short for a part unchanged.
func SplitWindow(whole []byte) (split []byte, parts [][]byte, err error) {
	writes, err := manifest.DecodeKeyedList(whole)
	if err != nil {
		return nil, nil, err
	}
	from := 0
	for i, w := range writes {
		if w.Leaf[0] == 0 {
			parts, from = append(parts, manifest.EncodeKeyedWrites(writes[from:i+1])), i+1
		}
	}
	if len(parts) < 2 {
		return whole, nil, nil
	}
	head, parts := parts[0], parts[1:]
	split = append(binary.BigEndian.AppendUint32([]byte(splitMarker), uint32(len(head))), head...)
	split = binary.BigEndian.AppendUint32(split, uint32(len(parts)))
	for _, part := range parts {
		sum := sha256.Sum256(part)
		split = binary.BigEndian.AppendUint32(append(split, sum[:]...), uint32(len(part)))
	}
	return append(split, manifest.EncodeKeyedWrites(writes[from:])...), parts, nil
}

// ParseWindow parses the idempotency field of a published manifest, whether it is split or whole.
func ParseWindow(field []byte) (w Window, err error) {
	if len(field) < len(splitMarker) || string(field[:len(splitMarker)]) != splitMarker {
		return Window{head: field}, nil
	}
	d := wire.NewDecoder(field[len(splitMarker):])
	w.head = d.Take(uint64(d.BE32()))
	total := uint64(len(field))
	for n := d.BE32(); n > 0 && !d.Failed(); n-- {
		var p WindowPart
		d.Copy(p.SHA256[:])
		p.Bytes = d.BE32()
		w.Parts, total = append(w.Parts, p), total+uint64(p.Bytes)
	}
	w.tail = d.Take(uint64(d.Left()))
	if d.Failed() || total > 2*maxWindowBytes {
		return Window{}, errors.New("the split idempotency window is malformed")
	}
	return w, nil
}

// Read returns the whole window. It returns the errors of WindowPart.Read.
func (w Window) Read(ctx context.Context, s objstore.Store) ([]byte, error) {
	if len(w.Parts) == 0 && len(w.tail) == 0 {
		return w.head, nil
	}
	contents := make([][]byte, len(w.Parts))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(windowRequests)
	for i, p := range w.Parts {
		group.Go(func() (err error) {
			contents[i], err = p.Read(ctx, s)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(w.head, slices.Concat(contents...), w.tail), nil
}

// Read returns the part's content. It returns a *vfs.CorruptError if the object is missing or corrupt.
// It retries temporary failures, since a window has hundreds of parts.
func (p WindowPart) Read(ctx context.Context, s objstore.Store) (content []byte, err error) {
	err = new(objstore.Retry).Do(ctx, func(ctx context.Context) (err error) {
		content, _, err = objstore.ReadAll(ctx, s, p.Name(), int64(p.Bytes))
		return err
	})
	switch {
	case errors.Is(err, objstore.ErrNotFound), isCorruption(err), err == nil && sha256.Sum256(content) != p.SHA256:
		return nil, corruptError(s, p.Name(), "this part of the idempotency window is missing or corrupt; "+
			"run scribe backup --recheck, or restore the object from a copy")
	case err != nil:
		return nil, storeError(s, "read "+p.Name(), err)
	}
	return content, nil
}
