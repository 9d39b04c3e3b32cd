package audit

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// ErrTooLarge indicates that a ledger exceeds the limits of Export.
var ErrTooLarge = fmt.Errorf("the ledger is too large to be copied entry by entry: more than %d entries, or %d MiB", maxExported,
	maxExportedBytes>>20)

const (
	maxExported      = 200_000
	maxExportedBytes = 256 << 20
)

// Export copies a small ledger from a server into a directory that OpenDirectory can read: a signed
// checkpoint, its entries as one segment, and the keys. It verifies nothing, and is meant for
// demonstrations.
func Export(ctx context.Context, from Feed, keys []string, fsys vfs.FS, dir string) error {
	note, err := from.Checkpoint(ctx)
	if err != nil {
		return err
	}
	c, _, err := tlog.ParseCheckpoint(note)
	if err != nil {
		return err
	}
	if c.Size == 0 {
		return ErrNothingToForge
	}
	if c.Size > maxExported {
		return ErrTooLarge
	}
	var (
		entries []sstable.Entry
		leaves  []merkle.Hash
		size    int
	)
	for e, err := range from.Entries(ctx, 0, c.Size) {
		if err != nil {
			return err
		}
		own := *e
		own.ValueSize = uint64(len(e.Value))
		own.Sum()
		own.Leaf = own.LeafHash()
		entries, leaves = append(entries, own), append(leaves, own.Leaf)
		size += len(e.Key) + len(e.Value)
		if size > maxExportedBytes {
			return ErrTooLarge
		}
	}
	if uint64(len(entries)) != c.Size {
		return fmt.Errorf("%s has a checkpoint of %d entries, but returned %d", from.Name(), c.Size, len(entries))
	}
	var frontier tlog.Frontier
	nodes := frontier.AppendLeaves(leaves)
	slices.SortFunc(entries, func(a, b sstable.Entry) int { return compareEntries(&a, &b) })
	info, file, err := buildSegment(entries, nodes)
	if err != nil {
		return err
	}
	signing := &sign.State{Cluster: "copy", Origin: c.Origin, Changes: 1, Newest: sign.Signed{Checkpoint: c, Note: note}}
	for _, k := range keys {
		signing.Keys = append(signing.Keys, sign.Public{Verifier: k})
	}
	state := &manifest.State{ClusterID: "copy", TreeSize: c.Size, SealPoint: manifest.SealPoint{LastTime: info.LastTime, Frontier: frontier.Marshal()},
		Segments: []manifest.Segment{{FirstSeq: info.FirstSeq, LastSeq: info.LastSeq, Entries: info.Entries, Bytes: info.Bytes, Root: info.Root,
			MinKey: info.MinKey, MaxKey: info.MaxKey, FirstTime: info.FirstTime, LastTime: info.LastTime}}}
	if state, err = state.WithSetting(signingSetting, signing.Encode()); err != nil {
		return err
	}
	segments := path.Join(dir, identity.SegmentDir)
	if err := fsys.MkdirAll(segments); err != nil {
		return err
	}
	if err := vfs.WriteFileAtomic(fsys, segments, info.ID+segmentSuffix, file); err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, identity.ManifestName, state.Encode())
}

func buildSegment(sorted []sstable.Entry, nodes []merkle.Hash) (info sstable.Info, file []byte, err error) {
	var out bytes.Buffer
	w, err := sstable.NewWriter(&out, 0, uint64(len(sorted))-1, sstable.WriterOptions{Compression: segfile.NoCompression}) // so Forge can change any value
	if err != nil {
		return info, nil, err
	}
	for i := range sorted {
		if err := w.Add(&sorted[i]); err != nil {
			return info, nil, err
		}
	}
	w.SetLedgerNodes(nodes)
	info, err = w.Finish()
	return info, out.Bytes(), err
}
