package ledger

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

// newColdMergePair returns a leader and a follower with compaction enabled and all segments
// evicted.
func newColdMergePair(t *testing.T) (*replicaPair, *memStore) {
	store := newMemStore()
	c := newReplicaPair(t)
	for _, r := range []*replica{c.leader, c.follower} {
		r.l.opts.Cold = store
	}
	for i := range 2 {
		c.segment(i, true)
	}
	if err := flushAll(c.follower.l); err != nil {
		t.Fatal(err)
	}
	c.upload(store, c.leader)
	for _, r := range []*replica{c.leader, c.follower} {
		evictAll(t, r.l)
	}
	return c, store
}

func (c *replicaPair) upload(store *memStore, by *replica) {
	c.t.Helper()
	for _, g := range by.l.Untiered() {
		o, err := store.upload(by.mem, by.l.dir.segmentFile(infoOf(g).ID), g)
		if err != nil {
			c.t.Fatal(err)
		}
		c.apply(TieredCommand(g, o).Data)
	}
}

// TestMergeCold checks that a merge reads cold inputs from the store and resumes after an outage.
// Once its output has an object, a lagging replica adopts it, even if the inputs' objects are gone.
func TestMergeCold(t *testing.T) {
	c, store := newColdMergePair(t)
	want := content(t, c.leader.l)
	wants := c.leader.l.MergesLeft(true)
	if len(wants) != 1 {
		t.Fatalf("%d merges", len(wants))
	}
	c.apply(wants[0].Data)
	if len(c.leader.l.Untiered()) != 0 {
		t.Fatal("a segment that is about to be merged is to be uploaded")
	}
	store.setUnavailable(true)
	if _, err := c.leader.l.CompactStep(); !errors.Is(err, errUnavailable) {
		t.Fatalf("merge while the store is away: %v", err)
	}
	if err := flushAll(c.leader.l); err != nil {
		t.Fatal(err)
	}
	store.setUnavailable(false)
	c.merge(c.leader)
	if got := c.leader.l.Objects(); len(got) != 0 || tiers(c.leader.l) != "local" {
		t.Fatalf("the merged segment is %s; objects %+v", tiers(c.leader.l), got)
	}
	if n, m := c.leader.files(t); n != 1 || m != 0 {
		t.Fatalf("%d files and %d meta tails", n, m)
	}
	store.held = map[string][]byte{}
	if err := compactAll(c.follower.l); err == nil {
		t.Fatal("the follower merged inputs that no longer exist")
	}
	c.upload(store, c.leader)
	if err := compactAll(c.follower.l); err != nil {
		t.Fatal(err)
	}
	if tiers(c.follower.l) != "cold" || tiers(c.leader.l) != "both" {
		t.Fatalf("the follower's segments are %s, the leader's %s", tiers(c.follower.l), tiers(c.leader.l))
	}
	for _, r := range []*replica{c.leader, c.follower} {
		for key, value := range content(t, r.l) {
			if v, ok := want[key]; ok && v != value {
				t.Fatalf("%s is %q, want %q", key, value, v)
			}
		}
	}
	r := c.follower.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
	if tiers(r.l) != "cold" {
		t.Fatalf("after reopening, the follower's segments are %s", tiers(r.l))
	}
}

// TestInstallCold checks that installing a snapshot with evicted segments adopts their objects and
// copies no file. If the store is unavailable, the files are requested from members. With
// StageOptions.Adopt, the sender's local files are not requested either.
func TestInstallCold(t *testing.T) {
	store := newMemStore()
	c, leader, follower := newPair(t, 4, 1, func(o *Options) { o.Cold = store })
	c.tier(store, leader)
	all := ids(leader.l)
	for _, id := range all[1:3] {
		if err := leader.l.Evict(context.Background(), id); err != nil {
			t.Fatal(err)
		}
	}
	if err := compactAll(leader.l); err != nil {
		t.Fatal(err)
	}
	want := content(t, leader.l)
	for _, test := range []struct {
		name    string
		adopt   bool
		away    bool
		missing int
		tiers   string
	}{
		{"the sender's files are copied", false, false, 1, "both cold cold both"},
		{"nothing is copied", true, false, 0, "both cold cold cold"},
		{"the store is unavailable", false, true, 3, ""},
	} {
		r := follower.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
		store.setUnavailable(test.away)
		s := stage(t, leader.l, r.l, StageOptions{Adopt: test.adopt})
		if got := examine(t, s); len(got) != test.missing {
			t.Fatalf("%s: %d segments are missing, want %d", test.name, len(got), test.missing)
		}
		if test.away {
			for _, part := range s.Missing()[:2] {
				if _, err := leader.l.OpenSegment(part); !errors.Is(err, ErrNoSegment) {
					t.Fatalf("%s: the sender opened a file that it does not have: %v", test.name, err)
				}
			}
			s.Close()
			store.setUnavailable(false)
			continue
		}
		copyAll(t, leader.l, s)
		if err := r.l.Install(s); err != nil {
			t.Fatal(err)
		}
		c.feed(r.l)
		for pass := range 2 {
			if _, err := r.mem.Stat(r.l.dir.segmentFile(all[1])); err == nil {
				t.Fatalf("%s: the file of a cold segment is here", test.name)
			}
			for key, value := range content(t, r.l) {
				if want[key] != value {
					t.Fatalf("%s, pass %d: %s is %q, want %q", test.name, pass, key, value, want[key])
				}
			}
			if tiers(r.l) != test.tiers {
				t.Fatalf("%s, pass %d: segments are %s, want %s", test.name, pass, tiers(r.l), test.tiers)
			}
			r = r.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
			c.feed(r.l)
		}
	}
}

// TestEvictConcurrently runs readers and writers while segments are evicted and fetched.
func TestEvictConcurrently(t *testing.T) {
	c, _, r := newTiered(t, 3)
	stop, done := make(chan struct{}), make(chan error)
	for range 2 {
		go func() {
			for {
				select {
				case <-stop:
					done <- nil
					return
				default:
				}
				for seq := range uint64(28) { // k/1 is first written by the second entry
					if _, err := r.l.Get([]byte("k/1"), Selector{Kind: AsOfSeq, Seq: seq + 1}); err != nil {
						done <- err
						return
					}
				}
				if err := walkAll(r.l.Entries(EntriesOptions{})); err != nil {
					done <- err
					return
				}
			}
		}()
	}
	for range 5 {
		for _, id := range ids(r.l) {
			if err := errors.Join(r.l.Evict(context.Background(), id), compactAll(r.l)); err != nil {
				t.Error(err)
			}
			if err := errors.Join(r.l.Fetch(context.Background(), id), compactAll(r.l)); err != nil {
				t.Error(err)
			}
		}
		c.write(2, 100)
		c.feed(r.l)
	}
	close(stop)
	for range 2 {
		select {
		case err := <-done:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(time.Minute):
			t.Fatal("a reader hangs")
		}
	}
}
