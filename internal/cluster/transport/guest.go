package transport

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"

	"github.com/scribe-ledger/scribe/raft"
)

// A Guest serves a connection that was opened with Visit and has passed Secure. A guest claims no
// node ID, so VerifyPeer has not checked it. The connection has a deadline, counts toward
// Options.MaxPendingHellos, and is closed afterwards.
type Guest func(ctx context.Context, conn net.Conn) error

// guestReason is the reason in a reply that passes the connection to the Guest. It is part of the
// wire format.
const guestReason = "guests are welcome"

// isGuest reports whether a hello names no cluster and no recipient. A node without a Guest treats
// such a hello as a hello from a bootstrapping node.
func (h hello) isGuest() bool { return h.cluster == raft.ClusterID{} && h.to == 0 }

// Visit sends a guest hello. Nodes of every version reply with their identity, and a node that
// accepts guests passes the connection to its Guest.
func Visit(conn net.Conn) (host Presence, welcome bool, err error) {
	h := hello{class: Messages, from: math.MaxUint64, nonce: rand.Uint64()}
	if _, err := conn.Write(h.append(nil)); err != nil {
		return host, false, fmt.Errorf("hello: %w", err)
	}
	a, err := readReply(conn, h.nonce)
	if err != nil {
		return host, false, err
	}
	return Presence{ID: a.from, Instance: a.instance, Cluster: a.cluster, Bootstrapping: a.verdict == rejectedBootstrap}, a.reason == guestReason, nil
}

// serve sends the welcoming reply and runs g on the connection.
func (g Guest) serve(ctx context.Context, conn net.Conn, h hello, a helloReply) error {
	a.reason, a.agreement = guestReason, agreement{}
	if _, err := conn.Write(a.append(nil, h.nonce)); err != nil {
		return fmt.Errorf("reply to hello: %w", err)
	}
	return g(ctx, conn)
}
