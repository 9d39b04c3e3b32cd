package api

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"sort"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestProofs independently verifies the proof of every version, before and after it is sealed.
func TestProofs(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	s.Put("bin%01", "\x00\xff", "Content-Type", "application/x-test")
	for i := range 60 {
		s.Put(fmt.Sprintf("k%d", i%7), fmt.Sprintf("value %d", i))
		switch i {
		case 20, 45:
			s.Seal()
		}
	}
	s.Del("k3")
	check := func(sealed uint64) {
		t.Helper()
		entries := s.Replay()
		newest := make(map[string]*e2e.Entry)
		for i := range entries {
			e := &entries[i]
			if e.Op == "segment" {
				continue
			}
			newest[e.DecodedKey(t)] = e
			var p e2e.Proof
			sendTarget(s, "GET", fmt.Sprintf("/verify/%s?seq=%d", strings.ReplaceAll(e.DecodedKey(t), "\x01", "%01"), e.Seq), "").WantStatus(200).Decode(&p)
			p.Check(t, e)
			if (p.Segment != nil) != (e.Seq < sealed) {
				t.Fatalf("entry %d, with all below %d sealed: segment proof %+v", e.Seq, sealed, p.Segment)
			}
		}
		for key, e := range newest { // tombstones have proofs too
			var p e2e.Proof
			sendTarget(s, "GET", "/verify/"+strings.ReplaceAll(key, "\x01", "%01"), "").WantStatus(200).Decode(&p)
			p.Check(t, e)
		}
	}
	through := s.Segments()
	check(through[len(through)-1].LastSeq + 1)
	done := s.Seal()
	check(*done.SealedThrough + 1)
	checkSegments(t, s)
	s.Get("/verify/k0?seq=0").WantProblem(404, "version_not_found")
	s.Get("/verify/k0?seq=9999").WantProblem(404, "version_not_found")
	s.Get("/verify/k0?seq=x").WantProblem(400, "bad_request")
	r := s.Put("late", "x")
	var p e2e.Proof
	s.Get("/verify/late").WantStatus(200).Decode(&p)
	if p.Ledger.TreeSize <= r.Seq {
		t.Fatalf("the proof of entry %d uses a checkpoint of %d entries", r.Seq, p.Ledger.TreeSize)
	}
}

