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

// ArchiveJSON describes what is published in a bucket; its manifest follows as a document of its own.
type ArchiveJSON struct {
	Kind           string `json:"kind"` // archive
	Store          string `json:"store"`
	LedgerID       string `json:"ledger_id"`
	Origin         string `json:"origin"`
	Version        uint64 `json:"version"`           // counts what was published
	Cluster        string `json:"cluster,omitempty"` // the owner, and the version with which it took the archive; none: nobody
	ClusterSince   uint64 `json:"cluster_since,omitempty"`
	Manifest       string `json:"manifest"`
	ManifestSHA256 string `json:"manifest_sha256"`
	CheckpointSize uint64 `json:"checkpoint_size"`
	CheckpointRoot string `json:"checkpoint_root"`
	Checkpoint     string `json:"checkpoint"` // as it stands in the store
}

// bucket is an archive for reading. Its segments are read by range.
type bucket struct {
	*archive.Published
	store  objstore.Store
	ranges *objstore.Ranges
}

// Archive shows what is published in a store, or the segments that are named, and returns how many damages it has met.
func Archive(ctx context.Context, store objstore.Store, names []string, o Options) (damages int, err error) {
	in := newInspection(o)
	ranges := objstore.NewRanges(store, objstore.RangesOptions{})
	stop := context.AfterFunc(ctx, func() { ranges.Close() }) // so that reads under way end
	err = in.published(ctx, &bucket{store: store, ranges: ranges}, names)
	stop()
	return in.damages, cmp.Or(ctx.Err(), errors.Join(err, ranges.Close()), in.out.Err)
}

func (in *inspection) published(ctx context.Context, b *bucket, names []string) (err error) {
	if b.Published, err = archive.Read(ctx, b.store); err != nil {
		return in.corrupt(err)
	}
	segments := make([]*manifest.Segment, len(names))
	for i, name := range names {
		if segments[i] = b.find(name); segments[i] == nil {
			return fmt.Errorf("%s: the archive %s names no such segment; inspect it without a name to see those it has",
				humanize.Key(name), b.store.Name())
		}
	}
	if len(names) == 0 {
		if err := in.archive(b); err != nil {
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
		if err := in.object(b, g); err != nil && !errors.Is(err, errLimit) {
			return err
		}
	}
	return nil
}

// find returns the segment that a name means: that of its object, with or without what stands before it, or its id.
func (b *bucket) find(name string) *manifest.Segment {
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

// archive shows what is published.
func (in *inspection) archive(b *bucket) error {
	doc := ArchiveJSON{Kind: "archive", Store: b.store.Name(), LedgerID: b.Identity.LedgerID, Origin: b.Identity.Origin,
		Version: b.Version, Cluster: b.Owner.Cluster, ClusterSince: b.Owner.Since, Manifest: b.Name, ManifestSHA256: b.SHA256.String(), CheckpointSize: b.Checkpoint.Size,
		CheckpointRoot: b.Checkpoint.Root.String(), Checkpoint: string(b.Note)}
	state, err := in.manifestDoc(b.store.Name()+"/"+b.Name, b.State)
	if err != nil {
		return err
	}
	if in.JSON {
		return errors.Join(in.print(doc), in.print(state))
	}
	in.row("archive", "%s, ledger %s", humanize.Key(doc.Store), humanize.Key(doc.LedgerID))
	in.row("origin", "%s", humanize.Key(doc.Origin))
	if doc.Cluster == "" {
		in.row("owner", "nobody")
	} else {
		in.row("owner", "cluster %s, since version %d", humanize.Key(doc.Cluster), doc.ClusterSince)
	}
	in.row("published", "version %d, manifest of SHA-256 %s", doc.Version, doc.ManifestSHA256)
	in.row("checkpoint", "%d entries, root %s", doc.CheckpointSize, doc.CheckpointRoot)
	in.out.Printf("\n")
	in.printManifest(state)
	in.out.Printf("\n")
	return in.objectTable(state.Segments)
}

func (in *inspection) objectTable(segments []*SegmentJSON) error {
	w := tabwriter.NewWriter(in.out.W, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SEQS\tENTRIES\tBYTES\tOBJECT\tROOT")
	for _, s := range segments {
		fmt.Fprintf(w, "%d to %d\t%d\t%d\t%s\t%s\n", s.FirstSeq, s.LastSeq, s.Entries, s.ObjectBytes, humanize.Key(s.Object), s.Root)
	}
	return errors.Join(in.out.Err, w.Flush())
}

// object shows a segment in the store, which must be the one that the manifest names.
func (in *inspection) object(b *bucket, g *manifest.Segment) error {
	src, err := b.ranges.Open(objstore.SealedObject{Name: g.Object.Name, Bytes: int64(g.Object.Bytes),
		SHA256: [sha256.Size]byte(g.Object.SHA256), MetaOffset: int64(g.Object.MetaOffset)}, nil)
	if err != nil {
		return err
	}
	t, err := sstable.Open(src, sstable.Options{Cache: sstable.NewBlockCache(segmentCache), ResidentBytes: -1,
		Expect: &sstable.Info{ID: tlog.SegmentID(g.FirstSeq, g.LastSeq), FirstSeq: g.FirstSeq, LastSeq: g.LastSeq,
			Entries: g.Entries, Bytes: g.Object.Bytes, Root: g.Root}})
	if err != nil {
		return in.noSegment(src.Name(), err)
	}
	doc := segmentDoc(src.Name(), t)
	doc.Tier, doc.Object = g.Tier.String(), g.Object.Name
	doc.ObjectBytes, doc.ObjectSHA256 = g.Object.Bytes, g.Object.SHA256.String()
	if in.JSON {
		err = in.print(doc)
	} else {
		in.printSegment(doc, t.Info())
		in.row("object", "%s, SHA-256 %s", humanize.Key(doc.Object), doc.ObjectSHA256)
		err = in.out.Err
	}
	if err != nil {
		return err
	}
	return in.listSegment(t)
}
