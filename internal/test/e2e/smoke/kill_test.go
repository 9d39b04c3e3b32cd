package smoke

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

const connections = 32

// TestKill repeatedly kills a node under load. Every acknowledged write must survive with its seq
// and time, every other write must be applied fully or not at all, and the root must match the
// entries.
func TestKill(t *testing.T) {
	const seed = 20
	kills := 20
	if e2e.RaceEnabled {
		kills = 6 // enough to detect data races
	}
	rnd := rand.New(rand.NewPCG(seed, 1))
	writers := make([]*writer, connections)
	for i := range writers {
		writers[i] = &writer{id: i, rnd: rand.New(rand.NewPCG(seed, uint64(100+i)))}
	}
	o := e2e.Options{Dir: t.TempDir(), Env: append(e2e.SmallFiles(), "SCRIBE_LOG_LEVEL=error")}
	for n := range kills {
		s := e2e.Start(t, o)
		verifyHistory(t, s, writers)
		writeUntilKill(t, s, writers, 1+rnd.Int64N(1200))
		if n%5 == 4 {
			// Kill it again during recovery.
			awaitRecovery(e2e.Launch(t, o), rnd.IntN(3)).Kill()
		}
	}
	s := e2e.Start(t, o)
	verifyHistory(t, s, writers)
	s.Seal()
	entries := verifyHistory(t, s, writers)
	checkProofs(t, s, entries, rnd)
	if st := s.Status(); st.FirstIndex == 1 {
		t.Error("no log file was ever dropped: the load is too small to show anything")
	}
	if n := e2e.CountMatching(entries, func(e *e2e.Entry) bool { return e.Op == "segment" }); n < kills {
		t.Errorf("only %d segments were made: the load is too small to show anything", n)
	}
	acked, lost := 0, 0
	for _, w := range writers {
		for _, op := range w.ops {
			if op.acked {
				acked++
			} else {
				lost++
			}
		}
	}
	t.Logf("%d kills: %d writes acknowledged, %d interrupted, %d entries", kills, acked, lost, len(entries))
}

// awaitRecovery waits until the node reaches a stage of startup: launched (0), locked (1) or
// listening (2).
func awaitRecovery(s *e2e.Process, stage int) *e2e.Process {
	s.T.Helper()
	switch stage {
	case 1:
		e2e.Eventually(s.T, func() string {
			if e2e.FileSize(s.Dir+"/LOCK") == 0 {
				return "the lock names no owner"
			}
			return ""
		})
	case 2:
		s.AwaitLine("  API ")
	}
	return s
}

// writeUntilKill runs the writers until the given number of writes is acknowledged, then kills the
// node.
func writeUntilKill(t *testing.T, s *e2e.Process, writers []*writer, until int64) {
	t.Helper()
	var acks atomic.Int64
	enough := make(chan struct{})
	client := e2e.PlainClient()
	defer client.CloseIdleConnections()
	var running sync.WaitGroup
	for _, w := range writers {
		running.Go(func() {
			for w.write(t, s, client) {
				if acks.Add(1) == until {
					close(enough)
				}
			}
		})
	}
	stopped := make(chan struct{})
	go func() {
		running.Wait()
		close(stopped)
	}()
	select {
	case <-enough:
	case <-stopped: // the node exited or responded wrongly; both are reported below
	}
	select {
	case <-s.Done:
		t.Fatalf("the node exited unexpectedly: %v\n%s", s.Cmd.ProcessState, s.Log.Tail(8<<10))
	default:
	}
	s.Kill()
	<-stopped
	if t.Failed() {
		t.FailNow()
	}
}

// verifyHistory checks the whole ledger against the operations of every writer.
func verifyHistory(t *testing.T, s *e2e.Process, writers []*writer) []e2e.Entry {
	t.Helper()
	entries := s.Replay()
	of := make([][]*e2e.Entry, len(writers))
	for i := range entries {
		e := &entries[i]
		if e.Op == "segment" {
			continue
		}
		var id int
		if _, err := fmt.Sscanf(e.DecodedKey(t), "w%d/", &id); err != nil || id >= len(writers) {
			t.Fatalf("entry %d has a key that no writer used: %q", e.Seq, e.DecodedKey(t))
		}
		of[id] = append(of[id], e)
	}
	for i, w := range writers {
		w.verify(t, of[i])
	}
	return entries
}

