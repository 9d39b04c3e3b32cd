package archive_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// publishAs publishes a state as the given cluster.
func (h *history) publishAs(cluster string, s objstore.Store, size uint64, ends ...uint64) error {
	p := h.publication(h.state(size, ends...))
	p.Cluster = cluster
	return archive.Publish(context.Background(), s, p)
}

func takeOver(s objstore.Store, cluster string) (archive.Latest, error) {
	return archive.TakeOver(context.Background(), s, func(archive.Latest) string { return cluster })
}

func mustOwn(t testing.TB, s objstore.Store, cluster string, since uint64) archive.Latest {
	t.Helper()
	now, err := archive.ReadLatest(context.Background(), s)
	testkit.NoError(t, err)
	if now.Owner.Cluster != cluster || now.Owner.Since != since {
		t.Fatalf("the owner is %+v, want %s since %d", now.Owner, cluster, since)
	}
	return now
}

// TestOwner checks that the first cluster to publish owns the archive and that others cannot
// publish until they take it over. A takeover does not change the published state.
func TestOwner(t *testing.T) {
	s := newClaimedStore(t, objstore.MemOptions{})
	h := newHistory().grow(900, 0)
	testkit.NoError(t, h.publish(s, 100)) // no cluster, as before ownership existed
	mustOwn(t, s, "", 0)
	testkit.NoError(t, h.publishAs("old", s, 100)) // republishing the same state also claims ownership
	mustOwn(t, s, "old", 2)
	testkit.NoError(t, h.publishAs("old", s, 100))
	testkit.NoError(t, h.publishAs("old", s, 500, 100))
	before := mustOwn(t, s, "old", 2)
	if before.Version != 3 {
		t.Fatalf("%+v", before)
	}
	objects := contents(t, s)
	var owned *archive.OwnerError
	for name, err := range map[string]error{
		"further":                h.publishAs("new", s, 900, 100, 500),
		"the same":               h.publishAs("new", s, 500, 100),
		"behind":                 h.publishAs("new", s, 100),
		"parted":                 h.fork(100).grow(900, 1).publishAs("new", s, 900, 100),
		"no cluster":             h.publish(s, 900, 100, 500),
		"no cluster, same state": h.publish(s, 500, 100),
	} {
		if !errors.As(err, &owned) || owned.Owner != before.Owner || owned.Store != "mem" {
			t.Errorf("%s: %v", name, err)
		}
	}
	if !maps.Equal(objects, contents(t, s)) {
		t.Error("the store has changed")
	}
	taken, err := takeOver(s, "new")
	testkit.NoError(t, err)
	want := before
	want.Version, want.Owner = 4, archive.Owner{Cluster: "new", Since: 4, Restored: before.ManifestSHA256}
	if taken != want || mustOwn(t, s, "new", 4) != want {
		t.Fatalf("%+v, want %+v", taken, want)
	}
	again, err := takeOver(s, "new")
	testkit.NoError(t, err)
	if again != taken || mustOwn(t, s, "new", 4) != taken {
		t.Fatalf("%+v", again)
	}
	p, err := archive.Read(t.Context(), s)
	testkit.NoError(t, err)
	if p.State.TreeSize != 500 || p.Version != 4 || p.Owner != want.Owner {
		t.Fatalf("%+v", p)
	}
	if err := h.publishAs("old", s, 900, 100, 500); !errors.As(err, &owned) || owned.Owner.Cluster != "new" || owned.Own != "old" {
		t.Fatal(err)
	}
	testkit.NoError(t, h.publishAs("new", s, 800, 100, 500))
	mustOwn(t, s, "new", 4)
	if left, err := takeOver(s, ""); err != nil || left.Owner.Cluster != "new" {
		t.Fatalf("%+v, %v", left, err)
	}
	if _, err := takeOver(newClaimedStore(t, objstore.MemOptions{}), "new"); !errors.Is(err, archive.ErrNothingPublished) {
		t.Fatal(err)
	}
}

// TestTakeOverWhilePublishing takes over between any two requests of a publisher. The publication
// either precedes the takeover or fails, and the state taken over stays the newest.
func TestTakeOverWhilePublishing(t *testing.T) {
	for at := 0; ; at++ {
		h := newHistory().grow(1000, 0)
		s := newClaimedStore(t, objstore.MemOptions{})
		testkit.NoError(t, h.publishAs("old", s, 400))
		var taken archive.Latest
		b := &interleavingStore{Store: s, at: at, do: func() {
			var err error
			taken, err = takeOver(s, "new")
			testkit.NoError(t, err)
		}}
		err := h.publishAs("old", b, 800, 400, 600)
		if b.at >= 0 {
			if at < 10 {
				t.Fatalf("only %d requests", at)
			}
			return
		}
		var owned *archive.OwnerError
		if taken.TreeSize == 400 && !errors.As(err, &owned) || taken.TreeSize == 800 && err != nil {
			t.Fatalf("at %d: %d entries were taken over: %v", at, taken.TreeSize, err)
		}
		if now := mustOwn(t, s, "new", taken.Version); now != taken {
			t.Fatalf("at %d: taken over was %+v, and now it is %+v: %v", at, taken, now, err)
		}
		if got := mustRead(t, s); got != taken.TreeSize {
			t.Fatalf("at %d: %d entries are published", at, got)
		}
	}
}

// TestTakeOverInterrupted interrupts a takeover at each request, with and without effect, and
// interleaves publishers and other takeovers. The result is a single owner of the current state.
func TestTakeOverInterrupted(t *testing.T) {
	for _, kind := range []objstore.FaultKind{objstore.Refused, objstore.AnswerLost} {
		for at := range int64(2) {
			t.Run(fmt.Sprintf("%v at %d", kind, at), func(t *testing.T) {
				end := int64(-1)
				s := newClaimedStore(t, objstore.MemOptions{Faults: func(q objstore.Request) objstore.Fault {
					if q.N == end {
						return objstore.Fault{Kind: kind}
					}
					return objstore.Fault{}
				}})
				testkit.NoError(t, newHistory().grow(400, 0).publishAs("old", s, 400))
				end = requestCount(s) + at
				if _, err := takeOver(s, "new"); err == nil {
					t.Fatal("the takeover was not interrupted")
				}
				end = -1
				now, err := takeOver(s, "new")
				testkit.NoError(t, err)
				if mustOwn(t, s, "new", 2) != now || now.Version != 2 {
					t.Fatalf("%+v", now)
				}
			})
		}
	}
	for _, second := range []string{"published", "new", "other"} {
		h := newHistory().grow(800, 0)
		s := newClaimedStore(t, objstore.MemOptions{})
		testkit.NoError(t, h.publishAs("old", s, 400))
		asked := 0
		b := &interleavingStore{Store: s, at: 1, do: func() {
			if second == "published" {
				testkit.NoError(t, h.publishAs("old", s, 800, 400))
			} else if _, err := takeOver(s, second); err != nil {
				t.Fatal(err)
			}
		}}
		now, err := archive.TakeOver(t.Context(), b, func(l archive.Latest) string {
			asked++
			return "new"
		})
		testkit.NoError(t, err)
		if now.Owner.Cluster != "new" || asked != 2 || second == "published" && now.TreeSize != 800 || mustOwn(t, s, "new",
			now.Owner.Since) != now {
			t.Fatalf("%s between: %+v, asked %d times", second, now, asked)
		}
	}
}
