package ledger

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// A roundStore is a store that blocks its reads during measure, and releases them in rounds.
type roundStore struct {
	*memStore
	gateMu  sync.Mutex
	gate    chan struct{} // nil outside measure
	waiting int
	// gatesTails counts the reads of metadata tails too, as if their tiles were only in the store.
	gatesTails bool
	localBytes uint64 // at the start of each tail, which gatesTails exempts
}

func (s *roundStore) await() {
	s.gateMu.Lock()
	gate := s.gate
	s.waiting++
	s.gateMu.Unlock()
	if gate != nil {
		<-gate
	}
}

func (s *roundStore) Open(o manifest.Object, meta io.ReaderAt) (segfile.Source, error) {
	return roundSource{&objectSource{s.memStore, o, meta}, s}, nil
}

func (s *roundStore) Fetch(ctx context.Context, o manifest.Object, off, n uint64) (io.ReadCloser, error) {
	s.await()
	return s.memStore.Fetch(ctx, o, off, n)
}

type roundSource struct {
	*objectSource
	rounds *roundStore
}

func (s roundSource) ReadAt(p []byte, off int64) (int, error) {
	isGatedTail := s.rounds.gatesTails && uint64(off) >= s.o.MetaOffset+s.rounds.localBytes
	if off < int64(s.o.MetaOffset) || isGatedTail {
		s.rounds.await()
	}
	return s.objectSource.ReadAt(p, off)
}

// measure runs the calls concurrently, and returns the number of reads in each round. A round ends
// when every goroutine is blocked.
func (s *roundStore) measure(calls ...func()) (rounds []int) {
	replaceGate := func(gate chan struct{}) (released int) {
		s.gateMu.Lock()
		defer s.gateMu.Unlock()
		if s.gate != nil {
			close(s.gate)
		}
		released, s.gate, s.waiting = s.waiting, gate, 0
		return released
	}
	replaceGate(make(chan struct{}))
	defer replaceGate(nil)
	for _, call := range calls {
		go call()
	}
	for {
		synctest.Wait()
		n := replaceGate(make(chan struct{}))
		if n == 0 {
			return rounds
		}
		rounds = append(rounds, n)
	}
}

const (
	overlapSegments = 25
	overlapKeys     = 1000
)

// overlapKey returns keys that are spread over the key range in every segment.
func overlapKey(i int) []byte { return fmt.Appendf(nil, "k/%08x", uint32(i)*0x9e3779b1) }

// withEvicted runs test on an indexed ledger without a block cache whose segments are evicted. Each
// segment has a version of the key "hot". The memtable has the key "local", and deletes "gone".
func withEvicted(t *testing.T, test func(*testing.T, *roundStore, *replica)) {
	synctest.Test(t, func(t *testing.T) {
		store, c := &roundStore{memStore: newMemStore()}, &cluster{t: t}
		r := newReplica(t, func(o *Options) { o.Cold, o.SealBytes, o.BlockBytes, o.BlockCacheBytes = store, 1<<20, 16<<10, -1 })
		add := func(data []byte, err error) {
			testkit.NoError(t, err)
			c.add(data)
			c.feed(r.l)
		}
		write := func(ops ...WriteOp) {
			add(command.EncodeIndexed(&command.Write{Ops: ops}, command.Lookups{}, r.l.Indexes()))
		}
		put := func(key []byte) WriteOp { return WriteOp{Op: tlog.OpPut, Key: key, Value: []byte(`{"a":"x"}`)} }
		f, _ := index.NewField("a", index.Text)
		add(command.EncodeAddIndex("", index.Definition{Name: "i", Prefix: "k/", Fields: []index.Field{f}}))
		add(r.l.NextBackfill(r.l.Indexes().Building(), 1))
		for s := range overlapSegments {
			ops := []WriteOp{put([]byte("hot")), put([]byte("gone"))}
			for i := s; i < overlapKeys; i += overlapSegments {
				ops = append(ops, put(overlapKey(i)))
			}
			write(ops...)
			c.seal(r.l)
		}
		write(put([]byte("local")), WriteOp{Op: tlog.OpDelete, Key: []byte("gone")})
		c.tier(store.memStore, r)
		evictAll(t, r.l)
		r.l.opts.Manual = false
		test(t, store, r)
	})
}

// readUpTo returns a call that expects at least n entries from an iterator, and reads only those.
func readUpTo[I Iterator](t *testing.T, n int, open func() (I, error)) func() {
	return func() {
		it, err := open()
		if err != nil {
			t.Error(err)
			return
		}
		defer it.Close()
		for i := range n {
			if !it.Next() {
				t.Errorf("only %d of %d entries: %v", i, n, it.Err())
				return
			}
		}
	}
}