// checkSegments recomputes the root of every segment and the entry that records it.
func checkSegments(t *testing.T, s *e2e.Process) {
	t.Helper()
	type manifest struct {
		Version      uint64            `json:"version"`
		AppliedIndex uint64            `json:"applied_index"`
		TreeSize     uint64            `json:"tree_size"`
		Segments     []e2e.Segment     `json:"segments"`
		Members      []e2e.Member      `json:"members"`
		Settings     map[string]string `json:"settings"`
	}
	var m manifest
	var entries []e2e.Entry
	var segments []e2e.Segment
	e2e.Eventually(t, func() string { // compactions may run concurrently
		var before manifest
		s.Get("/v1/manifest").WantStatus(200).Decode(&before)
		entries, segments = s.Replay(), s.Segments()
		m = manifest{}
		if s.Get("/v1/manifest").WantStatus(200).Decode(&m); m.Version != before.Version {
			return fmt.Sprintf("the manifest of version %d became %d", before.Version, m.Version)
		}
		return ""
	})
	recorded := make(map[string]*e2e.Entry)
	for i := range entries {
		if entries[i].Op == "segment" {
			recorded[entries[i].DecodedKey(t)] = &entries[i]
		}
	}
	next := uint64(0)
	for _, g := range segments {
		if g.FirstSeq != next || g.ID != fmt.Sprintf("%016x-%016x", g.FirstSeq, g.LastSeq) ||
			g.Entries != g.LastSeq-g.FirstSeq+1 || g.Bytes == 0 || g.Tier != "local" {
			t.Fatalf("segment %+v, want first seq %d", g, next)
		}
		next = g.LastSeq + 1
		part := entries[g.FirstSeq : g.LastSeq+1]
		order := make([]*e2e.Entry, len(part))
		for i := range part {
			order[i] = &part[i]
		}
		sort.SliceStable(order, func(i, j int) bool {
			a, b := order[i], order[j]
			if aSegment, bSegment := a.Op == "segment", b.Op == "segment"; aSegment || bSegment {
				return aSegment && (!bSegment || a.Seq < b.Seq)
			}
			if a.DecodedKey(t) != b.DecodedKey(t) {
				return a.DecodedKey(t) < b.DecodedKey(t)
			}
			return a.Seq > b.Seq
		})
		leaves := make([]e2e.Hash, len(order))
		minKey, maxKey := "", ""
		for i, e := range order {
			leaves[i] = e2e.LeafHash(e.Record(t))
			if e.Op != "segment" {
				if minKey == "" {
					minKey = e.DecodedKey(t)
				}
				maxKey = e.DecodedKey(t)
			}
		}
		root := e2e.TreeRoot(leaves)
		if e2e.Unhex(t, g.MerkleRoot) != root || g.MinKey+string(g.MinKeyB64) != minKey || g.MaxKey+string(g.MaxKeyB64) != maxKey {
			t.Fatalf("segment %+v: its entries give root %x, keys %q to %q", g, root, minKey, maxKey)
		}
		e := recorded[g.ID]
		if e == nil {
			t.Fatalf("segment %s is recorded by no entry", g.ID)
		}
		want := binary.BigEndian.AppendUint64(nil, g.FirstSeq)
		want = binary.BigEndian.AppendUint64(want, g.LastSeq)
		want = append(binary.BigEndian.AppendUint64(want, g.Entries), root[:]...)
		if e.DecodedValue(t) != string(want) || e.ContentType != "" {
			t.Fatalf("entry %d records segment %s as %x, want %x", e.Seq, g.ID, e.DecodedValue(t), want)
		}
	}
	if len(m.Segments) != len(segments) || m.TreeSize != next || len(m.Members) != 1 || m.Settings == nil || m.Version == 0 {
		t.Fatalf("manifest %+v, with %d segments up to %d", m, len(segments), next)
	}
}

// TestConsistency verifies the proofs between all pairs of sizes of a small ledger.
func TestConsistency(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	for i := range 24 {
		s.Put(fmt.Sprintf("k%d", i), "v")
		if i == 12 {
			s.Seal()
		}
	}
	entries := s.Replay()
	leaves := make([]e2e.Hash, len(entries))
	for i := range entries {
		leaves[i] = e2e.LeafHash(entries[i].Record(t))
	}
	for to := range len(leaves) + 1 {
		for from := range to + 1 {
			var p struct {
				From     uint64   `json:"from"`
				To       uint64   `json:"to"`
				FromRoot string   `json:"from_root"`
				ToRoot   string   `json:"to_root"`
				Proof    []string `json:"proof"`
			}
			s.Get(fmt.Sprintf("/v1/proof/consistency?from=%d&to=%d", from, to)).WantStatus(200).Decode(&p)
			fromRoot, toRoot := e2e.TreeRoot(leaves[:from]), e2e.TreeRoot(leaves[:to])
			if p.From != uint64(from) || p.To != uint64(to) || e2e.Unhex(t, p.FromRoot) != fromRoot || e2e.Unhex(t, p.ToRoot) != toRoot {
				t.Fatalf("from %d to %d: %+v", from, to, p)
			}
			if p.Proof == nil || from == 0 && len(p.Proof) != 0 {
				t.Fatalf("from %d to %d: proof %v", from, to, p.Proof)
			}
			if err := checkConsistency(uint64(from), uint64(to), fromRoot, toRoot, e2e.UnhexAll(t, p.Proof)); err != nil {
				t.Fatalf("from %d to %d: %v", from, to, err)
			}
		}
	}
	for _, query := range []string{"from=5&to=3", "from=0&to=999", "from=999", "to=3", "from=x&to=3", "from=-1&to=2", ""} {
		s.Get("/v1/proof/consistency?"+query).WantProblem(400, "bad_request")
	}
	if empty := sha256.Sum256(nil); e2e.TreeRoot(nil) != empty {
		t.Fatal("wrong root for the empty tree")
	}
}