// checkProofs verifies the proofs of a few entries.
func checkProofs(t *testing.T, s *e2e.Process, entries []e2e.Entry, rnd *rand.Rand) {
	t.Helper()
	for range 50 {
		e := &entries[rnd.IntN(len(entries))]
		if e.Op == "segment" {
			continue
		}
		var p e2e.Proof
		s.Get(fmt.Sprintf("/verify/%s?seq=%d", e.DecodedKey(t), e.Seq)).WantStatus(200).Decode(&p)
		p.Check(t, e)
		if p.Segment == nil {
			t.Fatalf("entry %d is in no segment after a seal", e.Seq)
		}
	}
}

// A writer generates the load of one connection. It sends one operation at a time on its own keys.
// Each operation is unique, so the ledger can be checked against the writer's record.
type writer struct {
	id   int
	rnd  *rand.Rand
	ops  []*operation
	live []string // acknowledged keys that were not touched since
}

// An operation is one write request and its outcome.
type operation struct {
	writes []write
	idem   string // Idempotency-Key; empty for none
	path   string
	method string
	body   string
	acked  bool
	seq    uint64 // as acknowledged, of the first write
	time   string // as acknowledged
}

type write struct{ op, key, value string }

// next generates an operation. After a kill, it repeats the interrupted one if that is safe.
func (w *writer) next() *operation {
	if n := len(w.ops); n > 0 && !w.ops[n-1].acked && w.ops[n-1].idem != "" {
		return w.ops[n-1]
	}
	n := len(w.ops)
	op := &operation{}
	if w.rnd.IntN(2) == 0 {
		op.idem = fmt.Sprintf("w%d-%d", w.id, n)
	}
	value := func() string {
		return fmt.Sprintf("%d of %d %s", n, w.id, strings.Repeat("x", w.rnd.IntN(1500)))
	}
	fresh := fmt.Sprintf("w%d/%d", w.id, n)
	switch roll := w.rnd.IntN(10); {
	case roll < 2 && len(w.live) > 0:
		op.method, op.path = "DELETE", "/v1/kv/"+w.takeLiveKey()
		op.writes = []write{{"delete", strings.TrimPrefix(op.path, "/v1/kv/"), ""}}
	case roll < 4:
		op.method, op.path = "POST", "/v1/batch"
		op.writes = []write{{"put", fresh + "/a", value()}, {"put", fresh + "/b", value()}}
		if len(w.live) > 0 {
			op.writes = append(op.writes, write{"delete", w.takeLiveKey(), ""})
		}
		var ops []string
		for _, x := range op.writes {
			if x.op == "put" {
				ops = append(ops, fmt.Sprintf(`{"op":"put","key":%q,"value":%q}`, x.key, x.value))
			} else {
				ops = append(ops, fmt.Sprintf(`{"op":"delete","key":%q}`, x.key))
			}
		}
		op.body = `{"ops":[` + strings.Join(ops, ",") + `]}`
	default:
		key := fresh
		if roll < 6 {
			key = fmt.Sprintf("w%d/hot", w.id)
		}
		op.method, op.path, op.body = "PUT", "/v1/kv/"+key, value()
		op.writes = []write{{"put", key, op.body}}
	}
	w.ops = append(w.ops, op)
	return op
}

// takeLiveKey removes a key from the live set permanently, whatever the outcome of its deletion.
func (w *writer) takeLiveKey() string {
	i := w.rnd.IntN(len(w.live))
	key := w.live[i]
	w.live[i] = w.live[len(w.live)-1]
	w.live = w.live[:len(w.live)-1]
	return key
}

