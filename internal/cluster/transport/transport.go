package transport

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/raft"
)

// A Transport manages one node's connections to its peers. It is safe for concurrent use.
type Transport struct {
	o       Options
	quiet   logLimiter // limits log lines about peers and this node
	metrics metrics
	// unknownLog separately limits the log lines that anyone can trigger, so that they cannot
	// suppress the others.
	unknownLog logLimiter
	inboundLog *logflow.Limiter                 // bounds the rate and length of all lines about inbound connections
	peers      atomic.Pointer[map[uint64]*peer] // modified only by setTable
	wg         sync.WaitGroup                   // all goroutines
	ctx        context.Context                  // canceled by Close
	stop       context.CancelFunc

	mu       sync.Mutex
	handler  Handler // nil until Start
	closed   bool
	conns    map[*inbound]struct{} // open inbound connections
	accepted uint64                // total inbound connections so far
	current  map[source]*inbound   // connections whose hello was accepted
	calls    map[string]int        // calls in flight, by address
}

// New returns a Transport. If Options.Handler is set, it starts accepting connections. It dials no
// peer until SetPeers.
func New(o Options) (*Transport, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	t := &Transport{
		o:          o,
		inboundLog: logflow.NewLimiter(o.Logger, "inbound peer connections", 1),
		conns:      make(map[*inbound]struct{}),
		current:    make(map[source]*inbound),
	}
	t.ctx, t.stop = context.WithCancel(context.Background())
	if err := t.metrics.register(t); err != nil {
		t.stop()
		return nil, err
	}
	if o.Handler != nil {
		if err := t.Start(o.Handler); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// Start starts accepting connections on a Transport that was created without a Handler. It may be
// called only once.
func (t *Transport) Start(h Handler) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.closed:
		return ErrClosed
	case h == nil || t.handler != nil:
		return errors.New("transport: Start requires a Handler and may be called only once")
	}
	t.handler = h
	t.wg.Go(t.acceptLoop)
	return nil
}

// Addr returns the listener's address.
func (t *Transport) Addr() net.Addr { return t.o.Listener.Addr() }

// SetPeers sets the members, ignoring this node. Other peers are removed and their queues dropped.
// A removed node that still considers this node a member can receive replies for as long as it
// stays connected.
func (t *Transport) SetPeers(members []raft.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return
	}
	named := make(map[uint64]bool, len(members))
	for _, m := range members {
		if m.ID == t.o.ID || m.ID == 0 {
			continue
		}
		named[m.ID] = true
		if p := t.peerTable()[m.ID]; p != nil {
			p.markListed(m.RaftAddr)
		} else {
			t.addPeer(m.ID, true, m.RaftAddr, "")
		}
		t.peerTable()[m.ID].location.Store(t.placementOf(m))
		t.recheckAdmission(m.ID)
	}
	for id, p := range t.peerTable() {
		switch {
		case named[id]:
		case p.inbound == 0:
			t.dropPeer(p)
		default:
			p.markUnlisted()
		}
	}
}

// Send queues a message for m.To. A message that cannot be queued is dropped and counted.
func (t *Transport) Send(m raft.Message) {
	c := Messages
	if m.Kind.CarriesEntries() {
		c = Entries
	}
	t.send(m.To, c, item{kind: kindMessage, size: messageBytes(m), message: m})
}

// SendRequest queues a request and takes ownership of payload. A request of at least
// raft.LargeBytes may be overtaken by smaller ones. A false result means that the request will not
// be sent.
func (t *Transport) SendRequest(to uint64, payload []byte) bool {
	c := Messages
	if len(payload) >= raft.LargeBytes {
		c = Entries
	}
	return t.send(to, c, item{kind: kindRequest, size: len(payload) + frameHeader, payload: payload})
}

// SendBulk queues a payload of at most MaxBulkBytes and takes ownership of it. A false result means
// that the payload will not be sent, because the queue is full or the peer is unknown or
// unreachable.
func (t *Transport) SendBulk(to uint64, payload []byte) bool {
	return t.send(to, Bulk, item{kind: kindBulk, size: len(payload) + frameHeader, payload: payload})
}

func (t *Transport) send(to uint64, c Class, it item) bool {
	p := t.peerTable()[to]
	if p == nil {
		t.metrics.noPeer[c-Messages].Add(1)
		return false
	}
	return p.stream(c).send(it)
}

// Close closes all connections, drops queued frames, and waits for all goroutines to exit.
func (t *Transport) Close() error {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		t.wg.Wait()
		return nil
	}
	t.closed = true
	t.stop()
	err := t.o.Listener.Close()
	for in := range t.conns {
		in.closeWith(ErrClosed)
	}
	for _, p := range t.peerTable() {
		t.dropPeer(p)
	}
	t.mu.Unlock()
	t.wg.Wait()
	t.metrics.unregister()
	return err
}

// sortedIDs returns the IDs in a peer table in ascending order.
func sortedIDs(table map[uint64]*peer) []uint64 {
	return slices.Sorted(maps.Keys(table))
}

// notifyBroken reports that frames of class c to or from a peer may have been lost.
func (t *Transport) notifyBroken(peer uint64, c Class) {
	if c != Bulk && t.o.Broken != nil {
		t.o.Broken(peer)
	}
}

// notifyMoving reports that a large frame to or from a peer is making progress. It does nothing
// once the peer's Messages connection has closed, because the network may keep delivering data from
// a process that has exited.
func (t *Transport) notifyMoving(peer uint64) {
	if t.o.Moving == nil {
		return
	}
	t.mu.Lock()
	there := t.current[source{peer, Messages}] != nil
	t.mu.Unlock()
	if there {
		t.o.Moving(peer)
	}
}
