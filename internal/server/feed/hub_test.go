package feed

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

// fakeLedger is a ledger that stores only keys.
type fakeLedger struct {
	mu     sync.Mutex
	all    []string
	broken bool // reads fail
}

func (k *fakeLedger) NextSeq() uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return uint64(len(k.all))
}

func (*fakeLedger) Resized() <-chan struct{} { return nil }

func (k *fakeLedger) Entries(o ledger.EntriesOptions) (ledger.Iterator, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.broken {
		return nil, ledger.ErrClosed
	}
	return &fakeIterator{all: k.all, next: o.From}, nil
}

// add appends keys and waits for the hub to poll.
func (k *fakeLedger) add(broken bool, more ...string) {
	k.mu.Lock()
	k.all, k.broken = append(k.all, more...), broken
	k.mu.Unlock()
	<-time.After(pollInterval)
	synctest.Wait()
}

type fakeIterator struct {
	ledger.Iterator
	all  []string
	next uint64
}

func (w *fakeIterator) Next() bool   { w.next++; return w.next <= uint64(len(w.all)) }
func (w *fakeIterator) Close() error { return nil }

func (w *fakeIterator) Entry() *ledger.Entry {
	var e ledger.Entry
	e.Seq, e.Key = w.next-1, []byte(w.all[w.next-1])
	return &e
}

func TestOnlyMatchingWatchersAreWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLedger{}
		h := NewHub(func() Ledger { return l })
		a, b := h.Watch("a/", 0), h.Watch("b/", 0)
		defer a.Close()
		defer b.Close()
		l.add(false, "a/1", "a/2", "b", "a/")
		if len(a.Woken()) != 1 || len(b.Woken()) != 0 {
			t.Errorf("woken: %d and %d", len(a.Woken()), len(b.Woken()))
		}
		if spans, through := a.Take(); !slices.Equal(spans, []Span{{0, 2}, {3, 4}}) || through != 4 {
			t.Errorf("%v, through %d", spans, through)
		}
	})
}

// notifyingLedger is a fakeLedger that need not be polled, and counts the hub's waits.
type notifyingLedger struct {
	fakeLedger
	resized chan struct{}
	waits   int
}

func (k *notifyingLedger) Resized() <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.resized, k.waits = make(chan struct{}), k.waits+1
	return k.resized
}

func TestIdleHubSleeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &notifyingLedger{}
		w := NewHub(func() Ledger { return l }).Watch("", 0)
		defer w.Close()
		<-time.After(10 * idlePollInterval)
		l.mu.Lock()
		if l.waits == 0 || l.waits > 10 {
			t.Errorf("%d waits", l.waits)
		}
		l.all = append(l.all, "k")
		close(l.resized)
		l.mu.Unlock()
		if synctest.Wait(); len(w.Woken()) != 1 {
			t.Error("the watcher was not woken immediately")
		}
	})
}

// TestNoGapNoRepeat checks span coverage with watchers that arrive at random times, start in the
// past or future and lag arbitrarily, while ledger reads fail intermittently.
func TestNoGapNoRepeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		word := func() string { return []string{"", "a", "ab", "abc", "b", "ba"}[random.IntN(6)] }
		l := &fakeLedger{}
		h := NewHub(func() Ledger { return l })
		var watchers []*Watcher
		next := make(map[*Watcher]uint64)
		take := func(w *Watcher) {
			spans, through := w.Take()
			for _, s := range append(slices.Clone(spans), Span{through, through}) {
				if s.First < next[w] || len(spans) > maxSpans || through < l.NextSeq() {
					t.Fatalf("got %v through %d, after %d", spans, through, next[w])
				}
				for seq := next[w]; seq < s.First; seq++ {
					if strings.HasPrefix(l.all[seq], w.prefixes[0]) {
						t.Fatalf("the watcher of %q misses entry %d", w.prefixes[0], seq)
					}
				}
				next[w] = s.End
			}
		}
		for range 20 {
			for range 300 {
				if random.IntN(10) == 0 {
					w := h.Watch(word(), random.Uint64N(l.NextSeq()+50))
					watchers, next[w] = append(watchers, w), w.from
				}
				l.add(random.IntN(20) == 0, word(), word(), word())
				if i := random.IntN(100); i < len(watchers) {
					take(watchers[i])
				}
			}
			for _, w := range watchers {
				take(w)
				w.Close()
			}
			watchers = nil
		}
	})
}

func TestLargeJumpWakesEveryWatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLedger{}
		w := NewHub(func() Ledger { return l }).Watch("b/", 0)
		defer w.Close()
		l.add(false, slices.Repeat([]string{"a/"}, maxRead)...)
		if spans, _ := w.Take(); len(spans) > 0 {
			t.Errorf("after keys that the hub has read, the spans are %v", spans)
		}
		l.add(false, slices.Repeat([]string{"a/"}, maxRead+1)...)
		if spans, _ := w.Take(); !slices.Equal(spans, []Span{{maxRead, 2*maxRead + 1}}) {
			t.Errorf("after keys that the hub has not read, the spans are %v", spans)
		}
	})
}
