package archive_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// broken is a store that rejects all writes after a given object is created.
type broken struct {
	objstore.Store
	after string
	done  bool
}

func (b *broken) Put(ctx context.Context, key string, body objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	if b.done {
		return objstore.Object{}, &objstore.Error{Op: "put", Key: key, Err: objstore.ErrAccessDenied}
	}
	b.done = key == b.after
	return b.Store.Put(ctx, key, body, o)
}

func (b *broken) Replace(ctx context.Context, key string, body objstore.Body, m string, o objstore.PutOptions) (objstore.Object, error) {
	if b.done {
		return objstore.Object{}, &objstore.Error{Op: "replace", Key: key, Err: objstore.ErrAccessDenied}
	}
	return b.Store.Replace(ctx, key, body, m, o)
}

// TestCrashAtEveryRequest stops a publisher at each request, with and without the request taking
// effect. The old or the new state is published in full, and a retry publishes the new one.
func TestCrashAtEveryRequest(t *testing.T) {
	h := newHistory().grow(1000, 0)
	for _, from := range []uint64{0, 600} {
		for _, lost := range []bool{false, true} {
			for at := int64(0); ; at++ {
				end, died := int64(-1), false
				s := newClaimedStore(t, objstore.MemOptions{Faults: func(q objstore.Request) objstore.Fault {
					switch {
					case end < 0 || q.N < end:
						return objstore.Fault{}
					case q.N == end && lost:
						died = true
						return objstore.Fault{Kind: objstore.AnswerLost}
					}
					died = true
					return objstore.Fault{Kind: objstore.Refused}
				}})
				if from > 0 {
					testkit.NoError(t, h.publish(s, from, 300))
				}
				end = requestCount(s) + at
				err := h.publish(s, 1000, from, 800)
				end = -1
				if !died {
					testkit.NoError(t, err)
					if at < 10 {
						t.Fatalf("only %d requests", at)
					}
					break
				}
				if got := mustRead(t, s); got != from && got != 1000 {
					t.Fatalf("request %d: published are %d entries", at, got)
				}
				testkit.NoError(t, h.publish(s, 1000, from, 800))
				if got := mustRead(t, s); got != 1000 {
					t.Fatalf("request %d: published are %d entries at last", at, got)
				}
				checkPointer(t, s, 1000)
			}
		}
	}
}

// requestCount returns the number of requests that a store has served.
func requestCount(s *objstore.Mem) (n int64) {
	for op := objstore.OpPut; op <= objstore.OpAbort; op++ {
		n += s.Count(op)
	}
	return n
}

func checkPointer(t testing.TB, s objstore.Store, size uint64) {
	t.Helper()
	now, _, err := objstore.ReadAll(context.Background(), s, objstore.CheckpointName, 1000)
	testkit.NoError(t, err)
	want, _, err := objstore.ReadAll(context.Background(), s, objstore.CheckpointNameAt(size), 1000)
	testkit.NoError(t, err)
	if string(now) != string(want) {
		t.Fatalf("the newest checkpoint is %q, want %q", now, want)
	}
}

// TestFaultyStore publishes a growing ledger through a store with random faults. The published
// state stays complete and never shrinks, and catches up when the faults stop.
func TestFaultyStore(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		mix := objstore.FaultMix{Overloaded: 0.1, AnswerLost: 0.1, Cut: 0.05, Flipped: 0.05, Refused: 0.02}.
			Draw(rapid.Uint64().Draw(rt, "seed"))
		faulty := false
		s := newClaimedStore(t, objstore.MemOptions{Faults: func(q objstore.Request) objstore.Fault {
			if faulty {
				return mix(q)
			}
			return objstore.Fault{}
		}})
		h, published := newHistory(), uint64(0)
		for size := uint64(200); size < 1500; size += 230 {
			h.grow(size, 0)
			faulty = true
			err := h.publish(s, size, 200, size-100)
			faulty = false
			got := mustRead(t, s)
			if got < published || err == nil && got != size {
				rt.Fatalf("published are %d entries, %d before, %d last: %v", got, published, size, err)
			}
			published = got
		}
		testkit.NoError(t, h.publish(s, uint64(len(h.leaves)), 200))
		checkPointer(t, s, uint64(len(h.leaves)))
	})
}

