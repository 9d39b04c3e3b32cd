package node

import (
	"errors"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/raft"
)

// A Network carries messages and requests to the other members. Its methods must be safe for
// concurrent use and must not block. Delivery is at most once and in order, except that large
// payloads may be overtaken. Only performance depends on the order.
type Network interface {
	// SetPeers sets the permitted destinations: all known members except this node. Addresses may
	// change. Connections to other nodes are closed.
	SetPeers(peers []raft.Member)
	// Send sends a Raft message. It may drop the message, and counts it if it does.
	Send(m raft.Message)
	// SendRequest sends payload and takes ownership of it. If it returns false, the payload was
	// definitely not sent and still belongs to the caller.
	SendRequest(to uint64, payload []byte) bool
	// SendBulk sends payload on a separate channel, so that it does not delay messages. It returns
	// false if the queue is full or the peer is unknown.
	SendBulk(to uint64, payload []byte) bool
}

// noNetwork is the Network of a node that is not connected.
type noNetwork struct{}

func (noNetwork) SetPeers([]raft.Member) {}

func (noNetwork) Send(raft.Message) {}

func (noNetwork) SendRequest(uint64, []byte) bool { return false }

func (noNetwork) SendBulk(uint64, []byte) bool { return false }

// peerNetwork is a Network that delegates to the node's current network, which Connect can replace.
// It also exposes the optional methods of that network. It is safe for concurrent use.
type peerNetwork struct {
	opts *Options

	network atomic.Pointer[Network] // never nil
}

func (pn *peerNetwork) current() Network { return *pn.network.Load() }

func (pn *peerNetwork) SetPeers(peers []raft.Member) { pn.current().SetPeers(peers) }

func (pn *peerNetwork) Send(m raft.Message) { pn.current().Send(m) }

func (pn *peerNetwork) SendRequest(to uint64, payload []byte) bool {
	return pn.current().SendRequest(to, payload)
}

func (pn *peerNetwork) SendBulk(to uint64, payload []byte) bool {
	return pn.current().SendBulk(to, payload)
}

// sendSecret sends a private signing key. Only a network that encrypts traffic and authenticates
// members has a SendSecret method. On any other network, sendSecret returns false.
func (pn *peerNetwork) sendSecret(to uint64, payload []byte) bool {
	net, ok := pn.current().(interface {
		SendSecret(to uint64, payload []byte) bool
	})
	return ok && net.SendSecret(to, payload)
}

// call sends a request to a node of any cluster, passes the reply to done, and then calls wake. If
// the network does not support calls, it only calls done(nil).
func (pn *peerNetwork) call(to uint64, addr string, payload []byte, done func([]byte), wake func()) {
	switch net := pn.current().(type) {
	case interface {
		Call(to uint64, addr string, payload []byte, done func([]byte))
	}:
		net.Call(to, addr, payload, func(reply []byte) { done(reply); wake() })
	default:
		done(nil)
	}
}

// peerLevel returns the feature level that a member has announced. isKnown is false if the member
// has announced none or the network does not track levels.
func (pn *peerNetwork) peerLevel(id uint64) (level uint16, isKnown bool) {
	if id == pn.opts.NodeID {
		return pn.opts.level, true
	}
	if net, ok := pn.current().(interface {
		PeerLevel(id uint64) (uint16, bool)
	}); ok {
		return net.PeerLevel(id)
	}
	return 0, false
}

// levels returns peerLevel as a membership.Levels.
func (pn *peerNetwork) levels() membership.Levels { return pn.peerLevel }

// Connect sets the node's network, replacing Options.Network. It is meant for a transport that
// needs the node's cluster ID and instance before it can be created.
func (n *Node) Connect(to Network) {
	n.net.network.Store(&to)
	if n.rebuilding.Load() { // the raft loop, which normally sets the peers, is not running yet
		to.SetPeers(n.rebuilder.knownPeers())
	}
	n.inbox.noteReconnected()
	n.inbox.wake()
}

