package ledger

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
)

// SegmentInfo describes a sealed segment for display.
type SegmentInfo struct {
	ID                string
	FirstSeq, LastSeq uint64
	Entries           uint64
	Bytes             uint64 // size of the segment file
	Root              merkle.Hash
	MinKey, MaxKey    []byte // key bounds of its puts and deletes; nil if it has none
	Tier              string // "local", "cold" or "both"
	Object            string // object name in the cold tier; empty when local
}

// ManifestInfo describes the manifest for display.
type ManifestInfo struct {
	Version      uint64
	AppliedIndex uint64 // Raft index of the last recorded seal point
	TreeSize     uint64 // entries in recorded segments
	Segments     []SegmentInfo
	Settings     map[string]string
}

// Manifest returns a description of the current manifest.
func (l *Ledger) Manifest() ManifestInfo {
	v := l.peekView()
	out := ManifestInfo{Version: v.state.Version, AppliedIndex: v.state.AppliedIndex, TreeSize: v.state.TreeSize,
		Settings: make(map[string]string, len(v.state.Settings))}
	hidden := []string{signingSetting, index.Setting, index.SupplementSetting, erasure.Setting, erasure.RetentionSetting, checklist.Setting,
		accounts.Setting}
	for _, s := range v.state.Settings {
		if !slices.Contains(hidden, s.Name) {
			out.Settings[s.Name] = s.Value
		}
	}
	if signing := l.signing.Load(); signing != nil {
		out.Settings["origin"] = signing.Origin
		out.Settings["verifier_key"] = strings.Join(signing.Verifiers(l.opts.TimeOfDay().UnixMicro()), "\n")
	}
	p := l.partition.Load()
	for _, s := range v.state.Segments {
		info := infoOf(s)
		// The log may have recorded an object that the manifest on disk does not list yet.
		if r, ok := p.findExact(manifest.Range{FirstSeq: s.FirstSeq, LastSeq: s.LastSeq}); ok && r.Root == s.Root &&
			r.Object.Exists() && !s.Object.Exists() {
			s.Tier, s.Object = manifest.Both, r.Object
		}
		out.Segments = append(out.Segments, SegmentInfo{ID: info.ID, FirstSeq: s.FirstSeq, LastSeq: s.LastSeq,
			Entries: s.Entries, Bytes: s.Bytes, Root: s.Root, MinKey: s.MinKey, MaxKey: s.MaxKey, Tier: s.Tier.String(),
			Object: s.Object.Name})
	}
	return out
}

// A Placed is a segment of the manifest and its location on this node.
type Placed struct {
	// Segment is this member's manifest entry. Bytes is the size of the local file, or of the
	// object if the segment is cold. Object is set once the log has recorded one, even if the
	// manifest on disk does not list it yet.
	manifest.Segment
	Cold bool
	// Reads counts the successful lookups and the scans in the segment since its table was opened.
	// It is 0 without Options.Cold.
	Reads uint64
	// DataBytes is the size of the segment without its metadata tail, which is what an eviction frees.
	DataBytes uint64
	// IsHeld indicates that a running compaction or a backup holds the file, so that an eviction
	// would free nothing yet.
	IsHeld bool
}

// Placements returns the segments of the manifest in seq order. It returns nil while there is no
// state and after Close.
func (l *Ledger) Placements() []Placed {
	p := l.partition.Load()
	v, err := l.acquire()
	if err != nil {
		return nil
	}
	defer v.release()
	out := make([]Placed, len(v.tables))
	for i, t := range v.tables {
		g := v.state.Segments[i]
		if r, ok := p.findExact(manifest.Range{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq}); ok && r.Root == g.Root &&
			!g.Object.Exists() {
			g.Object = r.Object
		}
		out[i] = Placed{Segment: g, Cold: t.isCold(), Reads: t.reads.Load(), DataBytes: t.MetaOffset(),
			IsHeld: l.compactor.isReading(t) || l.holds.isKeeping(t)}
	}
	return out
}

// HasPrefix reports whether a segment has a put or delete of a key with any of the prefixes. It
// reads about one block per prefix and does not increment the read count. It returns ErrNoSegment
// if no segment has exactly the range r.
func (l *Ledger) HasPrefix(r manifest.Range, prefixes [][]byte) (bool, error) {
	v, err := l.acquire()
	if err != nil {
		return false, err
	}
	defer v.release()
	t := v.tableOf(r.FirstSeq)
	if t == nil || t.first != r.FirstSeq || t.last != r.LastSeq {
		return false, ErrNoSegment
	}
	for _, prefix := range prefixes {
		if found, err := t.HasPrefix(prefix); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// Recorded returns the recorded segments in seq order, as of the last applied command. The caller
// must not modify them.
func (l *Ledger) Recorded() []manifest.Recorded { return l.partition.Load().recorded }

// SegmentContaining returns the recorded segment that contains all of r, or false if there is none.
func (l *Ledger) SegmentContaining(r manifest.Range) (manifest.Recorded, bool) {
	p := l.partition.Load()
	if r.FirstSeq > r.LastSeq || r.LastSeq >= p.size() {
		return manifest.Recorded{}, false
	}
	h := p.recorded[p.indexOf(r.LastSeq)]
	return h, h.FirstSeq <= r.FirstSeq
}

// LacksObject reports whether g is recorded exactly as given and has no object.
func (l *Ledger) LacksObject(g *manifest.Segment) bool {
	r, ok := l.partition.Load().findExact(manifest.Range{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq})
	return ok && r.Root == g.Root && !r.Object.Exists()
}
