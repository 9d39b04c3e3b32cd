package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// Fill writes the given amount of incompressible data.
func (c *Cluster) Fill(name string, bytes int64, nodes ...*Peer) {
	c.T.Helper()
	const size, clients = 256 << 10, 8
	body := Noise(size, name)
	var running sync.WaitGroup
	for id := range clients {
		client := NewHTTPClient(c.T)
		running.Go(func() {
			value := append([]byte(nil), body...)
			for i := id; int64(i)*size < bytes && !c.T.Failed(); i += clients {
				// Make every block of every value unique.
				for at := 0; at+8 <= size; at += 64 {
					copy(value[at:], fmt.Sprintf("%08x", i+at))
				}
				key := fmt.Sprintf("%s/%d", name, i)
				for n := 0; ; n++ {
					p := nodes[(i+n)%len(nodes)]
					a, v, err := p.Attempt(client, WaitTimeout, "PUT", "/v1/kv/"+url.PathEscape(key), value, "Idempotency-Key", key)
					if v == Definite && a.Status == 201 {
						break
					}
					if v == Definite || v == Malformed || n > 1000 {
						c.T.Errorf("fill: %+v, %v", a, err)
						return
					}
					time.Sleep(10 * time.Millisecond) // back off under overload
				}
			}
		})
	}
	running.Wait()
	if c.T.Failed() {
		c.T.FailNow()
	}
}

// Traffic is a steady load of writes that must all succeed. Each writer sends one write at a time
// with a unique idempotency key, and retries it on the next node until it is acknowledged.
type Traffic struct {
	C       *Cluster
	name    string
	size    int
	Stop    chan struct{}
	Running sync.WaitGroup
	stalls  machineStalls

	Mu     sync.Mutex
	nodes  []*Peer       // targets of the writes
	pause  time.Duration // after each write
	Period time.Duration // average interval between a writer's writes; 0 for unpaced
	Acks   []Ack
}

// Ack is one acknowledged write.
type Ack struct {
	Key, Value string
	seq        uint64
	Call, Done time.Time // first attempt sent, acknowledgement received
	last       time.Time // when the acknowledged attempt was sent
	Attempts   int
	by         *Peer
}

// StartTraffic starts writers against nodes, each beginning with a different node.
func (c *Cluster) StartTraffic(name string, writers, size int, nodes ...*Peer) *Traffic {
	c.T.Helper()
	f := &Traffic{C: c, name: name, size: size, Stop: make(chan struct{}), nodes: nodes}
	for id := range writers {
		client := NewHTTPClient(c.T)
		f.Running.Go(func() { f.write(client, id) })
	}
	f.Running.Go(func() { f.stalls.watch(c.T, f.Stop) })
	c.T.Cleanup(func() { f.End() })
	return f
}

// SetTargets changes the nodes that receive writes.
func (f *Traffic) SetTargets(nodes ...*Peer) {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.nodes = nodes
}

// SetPause makes each writer pause after a write, so that a long test can still read back all
// entries.
func (f *Traffic) SetPause(pause time.Duration) {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.pause = pause
}

func (f *Traffic) Target(turn int) *Peer {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	return f.nodes[turn%len(f.nodes)]
}

// write runs one writer. It stops only between writes.
func (f *Traffic) write(client *http.Client, id int) {
	rnd := rand.New(rand.NewPCG(uint64(id), 77))
	turn, due := id, time.Now()
	for n := 0; ; n++ {
		select {
		case <-f.Stop:
			return
		default:
		}
		key := fmt.Sprintf("%s/w%d/%d", f.name, id, n)
		w := Ack{Key: key, Value: fmt.Sprintf("%d of %d %s", n, id, strings.Repeat("x", rnd.IntN(f.size+1))), Call: time.Now()}
		if !f.writeUntilAcked(client, &w, &turn, rnd) {
			return
		}
		f.Mu.Lock()
		f.Acks = append(f.Acks, w)
		due = due.Add(f.Period)
		pause := max(f.pause, time.Until(due))
		f.Mu.Unlock()
		time.Sleep(pause)
	}
}

// writeUntilAcked retries one write until it is acknowledged.
func (f *Traffic) writeUntilAcked(client *http.Client, w *Ack, turn *int, rnd *rand.Rand) bool {
	deadline := time.Now().Add(WaitTimeout)
	for {
		w.Attempts++
		w.by, w.last = f.Target(*turn), time.Now()
		a, v, err := w.by.Attempt(client, WaitTimeout, "PUT", "/v1/kv/"+url.PathEscape(w.Key), []byte(w.Value), "Idempotency-Key", w.Key)
		switch {
		case v == Definite && a.Status == 201:
			w.Done = time.Now()
			var r Receipt
			if err := a.Read(&r); err != nil {
				f.C.T.Errorf("%s: %v", a.What, err)
				return false
			}
			w.seq = r.Seq
			return true
		case v == Definite || v == Malformed:
			f.C.T.Errorf("%s: status %d: %.300s (%v)", a.What, a.Status, a.Body, err)
			return false
		case time.Now().After(deadline):
			if a != nil {
				err = fmt.Errorf("status %d: %.300s", a.Status, a.Body)
			}
			f.C.T.Errorf("the write of %s was not acknowledged in %v and %d attempts; last, at node %d: %v", w.Key, WaitTimeout,
				w.Attempts, w.by.ID, err)
			return false
		}
		*turn++
		time.Sleep(time.Duration(1+rnd.IntN(10)) * time.Millisecond) // backoff, not synchronization
	}
}