func wantRounds(t *testing.T, name string, got []int, want ...int) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: reads per round are %v, want %v", name, got, want)
	}
}

func TestColdListsOverlap(t *testing.T) {
	withEvicted(t, func(t *testing.T, store *roundStore, r *replica) {
		l := r.l
		scan := func() (Iterator, error) { return l.Scan(ScanOptions{Prefix: []byte("k/"), AsOf: l.NextSeq()}) }
		wantRounds(t, "scan", store.measure(readUpTo(t, 10, scan)), overlapSegments)

		history := func() (Iterator, error) { return l.History([]byte("hot"), l.NextSeq(), true) }
		wantRounds(t, "history", store.measure(readUpTo(t, overlapSegments, history)), 1, 2, 4, 8, 10)
		wantRounds(t, "newest version", store.measure(readUpTo(t, 1, history)), 1)
		wantRounds(t, "two versions", store.measure(readUpTo(t, 2, history)), 1, 2)

		x := l.Indexes().Find("i")
		span, _ := x.Span(index.Query{Eq: []string{"x"}})
		query := func() (IndexIterator, error) {
			return l.QueryIndex(IndexQuery{Index: x.Definition, Span: span, Size: l.NextSeq(), AsOf: l.NextSeq()})
		}
		if got := store.measure(readUpTo(t, 80, query)); len(got) > 20 || got[0] != overlapSegments || slices.Max(got) != MaxOverlap {
			t.Errorf("index query: reads per round are %v", got)
		}

		l.opts.Manual = true
		wantRounds(t, "manual scan", store.measure(readUpTo(t, 10, scan)), slices.Repeat([]int{1}, overlapSegments)...)
		l.opts.Manual = false

		store.setUnavailable(true)
		for _, open := range []func() (Iterator, error){scan, history} {
			it, err := open()
			testkit.NoError(t, err)
			if it.Next() || !errors.Is(it.Close(), errUnavailable) {
				t.Errorf("without the store: %v", it.Err())
			}
		}
	})
}

func TestPeekManyOverlaps(t *testing.T) {
	withEvicted(t, func(t *testing.T, store *roundStore, r *replica) {
		var keys [][]byte
		for i := range overlapKeys {
			keys = append(keys, overlapKey(i))
		}
		peek := func(keys [][]byte, isLate bool, want int) func() {
			return func() {
				found, err := r.l.PeekMany(keys, r.l.NextSeq(), func() bool { return isLate })
				if err != nil || len(found) != want {
					t.Errorf("%d results, want %d: %v", len(found), want, err)
				}
				for i, e := range found {
					if isLive := string(keys[i]) != "gone"; isLive != (e != nil) || isLive && !slices.Equal(e.Key, keys[i]) {
						t.Errorf("%s is %+v", keys[i], e)
					}
				}
			}
		}
		if got := store.measure(peek(keys, false, overlapKeys)); len(got) > 60 || slices.Max(got) != MaxOverlap {
			t.Errorf("reads per round are %v", got)
		}
		const callers = 5
		if got := store.measure(slices.Repeat([]func(){peek(keys[:100], false, 100)}, callers)...); slices.Max(got) != maxColdWorkers+callers {
			t.Errorf("%d callers: reads per round are %v", callers, got)
		}
		local := [][]byte{[]byte("local"), []byte("gone")}
		wantRounds(t, "local keys", store.measure(peek(slices.Repeat(local, maxLocalPeeks), false, maxLocalPeeks)))
		wantRounds(t, "late", store.measure(peek(append(local, []byte("hot"), keys[0], local[0]), true, 3)), 1)

		store.setUnavailable(true)
		if _, err := r.l.PeekMany(keys, r.l.NextSeq(), func() bool { return false }); !errors.Is(err, errUnavailable) {
			t.Errorf("without the store: %v", err)
		}
		if n := r.l.segments.workers.workers.Load(); n != 0 {
			t.Errorf("%d workers were not released", n)
		}
	})
}

