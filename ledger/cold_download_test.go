package ledger

import (
	"context"
	"errors"
	"io"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A slowStore sends a few bytes per minute. Use it in a synctest bubble.
type slowStore struct {
	listStore
	breaksAfter int // reads of one response, or 0 for never
	stallsAfter int // reads of one response, or 0 for never
}

func (s slowStore) Fetch(ctx context.Context, o manifest.Object, off, n uint64) (io.ReadCloser, error) {
	body, err := s.listStore.Fetch(ctx, o, off, n)
	return &slowBody{ReadCloser: body, ctx: ctx, store: s}, err
}

func (s slowStore) FetchDigestList(ctx context.Context, segment tlog.Descriptor, off, n uint64) (io.ReadCloser, error) {
	body, err := s.listStore.FetchDigestList(ctx, segment, off, n)
	return &slowBody{ReadCloser: body, ctx: ctx, store: s}, err
}

type slowBody struct {
	io.ReadCloser
	ctx   context.Context
	store slowStore
	reads int
}

func (b *slowBody) Read(p []byte) (int, error) {
	if b.reads > 0 && b.reads == b.store.breaksAfter {
		return 0, context.DeadlineExceeded // of the store's client
	}
	var arrival <-chan time.Time
	if b.reads == 0 || b.reads != b.store.stallsAfter {
		arrival = time.After(time.Minute)
	}
	select {
	case <-b.ctx.Done():
		return 0, b.ctx.Err()
	case <-arrival:
	}
	b.reads++
	return b.ReadCloser.Read(p[:min(len(p), 16)])
}

// TestDownloadDeadlinesFollowProgress makes each kind of download take many times Options.ColdTimeout.
func TestDownloadDeadlinesFollowProgress(t *testing.T) {
	downloads := map[string]func(a *agedLedger) error{
		"tail":      func(a *agedLedger) error { return a.l.RenewMeta(a.t.Context(), ids(a.l)[0]) },
		"thin tail": func(a *agedLedger) error { return a.l.Thin(a.t.Context(), ids(a.l)[0]) },
		"digest list": func(a *agedLedger) error {
			_, err := a.l.FilterStep()
			return err
		},
		"proof blocks": func(a *agedLedger) error {
			table := a.l.peekView().tables[1]
			b := &proofBlocks{t: table, name: path.Join(a.l.dir.filterDir(), "test.blocks")}
			a.must(b.selectExtents())
			if err := b.store(a.t.Context()); err != nil || b.isStored.Load() {
				return err
			}
			return errors.New("nothing was stored")
		},
	}
	for name, run := range downloads {
		for link, store := range map[string]slowStore{"slow": {}, "breaking": {breaksAfter: 2}, "stalled": {stallsAfter: 1}} {
			t.Run(name+", "+link, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					a := newAgedLedger(t, 8, "a")
					store.listStore = a.store
					a.l.opts.Cold = store
					began := time.Now()
					err := run(a)
					took := time.Since(began)
					if link == "stalled" {
						if !errors.Is(err, context.DeadlineExceeded) || took != time.Minute+a.l.opts.ColdTimeout {
							t.Fatalf("the download ends after %v with %v", took, err)
						}
					} else if err != nil || took <= a.l.opts.ColdTimeout {
						t.Fatalf("the download ends after %v with %v", took, err)
					}
				})
			})
		}
	}
}

// TestSlowObjectKeepsItsProgress checks that a snapshot's segment arrives although no request for a
// chunk meets its caller's deadline.
func TestSlowObjectKeepsItsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, store, sender := newForeignTiered(t, 1)
		r := newReplica(t, func(o *Options) { o.Cold = slowStore{listStore: listStore{memStore: store}} })
		s := stage(t, sender.l, r.l, StageOptions{})
		defer s.Close()
		part := examine(t, s)[0]
		for done := false; !done; {
			ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
			var n uint64
			var err error
			n, done, err = s.FetchObject(ctx, part, 1<<20)
			cancel()
			if n == 0 {
				t.Fatalf("no progress: %v", err)
			}
		}
	})
}

func TestTailThatCannotFitIsNotDownloaded(t *testing.T) {
	a := newAgedLedgerWithKeys(t, 1, 1000, "a")
	a.mem.SetLimit(a.mem.Used() + 8192)
	a.store.reads = 0
	if err := a.l.RenewMeta(t.Context(), ids(a.l)[0]); !vfs.IsNoSpace(err) || a.store.reads != 0 {
		t.Fatalf("the download gives %v after %d requests", err, a.store.reads)
	}
}

// TestOutageDoesNotFillNewMember checks that a member that cannot download a snapshot's tails fetches the
// segments' files instead only if its disk can spare the space.
func TestOutageDoesNotFillNewMember(t *testing.T) {
	_, store, sender := newTiered(t, 3)
	evictAll(t, sender.l)
	const diskBytes = 1 << 20
	spare := sender.l.Manifest().Segments[0].Bytes
	r := newReplica(t, func(o *Options) {
		o.Cold = store
		o.DiskPolicy = func(uint64) DiskPolicy { return DiskPolicy{ReserveBytes: diskBytes - spare, HeadroomBytes: 1} }
	})
	r.mem.SetLimit(r.mem.Used() + diskBytes)
	s := stage(t, sender.l, r.l, StageOptions{})
	defer s.Close()
	store.setUnavailable(true)
	for _, want := range []error{nil, errUnavailable, errUnavailable} {
		if _, err := s.Examine(); !errors.Is(err, want) {
			t.Fatalf("Examine gives %v, want %v", err, want)
		}
	}
	store.setUnavailable(false)
	if missing := examine(t, s); len(missing) != 1 {
		t.Fatalf("%d files are to be fetched", len(missing))
	}
}

// TestAdoptedTailLeavesSpaceForWrites covers a compaction of evicted segments that others have built.
func TestAdoptedTailLeavesSpaceForWrites(t *testing.T) {
	for reserve, want := range map[uint64]string{0: "ww", 1 << 62: "tw"} {
		r := newThinRig(t, nil, minThinEntries, minThinEntries, 600)
		r.policy.ReserveBytes = reserve
		r.add(command.EncodeMerge(manifest.Range{LastSeq: r.whole.l.Manifest().Segments[1].LastSeq}))
		r.feed(r.whole.l)
		if err := compactAll(r.whole.l); err != nil {
			t.Fatal(err)
		}
		r.add(RecordCommand(r.whole.l.MergedRoots()[0]).Data)
		r.feed(r.whole.l)
		if err := compactAll(r.whole.l); err != nil {
			t.Fatal(err)
		}
		r.tier(r.store.memStore, r.whole)
		r.feed(r.thin.l)
		if err := compactAll(r.thin.l); err != nil || describeTails(r.thin.l) != want {
			t.Fatalf("with a reserve of %d, the tails are %s: %v", reserve, describeTails(r.thin.l), err)
		}
	}
}
