package discovery

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	callTimeout = 2 * time.Second
	// joinTimeout is how long a member spends on a join. The caller waits longer, to receive the
	// error.
	joinTimeout     = 5 * time.Second
	maxMessageBytes = 64 << 10
)

// Each side of a call sends one message.
type message struct {
	Card    Card          `json:"card"`
	Join    *joinRequest  `json:"join,omitempty"`
	Joined  *joinResponse `json:"joined,omitempty"`
	Refusal string        `json:"refusal,omitempty"` // why the join was rejected
	// IsUnprotected indicates that the join was rejected with ErrUnprotected.
	IsUnprotected bool `json:"unprotected,omitempty"`
}

// joinRequest asks to add the node on the card to the cluster.
type joinRequest struct {
	HTTPAddr  string `json:"http_addr"`
	NeedsKeys bool   `json:"needs_keys,omitempty"` // see Seeker.NeedsKeys
}

// joinResponse confirms that the caller is a member of the cluster on the card.
type joinResponse struct {
	NodeID   uint64            `json:"node_id"`
	LedgerID string            `json:"ledger_id"`
	Members  map[uint64]string `json:"members"` // raft addresses
}

func readMessage(r io.Reader) (m message, err error) {
	if err := json.NewDecoder(io.LimitReader(r, maxMessageBytes)).Decode(&m); err != nil {
		return m, err
	}
	return m, m.Card.Check()
}

// receiveMessage reads a message and checks its card against the connection's certificate.
func (f *Finder) receiveMessage(conn net.Conn) (message, error) {
	m, err := readMessage(conn)
	if secure, ok := conn.(*tls.Conn); ok && err == nil {
		err = f.o.Guard.Verify(m.Card.NodeID, secure.ConnectionState())
	}
	return m, err
}

// sendMessage writes a message with this node's current card.
func (f *Finder) sendMessage(conn net.Conn, m message) error {
	f.withLock(func(time.Duration) { m.Card = f.core.Card() })
	m.Card.Fenced = f.isFenced()
	return json.NewEncoder(conn).Encode(m)
}

// exchangeCards makes a call that the core has scheduled.
func (f *Finder) exchangeCards(ctx context.Context, addr string) {
	ctx, cancel := dial.WithTimeout(ctx, callTimeout)
	defer cancel()
	answer, err := f.callPeer(ctx, addr, message{})
	f.metrics.calls.Inc()
	if err != nil {
		f.metrics.failedCalls.Inc()
		f.updateAndWake(func(time.Duration) { f.core.Failed(addr, err) })
		return
	}
	f.updateAndWake(func(now time.Duration) { f.core.Answered(now, addr, answer.Card) })
}

func (f *Finder) callPeer(ctx context.Context, addr string, m message) (message, error) {
	conn, err := f.dial(ctx, addr)
	if err != nil {
		return message{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	host, welcome, err := transport.Visit(conn)
	if err != nil {
		return message{}, err
	}
	if !welcome {
		card := Card{Name: f.o.Self.Name, Addr: addr, NodeID: host.ID, State: State{Instance: host.Instance}, Closed: true}
		if !host.Bootstrapping {
			card.Cluster = host.Cluster.String()
		}
		return message{Card: card, Refusal: "that node has discovery disabled"}, nil
	}
	if err := f.sendMessage(conn, m); err != nil {
		return message{}, err
	}
	return f.receiveMessage(conn)
}

var errBeyondLoopback = errors.New("this node listens on loopback and does not call other addresses; set network.raft_addr")

func (f *Finder) dial(ctx context.Context, addr string) (net.Conn, error) {
	if f.o.Bound.Addr().IsLoopback() && config.Loopback(f.o.Self.Addr) && !config.Loopback(addr) {
		host, _, _ := net.SplitHostPort(addr) // validated by the core
		ips, err := f.lookUpPeer(ctx, host)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(ips, func(ip netip.Addr) bool { return !ip.IsLoopback() }) {
			return nil, errBeyondLoopback
		}
	}
	if f.o.Guard != nil {
		return f.o.Guard.DialAny(ctx, addr)
	}
	return dial.TCP(ctx, addr)
}

// lookUpPeer resolves the host of a call, without using up the call's timeout.
func (f *Finder) lookUpPeer(ctx context.Context, host string) ([]netip.Addr, error) {
	defer dial.PauseTimeouts(ctx)()
	ctx, cancel := context.WithTimeout(ctx, dial.LookupTimeout)
	defer cancel()
	return f.o.Resolver.LookupNetIP(ctx, "ip", host)
}

// Guest serves an incoming call. It is a transport.Guest.
func (f *Finder) Guest(ctx context.Context, conn net.Conn) error {
	m, err := f.receiveMessage(conn)
	if err != nil {
		return err
	}
	f.updateAndWake(func(now time.Duration) { f.core.Called(now, m.Card) })
	var answer message
	if m.Join != nil {
		if answer.Joined, err = f.handleJoin(ctx, conn, &m); err != nil {
			answer.Refusal = err.Error()
			answer.IsUnprotected = errors.Is(err, ErrUnprotected)
		}
	}
	return f.sendMessage(conn, answer)
}

func (f *Finder) handleJoin(ctx context.Context, conn net.Conn, m *message) (*joinResponse, error) {
	if m.Card.Name != f.o.Self.Name {
		return nil, errors.New("the joining node has another cluster.name")
	}
	if m.Join.NeedsKeys {
		// A node that found this out as a member would exit, and could cost the cluster its quorum.
		isProtected, err := f.o.IsProtected()
		if err != nil {
			return nil, err
		}
		if !isProtected {
			return nil, ErrUnprotected
		}
	}
	if err := conn.SetDeadline(time.Now().Add(joinTimeout + callTimeout)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	_, authenticated := conn.(*tls.Conn)
	result, err := f.o.Admit(ctx, nodeapi.JoinRequest{NodeID: m.Card.NodeID, Instance: m.Card.Instance, RaftAddr: m.Card.Addr,
		HTTPAddr: m.Join.HTTPAddr, Region: m.Card.Region, Learner: m.Card.Learner}, authenticated)
	if err != nil {
		return nil, err
	}
	a := &joinResponse{NodeID: result.NodeID, LedgerID: result.LedgerID, Members: map[uint64]string{}}
	for _, v := range result.Members {
		a.Members[v.NodeID] = v.RaftAddr
	}
	return a, nil
}
