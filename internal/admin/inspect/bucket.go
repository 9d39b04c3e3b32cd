package inspect

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// ArchiveJSON describes a bucket's latest publication. Its manifest follows as a separate document.
type ArchiveJSON struct {
	Kind     string `json:"kind"` // archive
	Store    string `json:"store"`
	LedgerID string `json:"ledger_id"`
	Origin   string `json:"origin"`
	Version  uint64 `json:"version"` // number of publications
	// the owning cluster, if any, and the version at which it took ownership
	Cluster        string `json:"cluster,omitempty"`
	ClusterSince   uint64 `json:"cluster_since,omitempty"`
	Manifest       string `json:"manifest"`
	ManifestSHA256 string `json:"manifest_sha256"`
	CheckpointSize uint64 `json:"checkpoint_size"`
	CheckpointRoot string `json:"checkpoint_root"`
	Checkpoint     string `json:"checkpoint"` // verbatim from the store
}

// bucket is an archive opened for reading. Its segments are read by range.
type bucket struct {
	*archive.Published
	store  *archive.LiveStore
	ranges *objstore.Ranges
}

// Archive prints a store's latest publication, or the named segments, and returns the number of
// corruptions found.
func Archive(ctx context.Context, store objstore.Store, names []string, o Options) (damages int, err error) {
	in := newInspection(o)
	live := archive.NewLiveStore(store)
	ranges := objstore.NewRanges(live, objstore.RangesOptions{})
	stop := context.AfterFunc(ctx, func() { ranges.Close() }) // cancels reads in flight
	err = in.showPublished(ctx, &bucket{store: live, ranges: ranges}, names)
	stop()
	return in.corruptions, cmp.Or(ctx.Err(), errors.Join(err, ranges.Close()), in.out.Err)
}

func (in *inspection) showPublished(ctx context.Context, b *bucket, names []string) (err error) {
	if b.Published, err = archive.Read(ctx, b.store.Store); err != nil {
		return in.reportIfCorrupt(err)
	}
	b.store.SetPublication(b.Published)
	segments := make([]*manifest.Segment, len(names))
	for i, name := range names {
		segments[i] = b.findSegment(name)
		if segments[i] == nil {
			return fmt.Errorf("%s: no such segment in the archive %s; inspect the archive without a name to list its segments",
				humanize.Key(name), b.store.Name())
		}
	}
	if len(names) == 0 {
		if err := in.showArchive(b); err != nil {
			return err
		}
		if !in.Entries && !in.Blocks {
			return nil
		}
		for i := range b.State.Segments {
			segments = append(segments, &b.State.Segments[i])
		}
	}
	for i, g := range segments {
		if !in.JSON && (i > 0 || len(names) == 0) {
			in.out.Printf("\n")
		}
		in.listed = 0
		if err := in.showObject(b, g); err != nil && !errors.Is(err, errLimit) {
			return err
		}
	}
	return nil
}

// findSegment returns the segment with the given ID or object name, with or without its prefix.
func (b *bucket) findSegment(name string) *manifest.Segment {
	name = strings.TrimPrefix(name, b.store.Name()+"/")
	for i := range b.State.Segments {
		g := &b.State.Segments[i]
		switch name {
		case g.Object.Name, strings.TrimPrefix(g.Object.Name, objstore.SegmentPrefix), tlog.SegmentID(g.FirstSeq, g.LastSeq):
			return g
		}
	}
	return nil
}

// showArchive prints the archive's identity, owner and checkpoint, and its published manifest.
func (in *inspection) showArchive(b *bucket) error {
	doc := ArchiveJSON{Kind: "archive", Store: b.store.Name(), LedgerID: b.Identity.LedgerID, Origin: b.Identity.Origin,
		Version: b.Version, Cluster: b.Owner.Cluster, ClusterSince: b.Owner.Since, Manifest: b.Name, ManifestSHA256: b.SHA256.String(), CheckpointSize: b.Checkpoint.Size,
		CheckpointRoot: b.Checkpoint.Root.String(), Checkpoint: string(b.Note)}
	state, err := in.manifestDoc(b.store.Name()+"/"+b.Name, b.State)
	if err != nil {
		return err
	}
	if in.JSON {
		return errors.Join(in.printJSON(doc), in.printJSON(state))
	}
	in.printRow("archive", "%s, ledger %s", humanize.Key(doc.Store), humanize.Key(doc.LedgerID))
	in.printRow("origin", "%s", humanize.Key(doc.Origin))
	if doc.Cluster == "" {
		in.printRow("owner", "nobody")
	} else {
		in.printRow("owner", "cluster %s, since version %d", humanize.Key(doc.Cluster), doc.ClusterSince)
	}
	in.printRow("published", "version %d, manifest of SHA-256 %s", doc.Version, doc.ManifestSHA256)
	in.printRow("checkpoint", "%d entries, root %s", doc.CheckpointSize, doc.CheckpointRoot)
	in.out.Printf("\n")
	in.printManifest(state)
	in.out.Printf("\n")
	return in.printObjectTable(state.Segments)
}

func (in *inspection) printObjectTable(segments []*SegmentJSON) error {
	w := tabwriter.NewWriter(in.out.W, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SEQS\tENTRIES\tBYTES\tOBJECT\tROOT")
	for _, s := range segments {
		fmt.Fprintf(w, "%d to %d\t%d\t%d\t%s\t%s\n", s.FirstSeq, s.LastSeq, s.Entries, s.ObjectBytes, humanize.Key(s.Object), s.Root)
	}
	return errors.Join(in.out.Err, w.Flush())
}

// showObject prints a segment in the store, which must match the manifest.
func (in *inspection) showObject(b *bucket, g *manifest.Segment) error {
	src, err := b.ranges.Open(objstore.SealedObject{Name: g.Object.Name, Bytes: int64(g.Object.Bytes),
		SHA256: [sha256.Size]byte(g.Object.SHA256), MetaOffset: int64(g.Object.MetaOffset)}, nil)
	if err != nil {
		return err
	}
	t, err := sstable.Open(src, sstable.Options{Cache: sstable.NewBlockCache(segmentCache), ResidentBytes: -1,
		Expect: &sstable.Info{ID: tlog.SegmentID(g.FirstSeq, g.LastSeq), FirstSeq: g.FirstSeq, LastSeq: g.LastSeq,
			Entries: g.Entries, Bytes: g.Object.Bytes, Root: g.Root}})
	if err != nil {
		return in.reportOpenError(src.Name(), err)
	}
	doc := segmentDoc(src.Name(), t)
	doc.Tier, doc.Object = g.Tier.String(), g.Object.Name
	doc.ObjectBytes, doc.ObjectSHA256 = g.Object.Bytes, g.Object.SHA256.String()
	if in.JSON {
		err = in.printJSON(doc)
	} else {
		in.printSegment(doc, t.Info())
		in.printRow("object", "%s, SHA-256 %s", humanize.Key(doc.Object), doc.ObjectSHA256)
		err = in.out.Err
	}
	if err != nil {
		return err
	}
	return in.listSegment(t)
}