// interleavingStore runs a function once, before one of its requests.
type interleavingStore struct {
	objstore.Store
	at int
	do func()
}

func (b *interleavingStore) step() {
	if b.at--; b.at == -1 {
		b.do()
	}
}

func (b *interleavingStore) Put(ctx context.Context, key string, body objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	b.step()
	return b.Store.Put(ctx, key, body, o)
}

func (b *interleavingStore) Replace(ctx context.Context, key string, body objstore.Body, m string, o objstore.PutOptions) (objstore.Object, error) {
	b.step()
	return b.Store.Replace(ctx, key, body, m, o)
}

func (b *interleavingStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	b.step()
	return b.Store.Get(ctx, key, off, n)
}

func (b *interleavingStore) Head(ctx context.Context, key string) (objstore.Object, error) {
	b.step()
	return b.Store.Head(ctx, key)
}

// TestTwoPublishers runs a second publisher to completion between any two requests of the first.
// The second may be ahead, behind, compacted differently or diverged. The published state never
// shrinks and comes from one of the two.
func TestTwoPublishers(t *testing.T) {
	for _, begun := range []uint64{0, 400} {
		for name, second := range map[string]func(h *history, s objstore.Store) error{
			"further": func(h *history, s objstore.Store) error { return h.publish(s, 1000, 400, 700) },
			"behind":  func(h *history, s objstore.Store) error { return h.publish(s, 500, 400) },
			"merged":  func(h *history, s objstore.Store) error { return h.publish(s, 800) },
			"finer":   func(h *history, s objstore.Store) error { return h.publish(s, 800, 100, 400, 600) },
			"same":    func(h *history, s objstore.Store) error { return h.publish(s, 800, 400, 600) },
			"parted":  func(h *history, s objstore.Store) error { return h.fork(400).grow(1000, 1).publish(s, 900, 400) },
		} {
			t.Run(fmt.Sprintf("%s from %d", name, begun), func(t *testing.T) {
				for at := 0; ; at++ {
					h := newHistory().grow(1000, 0)
					s := newClaimedStore(t, objstore.MemOptions{})
					if begun > 0 {
						testkit.NoError(t, h.publish(s, begun))
					}
					before, other := uint64(0), error(nil)
					b := &interleavingStore{Store: s, at: at}
					b.do = func() {
						other = second(h, s)
						before = mustRead(t, s)
					}
					err := h.publish(b, 800, 400, 600)
					if b.at >= 0 {
						if at < 10 {
							t.Fatalf("only %d requests", at)
						}
						return
					}
					after := mustRead(t, s)
					var conflict *archive.ConflictError
					switch {
					case after < before || after < begun:
						t.Fatalf("at %d: %d entries are published, and were %d: %v, %v", at, after, before, err, other)
					case name == "parted" && (err == nil) == (other == nil):
						t.Fatalf("at %d: both or neither: %v, %v", at, err, other)
					case name == "parted":
						if !errors.As(errors.Join(err, other), &conflict) {
							t.Fatalf("at %d: %v, %v", at, err, other)
						}
					case err != nil && !errors.Is(err, archive.ErrBehind), other != nil && !errors.Is(other, archive.ErrBehind):
						t.Fatalf("at %d: %v, %v", at, err, other)
					case err == nil && after < 800:
						t.Fatalf("at %d: %d entries are published", at, after)
					}
					if name == "merged" {
						if p, err := archive.Read(t.Context(), s); err != nil || len(p.State.Segments) != 1 {
							t.Fatalf("at %d: the compacted state is published as %v, %v", at, p, err)
						}
					}
				}
			})
		}
	}
}
