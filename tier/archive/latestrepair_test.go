package archive_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	ownCluster   = "aafb8b0bb01c796f5993b4ff6ea01eb7"
	otherCluster = "d260842d7eef2de1c4b94e02281e4d96"
)

// publishTwice returns a store in which cluster has published 10 and then 20 entries, and its "latest".
func publishTwice(t *testing.T, h *history, cluster string) (*objstore.Mem, []byte) {
	return publishTwiceTo(t, newClaimedStore(t, objstore.MemOptions{}), h, cluster)
}

func publishTwiceTo(t *testing.T, s *objstore.Mem, h *history, cluster string) (*objstore.Mem, []byte) {
	for _, size := range []uint64{10, 20} {
		p := h.publication(h.state(size))
		p.Cluster = cluster
		if _, err := s.Put(t.Context(), p.State.Segments[0].Object.Name, objstore.BytesBody(nil), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := archive.Publish(t.Context(), s, p); err != nil {
			t.Fatal(err)
		}
	}
	return s, readLatestBytes(t, s)
}

func readLatestBytes(t *testing.T, s objstore.Store) []byte {
	b, _, err := objstore.ReadAll(t.Context(), s, objstore.LatestName, 1<<14)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func overwriteLatest(t *testing.T, s objstore.Store, content []byte) {
	if err := s.Delete(t.Context(), objstore.LatestName); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Put(t.Context(), objstore.LatestName, objstore.BytesBody(content), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
}

func TestEveryFlippedBitOfLatestIsRepaired(t *testing.T) {
	h := newHistory().grow(30, 0)
	s, intact := publishTwice(t, h, ownCluster)
	for bit := range 8 * len(intact) {
		flipped := bytes.Clone(intact)
		flipped[bit/8] ^= 1 << (bit % 8)
		overwriteLatest(t, s, flipped)

		corrupt, err := archive.FindCorruptLatest(t.Context(), s, ownCluster)
		if err != nil {
			t.Fatalf("%s: %v", flipped, err)
		}
		if corrupt != nil { // Some bits, such as the case of a hex digit, change nothing.
			if err := corrupt.Replace(t.Context(), s, identity.LedgerID, ownCluster, h); err != nil {
				t.Fatalf("%s: %v", flipped, err)
			}
		}

		p, err := archive.Read(t.Context(), s)
		if err != nil || p.State.TreeSize != 20 || p.Owner.Cluster != ownCluster {
			t.Fatalf("%s: read %+v, %v", flipped, p, err)
		}
	}
}

func TestLatestOfOthersIsNotCorrupt(t *testing.T) {
	h := newHistory().grow(30, 0)
	s, others := publishTwice(t, h, otherCluster)
	newer := bytes.Replace(others, []byte("1,"), []byte("2,"), 1)
	for _, content := range [][]byte{others, newer} {
		overwriteLatest(t, s, content)
		if corrupt, err := archive.FindCorruptLatest(t.Context(), s, ownCluster); corrupt != nil || err != nil {
			t.Errorf("%s: got %v, %v", content, corrupt, err)
		}
	}
	if _, err := archive.ReadLatest(t.Context(), s); !errors.Is(err, archive.ErrFormat) {
		t.Errorf("the pointer of a later release: %v", err)
	}
}

func TestCorruptLatestOfAnotherHistoryStays(t *testing.T) {
	published := newHistory().grow(20, 0)
	for name, own := range map[string]*history{"shorter": published.fork(15), "diverged": published.fork(15).grow(30, 1)} {
		s, _ := publishTwice(t, published, ownCluster)
		overwriteLatest(t, s, []byte("{"))

		corrupt, err := archive.FindCorruptLatest(t.Context(), s, ownCluster)
		if err != nil {
			t.Fatal(err)
		}
		err = corrupt.Replace(t.Context(), s, identity.LedgerID, ownCluster, own)
		if !errors.As(err, new(*archive.ConflictError)) || string(readLatestBytes(t, s)) != "{" {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A repair that trusted such reads would point "latest" at an older publication.
func TestBitsFlippedInTransitCauseNoRepair(t *testing.T) {
	h := newHistory().grow(30, 0)
	var faults func(objstore.Request) objstore.Fault
	s, intact := publishTwiceTo(t, newClaimedStore(t, objstore.MemOptions{Faults: func(q objstore.Request) objstore.Fault {
		if faults == nil {
			return objstore.Fault{}
		}
		return faults(q)
	}}), h, ownCluster)

	for seed := range uint64(200) {
		faults = objstore.FaultMix{Flipped: 0.5}.Draw(seed)
		if corrupt, _ := archive.FindCorruptLatest(t.Context(), s, ownCluster); corrupt != nil {
			t.Fatalf("seed %d: an intact pointer counts as corrupt", seed)
		}

		faults = nil
		overwriteLatest(t, s, []byte("garbage"))
		corrupt, err := archive.FindCorruptLatest(t.Context(), s, ownCluster)
		if corrupt == nil {
			t.Fatalf("garbage does not count as corrupt: %v", err)
		}

		faults = objstore.FaultMix{Flipped: 0.2}.Draw(seed)
		repairErr := corrupt.Replace(t.Context(), s, identity.LedgerID, ownCluster, h)
		faults = nil
		if repairErr == nil {
			if p, err := archive.Read(t.Context(), s); err != nil || p.State.TreeSize != 20 {
				t.Fatalf("seed %d: the repair has published %+v, %v", seed, p, err)
			}
		}
		overwriteLatest(t, s, intact)
	}
}
