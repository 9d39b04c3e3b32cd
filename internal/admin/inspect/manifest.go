package inspect

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"text/tabwriter"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// ManifestJSON describes a manifest.
type ManifestJSON struct {
	Kind         string            `json:"kind"` // manifest
	File         string            `json:"file"`
	Version      uint64            `json:"version"`
	ClusterID    string            `json:"cluster_id"`
	AppliedIndex uint64            `json:"applied_index"`
	AppliedTerm  uint64            `json:"applied_term"`
	LastTime     string            `json:"last_time"`
	TreeSize     uint64            `json:"tree_size"`
	Root         string            `json:"root"`
	Recorded     []recordedJSON    `json:"recorded"`
	Merges       []string          `json:"merges"` // IDs of the outputs of pending compactions
	Members      []memberJSON      `json:"members"`
	Idempotency  int               `json:"idempotency_keys"`
	Access       *accessJSON       `json:"access,omitempty"` // absent for an unprotected ledger
	Segments     []*SegmentJSON    `json:"segments"`
	Settings     map[string]string `json:"settings"`
}

type recordedJSON struct {
	ID     string `json:"id"`
	Root   string `json:"merkle_root"`
	Object string `json:"object,omitempty"`
}

type memberJSON struct {
	NodeID   uint64 `json:"node_id"`
	Role     string `json:"role"`
	RaftAddr string `json:"raft_addr"`
	HTTPAddr string `json:"http_addr"`
}

func (in *inspection) showManifest(name string) error {
	state, err := in.readManifest(name)
	if state == nil || err != nil {
		return err
	}
	doc, err := in.manifestDoc(name, state)
	if err != nil {
		return err
	}
	if in.JSON {
		return in.printJSON(doc)
	}
	in.printManifest(doc)
	for _, g := range doc.Segments {
		if g.Object != "" {
			in.printRow("object", "%s, %d bytes, SHA-256 %s", humanize.Key(g.Object), g.ObjectBytes, g.ObjectSHA256)
		}
	}
	in.out.Printf("\n")
	return in.printSegmentTable(doc.Segments)
}

// readManifest reads a manifest. If it is corrupt, readManifest reports that and returns nil.
func (in *inspection) readManifest(name string) (*manifest.State, error) {
	b, err := vfs.ReadFile(in.FS, name, ledger.MaxSnapshotBytes)
	if err != nil {
		return nil, err
	}
	state, err := manifest.Decode(b)
	if at, ok := errors.AsType[*manifest.DecodeError](err); ok {
		return nil, in.reportCorruption(name, at.Offset, "which segments the ledger has", at.Reason)
	}
	return state, err
}

func (in *inspection) manifestDoc(name string, s *manifest.State) (*ManifestJSON, error) {
	doc := &ManifestJSON{Kind: "manifest", File: name, Version: s.Version, ClusterID: s.ClusterID, AppliedIndex: s.AppliedIndex,
		AppliedTerm: s.AppliedTerm, LastTime: timeOf(s.LastTime), TreeSize: s.TreeSize, Recorded: []recordedJSON{},
		Merges: []string{}, Members: []memberJSON{}, Segments: []*SegmentJSON{}, Settings: map[string]string{}}
	for _, r := range s.Recorded {
		doc.Recorded = append(doc.Recorded, recordedJSON{tlog.SegmentID(r.FirstSeq, r.LastSeq), r.Root.String(), r.Object.Name})
	}
	for _, r := range s.Merges {
		doc.Merges = append(doc.Merges, tlog.SegmentID(r.FirstSeq, r.LastSeq))
	}
	for _, g := range s.Segments {
		seg := &SegmentJSON{ID: tlog.SegmentID(g.FirstSeq, g.LastSeq), FirstSeq: g.FirstSeq, LastSeq: g.LastSeq,
			Entries: g.Entries, Bytes: g.Bytes, Root: g.Root.String(), FirstTime: timeOf(g.FirstTime),
			LastTime: timeOf(g.LastTime), Tier: g.Tier.String(), Object: g.Object.Name}
		if g.Object.Exists() {
			seg.ObjectBytes, seg.ObjectSHA256 = g.Object.Bytes, g.Object.SHA256.String()
		}
		seg.setKeys(g.MinKey, g.MaxKey)
		doc.Segments = append(doc.Segments, seg)
	}
	for _, v := range s.Settings {
		doc.Settings[v.Name] = v.Value
	}
	if s.TreeSize > 0 {
		f, err := tlog.UnmarshalFrontier(s.Frontier)
		if err != nil {
			return doc, in.reportCorruption(name, 0, "the ledger tree's frontier", err.Error())
		}
		doc.Root = f.Root().String()
	}
	if len(s.Members) > 0 {
		m, err := raft.ParseMembership(s.Members)
		if err != nil {
			return doc, in.reportCorruption(name, 0, "the members", err.Error())
		}
		for _, mb := range m.Members {
			doc.Members = append(doc.Members, memberJSON{mb.ID, mb.Role.String(), mb.RaftAddr, mb.HTTPAddr})
		}
	}
	n, err := countIdempotencyKeys(s)
	if err != nil {
		return doc, in.reportCorruption(name, 0, "the idempotency window", err.Error())
	}
	doc.Idempotency = n
	keys, err := access.Decode(s.Access)
	if err != nil {
		return doc, in.reportCorruption(name, 0, "the access keys", err.Error())
	}
	doc.Access = accessOf(keys)
	return doc, nil
}

// countIdempotencyKeys returns 0 for a published manifest whose window is stored in other objects.
func countIdempotencyKeys(s *manifest.State) (int, error) {
	window, err := archive.ParseWindow(s.Idempotency)
	if err != nil || len(window.Parts) > 0 {
		return 0, err
	}
	return manifest.CountKeyedWrites(s.Idempotency)
}

func (in *inspection) printManifest(d *ManifestJSON) {
	in.printRow("manifest", "%s, version %d", humanize.Key(d.File), d.Version)
	in.printRow("cluster", "%s", humanize.Key(d.ClusterID))
	in.printRow("as of", "raft index %d, term %d, %s", d.AppliedIndex, d.AppliedTerm, d.LastTime)
	in.printRow("ledger", "%d entries in %s, root %s", d.TreeSize, humanize.Count(len(d.Segments), "segment", "segments"), humanize.OrDash(d.Root))
	in.printRow("recorded", "%s", humanize.Count(len(d.Recorded), "segment", "segments"))
	for _, id := range d.Merges {
		in.printRow("to be merged", "%s", id)
	}
	for _, m := range d.Members {
		in.printRow("member", "%d %s, raft %s, HTTP %s", m.NodeID, m.Role, humanize.Address(m.RaftAddr), humanize.Address(m.HTTPAddr))
	}
	in.printRow("idempotency", "%s", humanize.Count(d.Idempotency, "key", "keys"))
	in.printAccess(d.Access)
	for _, name := range slices.Sorted(maps.Keys(d.Settings)) {
		in.printRow("setting", "%s = %s", humanize.Key(name), humanize.Key(d.Settings[name]))
	}
}

func (in *inspection) printSegmentTable(segments []*SegmentJSON) error {
	w := tabwriter.NewWriter(in.out.W, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SEGMENT\tENTRIES\tBYTES\tTIER\tROOT")
	for _, s := range segments {
		fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\n", s.ID, s.Entries, s.Bytes, s.Tier, s.Root)
	}
	return w.Flush()
}
