package cluster

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A history records client operations and their results. Every write leaves a unique mark in the
// ledger: its value or, for a deletion, the key of an accompanying put. The ledger therefore shows
// which indeterminate attempts took effect.
type history struct {
	c         *e2e.Cluster
	nodes     []*e2e.Peer
	keys      int
	began     time.Time
	completed atomic.Int64 // completed operations

	mu  sync.Mutex
	ops []*e2e.Action
}

// run has clients send operations to random nodes until stop is closed and the last operation
// completes.
func (h *history) run(clients int, stop <-chan struct{}, seed uint64) {
	h.began = time.Now()
	var running sync.WaitGroup
	for id := range clients {
		client := e2e.NewHTTPClient(h.c.T)
		rnd := rand.New(rand.NewPCG(seed, uint64(id)))
		running.Go(func() {
			var known sync.Map // the newest seq that this client saw, by key
			for n := 0; !h.c.T.Failed(); n++ {
				select {
				case <-stop:
					return
				default:
				}
				h.do(client, h.next(rnd, id, n, &known), rnd, &known)
			}
		})
	}
	running.Wait()
}

// done returns the number of completed operations.
func (h *history) done() int { return int(h.completed.Load()) }

// count tallies the outcomes of the operations.
func (h *history) count() (acked, rejected, unsure, reads int) {
	for _, a := range h.ops {
		switch {
		case a.Kind == e2e.Read:
			reads++
		case a.Acked():
			acked++
		case a.Resolved:
			rejected++
		default:
			unsure++
		}
	}
	return
}

func (h *history) now() int64 { return int64(time.Since(h.began)) }

// next generates a random operation.
func (h *history) next(rnd *rand.Rand, client, n int, known *sync.Map) *e2e.Action {
	a := &e2e.Action{Kind: e2e.Put, Client: client, Key: fmt.Sprintf("key-%03d", rnd.IntN(h.keys)), Seq: -1,
		Mark: fmt.Sprintf("c%d-%d", client, n), Idem: rnd.IntN(2) == 0}
	switch roll := rnd.IntN(100); {
	case roll < 45:
		a.Kind = e2e.Read
	case roll < 55:
		a.Kind = e2e.Deletion
	case roll < 65:
		if seq, ok := known.Load(a.Key); ok {
			a.Kind, a.Match = e2e.Replace, seq.(int64)
		}
	}
	return a
}

// attemptTimeout is how long a client waits for a response. It exceeds the length of a pause, so
// that a paused node gets to respond to its queued requests.
const attemptTimeout = 5 * time.Second

// do performs and records one operation. It retries attempts that were definitely not applied, and
// indeterminate ones if the operation is idempotent.
func (h *history) do(client *http.Client, a *e2e.Action, rnd *rand.Rand, known *sync.Map) {
	method, path, body, headers := a.Request()
	deadline := time.Now().Add(e2e.WaitTimeout)
	a.Call = h.now()
	for {
		p := h.nodes[rnd.IntN(len(h.nodes))]
		a.Last, a.Node = h.now(), p.ID
		ans, v, err := p.Attempt(client, attemptTimeout, method, path, body, headers...)
		a.Ret = h.now()
		if v != e2e.NotApplied {
			a.Sent++
		}
		switch v {
		case e2e.Definite:
			a.Resolved = true
			if err := a.RecordResponse(ans); err != nil {
				h.c.T.Errorf("%s: %v: status %d: %.300s", ans.What, err, ans.Status, ans.Body)
			}
			if a.Seq >= 0 {
				known.Store(a.Key, a.Seq)
			}
		case e2e.Indeterminate:
			a.Unsure = true
		case e2e.Malformed:
			a.Unsure = true
			h.c.T.Errorf("%s: status %d: %.300s (%v)", ans.What, ans.Status, ans.Body, err)
		}
		again := v == e2e.NotApplied || v == e2e.Indeterminate && (a.Idem || a.Kind == e2e.Read)
		if !again || time.Now().After(deadline) {
			break
		}
		time.Sleep(time.Duration(1+rnd.IntN(20)) * time.Millisecond) // backoff, not synchronization
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, a)
	h.completed.Add(1)
}

// checkAgainstLedger compares the history with the quiescent ledger. Every acknowledged write must
// be at its seq, and the ledger must contain no duplicate, rejected or unknown write. It returns
// the seq of each write, keyed by mark.
func (h *history) checkAgainstLedger(t testing.TB, entries []e2e.Entry) map[string]int64 {
	t.Helper()
	at := make(map[string]int64)
	for i := range entries {
		e := &entries[i]
		key := e.DecodedKey(t)
		mark := ""
		switch {
		case e.Op == "put" && strings.HasPrefix(key, "key-"):
			mark = e.DecodedValue(t)
		case e.Op == "put" && strings.HasPrefix(key, "mark/"):
			mark = strings.TrimPrefix(key, "mark/")
			if i == 0 || entries[i-1].Op != "delete" {
				t.Fatalf("entry %d, %s, does not follow its deletion", e.Seq, key)
			}
		default:
			continue
		}
		if first, ok := at[mark]; ok {
			t.Fatalf("%s is duplicated: entries %d and %d", mark, first, e.Seq)
		}
		at[mark] = int64(e.Seq)
		if strings.HasPrefix(key, "mark/") {
			at[mark]-- // use the seq of the deletion
		}
	}
	known := make(map[string]bool)
	for _, a := range h.ops {
		if a.Kind == e2e.Read {
			continue
		}
		known[a.Mark] = true
		seq, there := at[a.Mark]
		switch {
		case a.Acked() && !there:
			t.Fatalf("lost: %s was acknowledged as entry %d by node %d and is not there", a, a.Seq, a.Node)
		case a.Acked() && seq != a.Seq:
			t.Fatalf("%s was acknowledged as entry %d by node %d and is entry %d", a, a.Seq, a.Node, seq)
		case !a.Acked() && !a.Unsure && there:
			t.Fatalf("%s was rejected by node %d with status %d, but is entry %d", a, a.Node, a.Status, seq)
		}
	}
	for mark, seq := range at {
		if !known[mark] {
			t.Fatalf("entry %d holds %s, which no client wrote", seq, mark)
		}
	}
	return at
}