// End stops the writers and waits for the writes in flight.
func (f *Traffic) End() {
	select {
	case <-f.Stop:
	default:
		close(f.Stop)
	}
	f.Running.Wait()
}

// AcksSince returns the writes acknowledged after from, in order of acknowledgement.
func (f *Traffic) AcksSince(from time.Time) []Ack {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	var out []Ack
	for _, a := range f.Acks {
		if a.Done.After(from) {
			out = append(out, a)
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Done.Before(out[j].Done) })
	return out
}

// AwaitAck waits until a write first sent after from is acknowledged, and returns it.
func (f *Traffic) AwaitAck(from time.Time) (first Ack) {
	f.C.T.Helper()
	Eventually(f.C.T, func() string {
		f.Mu.Lock()
		defer f.Mu.Unlock()
		found := false
		for i := len(f.Acks) - 1; i >= 0 && f.Acks[i].Done.After(from); i-- {
			if a := f.Acks[i]; a.Call.After(from) && (!found || a.Done.Before(first.Done)) {
				first, found = a, true
			}
		}
		if !found {
			return "no write is acknowledged"
		}
		return ""
	})
	return first
}

// TimeBetween returns the time between from and to in which the machine was not stalled.
func (f *Traffic) TimeBetween(from, to time.Time) time.Duration {
	return to.Sub(from) - f.stalls.within(from, to)
}

// LongestGap returns the longest time without an acknowledgement between from and to, and its
// offset from from. It does not count the time in which the whole machine was stalled.
func (f *Traffic) LongestGap(from, to time.Time) (longest time.Duration, at time.Duration) {
	last := from
	look := func(next time.Time) {
		if d := f.TimeBetween(last, next); d > longest {
			longest, at = d, last.Sub(from)
		}
		last = next
	}
	for _, a := range f.AcksSince(from) {
		if a.Done.After(to) {
			break
		}
		look(a.Done)
	}
	look(to)
	return longest, at
}

// Verify checks that the ledger has every acknowledged write exactly once at its seq, and no other
// write of this traffic.
func (f *Traffic) Verify(t testing.TB, entries []Entry) {
	t.Helper()
	at := make(map[string]*Entry)
	for i := range entries {
		e := &entries[i]
		key := e.DecodedKey(t)
		if !strings.HasPrefix(key, f.name+"/") {
			continue
		}
		if at[key] != nil {
			t.Fatalf("the write of %s is duplicated: entries %d and %d", key, at[key].Seq, e.Seq)
		}
		at[key] = e
	}
	for _, a := range f.Acks {
		e := at[a.Key]
		switch {
		case e == nil:
			t.Fatalf("the write of %s, acknowledged as entry %d by node %d after %d attempts, is not there", a.Key, a.seq, a.by.ID,
				a.Attempts)
		case e.Seq != a.seq || e.DecodedValue(t) != a.Value:
			t.Fatalf("the write of %s, acknowledged as entry %d, is entry %d", a.Key, a.seq, e.Seq)
		}
		delete(at, a.Key)
	}
	for key, e := range at {
		t.Fatalf("entry %d, %s, was never acknowledged", e.Seq, key)
	}
}

// Quantile returns the q-quantile of a sorted list, or 0 if it is empty.
func Quantile(sorted []time.Duration, q float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(q*float64(len(sorted))))]
}

// WriteAndProve writes n keys and checks the plain newest-version and range proofs of each.
func (s *Process) WriteAndProve(verifier, prefix string, n int) {
	s.T.Helper()
	for i := range n {
		key := fmt.Sprint(prefix, i)
		s.Put(key, "v")
		l, err := client.CheckLatest(s.Get("/v1/proof/latest/"+key).WantStatus(200).Body, client.LatestClaim{Key: key, Verifiers: []string{verifier}})
		if err != nil || !l.Live() {
			s.T.Fatalf("%s: %+v, %v", key, l, err)
		}
		p, err := client.CheckComplete(s.Get("/v1/proof/range?start="+prefix).WantStatus(200).Body,
			client.CompleteClaim{Start: prefix, Verifiers: []string{verifier}})
		if err != nil || len(p.Newest) != i+1 {
			s.T.Fatalf("the range of %d keys: %+v, %v", i+1, p, err)
		}
	}
}
