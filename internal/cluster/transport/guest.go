package transport

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"

	"github.com/scribe-ledger/scribe/raft"
)

// Guest serves a connection that was opened with Visit, and has passed Secure. A guest has claimed no id, so VerifyPeer has not seen
// it. The deadline is set, the connection counts among those of strangers, and it is closed afterwards.
type Guest func(ctx context.Context, conn net.Conn) error

// guestWords are the reason in an answer after which the connection is the guest's.
const guestWords = "guests are welcome"

// isGuest says that a hello is of no cluster, and for whoever is there. A node that takes no guests answers it as that of a founder.
func (h hello) isGuest() bool { return h.cluster == raft.ClusterID{} && h.to == 0 }

// Visit says hello as a guest. Nodes of every version say what they are; one that welcomes guests hands the connection to its Guest.
func Visit(conn net.Conn) (host Presence, welcome bool, err error) {
	h := hello{class: Messages, from: math.MaxUint64, nonce: rand.Uint64()}
	if _, err := conn.Write(h.append(nil)); err != nil {
		return host, false, fmt.Errorf("hello: %w", err)
	}
	a, err := readAnswer(conn, h.nonce)
	if err != nil {
		return host, false, err
	}
	return Presence{ID: a.from, Instance: a.instance, Cluster: a.cluster, Founding: a.verdict == refusedFounding}, a.reason == guestWords, nil
}

// serve welcomes a guest with an answer, and hands it the connection.
func (g Guest) serve(ctx context.Context, conn net.Conn, h hello, a answer) error {
	a.reason = guestWords
	if _, err := conn.Write(a.append(nil, h.nonce)); err != nil {
		return fmt.Errorf("answer to hello: %w", err)
	}
	return g(ctx, conn)
}
