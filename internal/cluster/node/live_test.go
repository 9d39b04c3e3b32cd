package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// A hub connects nodes that run with their goroutines in one process.
type hub struct {
	mu    sync.RWMutex
	nodes map[uint64]*Node
}

func (h *hub) node(id uint64) *Node {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.nodes[id]
}

type link struct {
	h    *hub
	from uint64
}

func (l link) SetPeers([]raft.Member) {}

func (l link) Send(m raft.Message) {
	if n := l.h.node(m.To); n != nil {
		if m, err := raft.ParseMessage(raft.AppendMessage(nil, m)); err == nil {
			n.Receive(m)
		}
	}
}

func (l link) SendRequest(to uint64, payload []byte) bool {
	n := l.h.node(to)
	if n != nil {
		n.ReceiveRequest(l.from, payload)
	}
	return n != nil
}

func (l link) SendBulk(to uint64, payload []byte) bool {
	n := l.h.node(to)
	if n != nil {
		n.ReceiveBulk(l.from, payload)
	}
	return n != nil
}

func (h *hub) open(t *testing.T, id uint64, fsys vfs.FS, initial []Founder) *Node {
	t.Helper()
	return h.openWith(t, id, fsys, initial, func(*Options) {})
}

func (h *hub) openWith(t *testing.T, id uint64, fsys vfs.FS, initial []Founder, edit func(*Options)) *Node {
	t.Helper()
	opts := testOptions(fsys)
	opts.NodeID, opts.Initial, opts.Network = id, initial, link{h, id}
	opts.RaftAddr, opts.HTTPAddr, opts.Heartbeat = raftAddr(id), httpAddr(id), 10*time.Millisecond
	edit(&opts)
	writeAgreement(t, opts.FS, opts)
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	h.mu.Lock()
	h.nodes[id] = n
	h.mu.Unlock()
	return n
}

func (h *hub) close(t *testing.T, id uint64) {
	t.Helper()
	h.mu.Lock()
	n := h.nodes[id]
	delete(h.nodes, id)
	h.mu.Unlock()
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}

// TestRollingRestart retires and restarts each node in turn while clients write and read through
// the others. No acknowledged write may be lost, no read may be stale, and every write must
// eventually succeed.
func TestRollingRestart(t *testing.T) {
	h := &hub{nodes: make(map[uint64]*Node)}
	disks := make(map[uint64]vfs.FS)
	var initial []Founder
	for id := uint64(1); id <= 3; id++ {
		disks[id] = vfs.NewMem()
		initial = append(initial, Founder{NodeID: id, RaftAddr: raftAddr(id)})
	}
	for _, f := range initial {
		h.open(t, f.NodeID, disks[f.NodeID], initial)
	}
	var stop atomic.Bool
	var wg sync.WaitGroup
	for client := range 6 {
		wg.Go(func() { h.runClient(t, client, &stop) })
	}
	for id := uint64(1); id <= 3; id++ {
		h.awaitReady(t)
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		h.node(id).Retire(ctx)
		cancel()
		if h.node(id).Status().Role == "leader" {
			t.Errorf("node %d is still the leader after Retire", id)
		}
		h.close(t, id)
		h.open(t, id, disks[id], initial)
	}
	h.awaitReady(t)
	stop.Store(true)
	wg.Wait()
	for id := uint64(1); id <= 3; id++ { // on the leader and on the followers
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		if _, err := h.node(id).Write(ctx, put("sealed", fmt.Sprint(id))); err != nil {
			t.Errorf("write through node %d: %v", id, err)
		}
		if r, err := h.node(id).Seal(ctx); err != nil || len(r.Segments) == 0 {
			t.Errorf("seal through node %d: %+v, %v", id, r, err)
		}
		cancel()
	}
	for id := uint64(1); id <= 3; id++ {
		h.close(t, id)
	}
}

func (h *hub) awaitReady(t *testing.T) {
	t.Helper()
	for id := uint64(1); id <= 3; id++ {
		select {
		case <-h.node(id).Ready():
		case <-h.node(id).Failed():
			t.Fatalf("node %d failed: %v", id, h.node(id).Err())
		case <-time.After(20 * time.Second):
			t.Fatalf("node %d did not become ready: %+v", id, h.node(id).Status())
		}
	}
}

// runClient repeatedly writes one key through rotating nodes, retries with the same idempotency key
// after an error, and reads each write back through another node.
func (h *hub) runClient(t *testing.T, client int, stop *atomic.Bool) {
	key := fmt.Sprint("client-", client)
	for i := 0; !stop.Load(); i++ {
		value := fmt.Sprint(i)
		cmd := put(key, value)
		cmd.IdempotencyKey = fmt.Sprintf("%d-%d", client, i)
		began := time.Now()
		for try := 0; ; try++ {
			n := h.node(uint64((client+i+try)%3 + 1))
			if n == nil {
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			_, err := n.Write(ctx, cmd)
			cancel()
			if err == nil {
				break
			}
			var u *nodeapi.Unavailable
			if !errors.As(err, &u) && !errors.Is(err, ledger.ErrClosed) {
				t.Errorf("write: %v", err)
				return
			}
			if time.Since(began) > 20*time.Second {
				t.Errorf("a write keeps failing: %v", err)
				return
			}
		}
		for try := 0; ; try++ {
			n := h.node(uint64((client+i+try+1)%3 + 1))
			if n == nil {
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			err := n.Barrier(ctx)
			cancel()
			if err != nil {
				if time.Since(began) > 20*time.Second {
					t.Errorf("reads keep failing: %v", err)
					return
				}
				continue
			}
			e, err := n.Ledger().Get([]byte(key), ledger.Selector{})
			if errors.Is(err, ledger.ErrClosed) {
				continue
			}
			if err != nil || string(e.Value) != value {
				t.Errorf("client %d wrote %s and reads %v, %v", client, value, e, err)
			}
			break
		}
	}
}