func TestLateCallGetsItsShareOfTheWorkers(t *testing.T) {
	withEvicted(t, func(t *testing.T, _ *roundStore, r *replica) {
		const roundTrip = time.Second
		read := func(blocks int) {
			err := r.l.segments.runTasks(blocks, MaxOverlap, r.l.segments.workers, func(int) error {
				time.Sleep(roundTrip)
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		}
		var longCall sync.WaitGroup
		longCall.Go(func() { read(50 * MaxOverlap) })
		time.Sleep(roundTrip / 2)

		began := time.Now()
		read(2 * maxColdWorkers)
		// Half of the workers take four round trips, after one in which the long call returns them.
		if took := time.Since(began); took > 5*roundTrip {
			t.Errorf("the later call took %v", took)
		}
		longCall.Wait()
	})
}

// One tenant's reads must not make another's list of payments look up its accounts one by one.
func TestLookupsOfWritesHaveTheirOwnWorkers(t *testing.T) {
	withEvicted(t, func(t *testing.T, store *roundStore, r *replica) {
		for r.l.segments.workers.tryAcquire() {
			defer r.l.segments.workers.release()
		}

		var cmd Command
		for i := range 40 {
			cmd.Checks = append(cmd.Checks, Check{Key: overlapKey(i), Condition: Condition{Kind: IfUnchanged, Seqs: []uint64{r.l.NextSeq()}}})
		}
		rounds := store.measure(func() {
			if _, err := r.l.Check(t.Context(), &cmd); err != nil {
				t.Error(err)
			}
		})
		if len(rounds) == 0 || len(rounds) > 3 {
			t.Errorf("reads per round are %v", rounds)
		}
	})
}

// The same holds for the subjects that a batch inherits. Reads keep their workers while they wait.
func TestLookupsOfSubjectsHaveTheWorkersOfWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, c := &roundStore{memStore: newMemStore()}, &cluster{t: t}
		r := newReplica(t, func(o *Options) { o.Cold, o.SealBytes, o.BlockCacheBytes = store, 1<<20, -1 })
		envelope := erasure.Envelope{Key: erasure.KeyID{Subject: erasure.SubjectID{1}, Generation: 1}}
		cmd := Command{IsBatch: true, ErasureRevision: 1}
		var keys [][]byte
		for i := range 40 {
			keys = append(keys, overlapKey(i))
			cmd.Ops = append(cmd.Ops, WriteOp{Op: tlog.OpPut, Key: overlapKey(i), ContentType: envelope.Encode()})
		}
		c.add(command.EncodeErasure(&erasure.Change{Store: erasure.StoreID{1}}))
		c.add(mustEncode(t, &cmd))
		c.seal(r.l)
		c.tier(store.memStore, r)
		evictAll(t, r.l)
		r.l.opts.Manual = false

		for r.l.segments.workers.tryAcquire() {
			defer r.l.segments.workers.release()
		}
		rounds := store.measure(func() {
			found, err := r.l.FindSubjects(t.Context(), keys, r.l.NextSeq())
			if err != nil || !found[0].HasSubject() {
				t.Errorf("found %v: %v", found, err)
			}
		})
		if len(rounds) == 0 || len(rounds) > 3 {
			t.Errorf("reads per round are %v", rounds)
		}
	})
}

func TestMetadataFetchesOverlap(t *testing.T) {
	withEvicted(t, func(t *testing.T, store *roundStore, r *replica) {
		member := newReplica(t, func(o *Options) { o.Cold = store })
		member.l.opts.Manual = false
		s := stage(t, r.l, member.l, StageOptions{})
		defer s.Close()
		wantRounds(t, "new member", store.measure(func() {
			if done, err := s.Examine(); !done || err != nil {
				t.Errorf("done is %v: %v", done, err)
			}
		}), overlapSegments)
		testkit.NoError(t, s.Prepare())

		restored := newReplica(t, func(o *Options) { o.Cold = store })
		restored.l.opts.Manual = false
		wantRounds(t, "restored node", store.measure(func() {
			tables, err := restored.l.segments.openAll(r.l.peekView().state)
			if releaseAll(tables); err != nil {
				t.Error(err)
			}
		}), maxOpens, maxOpens, maxOpens, 1)
	})
}

// After a restart, the first proof reads each segment's record from the segment that follows it.
func TestColdRecordsOverlap(t *testing.T) {
	withEvicted(t, func(t *testing.T, store *roundStore, r *replica) {
		v, err := r.l.acquire()
		testkit.NoError(t, err)
		defer v.release()
		for _, table := range v.tables {
			table.record.Store(nil)
			table.searched.Store(false)
			if table != v.tables[len(v.tables)-1] {
				delete(v.records.seqs, manifest.Range{FirstSeq: table.first, LastSeq: table.last})
			}
			v.records.bounds[table.last+1] = true
		}
		got := store.measure(func() {
			if records, err := v.leadingRecords(); err != nil || len(records) != overlapSegments {
				t.Errorf("%d records: %v", len(records), err)
			}
		})
		if len(got) == 0 || len(got) > 3 {
			t.Errorf("reads per round are %v", got)
		}
	})
}