// Admit returns an error if a peer's connection must be rejected because the peer was removed from
// the cluster. Removal is permanent. It admits an unknown peer, and a peer with an unexpected
// instance, because this node may be behind and unaware of a replacement (Raft thesis §4.1). The
// transport calls it during the handshake.
func (n *Node) Admit(from, instance uint64) error {
	if n.status.Load().Members.HasLeft(from, instance) {
		return errors.New(removedReason(from))
	}
	return nil
}

// Refused notifies the node that a peer has rejected its connection. The leader's verdict takes
// precedence, so the rejection is recorded only while no leader is known. A node has no other way
// to learn that its data was replaced, or that it was removed while it was down. The transport may
// call Refused from any goroutine.
func (n *Node) Refused(peer uint64, reason string) {
	n.failover.NoteRejection(peer)
	if f := n.identity.Record.Failover; n.failover.Passive() || (f != nil && n.status.Load().Term <= f.Term) {
		return // the survivors of a failover switch to the new cluster one at a time
	}
	if st := n.status.Load(); st != nil && st.Leader == 0 && n.health.rejection.Load() == nil {
		// Record only the first rejection, because the other peers will give the same reason.
		n.health.setRejected(reason)
	}
}

// Broken notifies the node that a connection that carried requests to or from peer has ended, so
// requests in either direction may have been lost. Calling it is optional.
func (n *Node) Broken(peer uint64) {
	if n.rebuilding.Load() {
		return
	}
	n.inbox.noteBroken(peer)
	n.inbox.wake()
}

// Moving notifies the node that a large message or request to or from peer is making progress.
func (n *Node) Moving(peer uint64) {
	if n.rebuilding.Load() {
		return
	}
	n.inbox.noteTransferring(peer)
	n.inbox.wake()
}

// Receive delivers a Raft message from a peer. It does not block. If the inbox is full, the message
// is dropped, which Raft tolerates.
func (n *Node) Receive(m raft.Message) {
	size := int64(frameOverhead)
	for i := range m.Entries {
		size += int64(len(m.Entries[i].Data))
	}
	n.deliverFrame(frame{message: m, from: m.From, bytes: size})
}

// ReceiveRequest delivers a request that a peer sent with SendRequest. The node takes ownership of
// payload.
func (n *Node) ReceiveRequest(from uint64, payload []byte) {
	if n.queries.handleRequest(from, payload) {
		return
	}
	n.deliverFrame(frame{from: from, request: payload, bytes: frameOverhead + int64(len(payload))})
}

// ReceiveBulk delivers a payload that a peer sent with SendBulk. The node takes ownership of
// payload.
func (n *Node) ReceiveBulk(from uint64, payload []byte) {
	n.detector.NoteContact(from) // a rebuilding member sends nothing else
	n.copier.Receive(from, payload)
}

// ReceiveSecret delivers a payload that a peer sent with SendSecret. The node takes ownership of
// payload.
func (n *Node) ReceiveSecret(from uint64, payload []byte) {
	if _, isMember := n.status.Load().Members.Get(from); n.rebuilding.Load() || !isMember {
		return
	}
	if err := n.signer.DeliverSecret(from, payload); err != nil {
		n.metrics.badRequests.Inc()
		n.opts.Logger.Warn("received an invalid signing key from a peer", "from", from)
	}
}

// ReceiveCall handles a payload that another node sent with Call. It returns the reply, or nil if
// there is none.
func (n *Node) ReceiveCall(payload []byte) []byte {
	defer n.inbox.wake()
	return n.failover.Serve(payload)
}

// deliverFrame queues f for the raft loop, or drops it.
func (n *Node) deliverFrame(f frame) {
	if n.rebuilding.Load() {
		return // there is no core yet; Raft retransmits
	}
	if !n.inbox.addFrame(f, n.opts.MaxInbox, n.opts.MaxInboxBytes) {
		n.metrics.droppedFrames.Inc()
		return
	}
	n.inbox.wake()
}