// write performs one operation and reports whether it was acknowledged.
func (w *writer) write(t *testing.T, s *e2e.Process, c *http.Client) bool {
	op := w.next()
	var headers []string
	if op.idem != "" {
		headers = append(headers, "Idempotency-Key", op.idem)
	}
	if op.method == "POST" {
		headers = append(headers, "Content-Type", "application/json")
	}
	a, err := s.Try(c, op.method, op.path, []byte(op.body), headers...)
	for err == nil && a.Status == http.StatusServiceUnavailable && a.Header.Get("Retry-After") != "" {
		time.Sleep(time.Duration(1+w.rnd.IntN(5)) * time.Millisecond) // not applied; back off and retry
		a, err = s.Try(c, op.method, op.path, []byte(op.body), headers...)
	}
	if err != nil {
		return false // interrupted by the kill
	}
	var got struct {
		e2e.Receipt
		FirstSeq uint64 `json:"first_seq"`
		LastSeq  uint64 `json:"last_seq"`
		Count    int    `json:"count"`
	}
	if a.Status != 200 && a.Status != 201 {
		t.Errorf("%s: status %d: %s", a.What, a.Status, a.Body)
		return false
	}
	a.Decode(&got)
	op.acked, op.time, op.seq = true, got.Time, got.Seq+got.FirstSeq
	for _, x := range op.writes {
		if x.op == "put" && !strings.HasSuffix(x.key, "/hot") {
			w.live = append(w.live, x.key)
		}
	}
	if len(w.ops)%8 == 0 {
		return w.readBack(t, s, c, op)
	}
	return true
}

// readBack reads the first put of an acknowledged operation. No other writer uses its key.
func (w *writer) readBack(t *testing.T, s *e2e.Process, c *http.Client, op *operation) bool {
	x := op.writes[0]
	if x.op != "put" {
		return true
	}
	a, err := s.Try(c, "GET", "/v1/kv/"+x.key, nil)
	if err != nil {
		return false
	}
	if a.Status != 200 || string(a.Body) != x.value || a.Header.Get("X-Scribe-Seq") != fmt.Sprint(op.seq) {
		t.Errorf("%s: status %d, seq %s after entry %d was acknowledged", a.What, a.Status, a.Header.Get("X-Scribe-Seq"), op.seq)
		return false
	}
	return true
}

// verify matches the writer's ledger entries with its operations. Both are in the same order, since
// operations are sequential.
func (w *writer) verify(t *testing.T, entries []*e2e.Entry) {
	t.Helper()
	for n, op := range w.ops {
		why := op.mismatch(t, entries)
		if why == "" {
			entries = entries[len(op.writes):]
			continue
		}
		if op.acked {
			t.Fatalf("writer %d, operation %d, acknowledged as entry %d at %s: %s", w.id, n, op.seq, op.time, why)
		}
	}
	if len(entries) > 0 {
		e := entries[0]
		t.Fatalf("writer %d: entry %d (%s %s) is unknown, duplicated or part of an incomplete batch", w.id, e.Seq, e.Op,
			e.DecodedKey(t))
	}
}

// mismatch describes why entries do not start with this operation, or returns "" if they do.
func (op *operation) mismatch(t *testing.T, entries []*e2e.Entry) string {
	if len(entries) < len(op.writes) {
		return "it is missing"
	}
	for i, x := range op.writes {
		e := entries[i]
		switch {
		case e.Op != x.op || e.DecodedKey(t) != x.key || e.DecodedValue(t) != x.value:
			return fmt.Sprintf("entry %d is %s %s of %d bytes, want %s %s", e.Seq, e.Op, e.DecodedKey(t), e.Size, x.op, x.key)
		case e.Seq != entries[0].Seq+uint64(i):
			return fmt.Sprintf("entry %d is not contiguous with its batch at entry %d", e.Seq, entries[0].Seq)
		case op.acked && (entries[0].Seq != op.seq || e.Time != op.time):
			return fmt.Sprintf("it is at entry %d, %s", entries[0].Seq, e.Time)
		}
	}
	return ""
}
