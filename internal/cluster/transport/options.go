package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/raft"
)

// A Handler receives frames from peers. Its methods are called by the connection readers, one call
// at a time per sender and class, and must not block. The Handler takes ownership of its arguments.
type Handler interface {
	Receive(m raft.Message)
	ReceiveRequest(from uint64, payload []byte)
	ReceiveBulk(from uint64, payload []byte)
}

// Options configures a Transport. A zero field selects its default.
type Options struct {
	// ID and Cluster identify this node and its cluster. Required.
	ID      uint64
	Cluster raft.ClusterID
	// Instance identifies this node's data directory and is reported to peers.
	Instance uint64
	// Level is the feature level that this binary supports, as defined by the caller. It is
	// reported to peers, and PeerLevel returns theirs.
	Level uint16
	// MinLevel is the lowest Level of a peer that is sent frames. Calls reach a peer of any level.
	MinLevel uint16
	// Listener accepts connections and is closed by Close. Required.
	Listener net.Listener
	// Advertise is the address at which peers reach Listener. A peer that does not know this node,
	// or has an outdated address, replies to it. Default: Listener's address.
	Advertise string
	// Handler receives incoming frames. If it is nil, no connections are accepted until Start.
	Handler Handler
	// Regions configures traffic to other regions. Default: no special treatment.
	Regions Regions

	// TLS secures both inbound and outbound connections. It holds the certificates and, for mutual
	// authentication, ClientAuth, ClientCAs and RootCAs. MinVersion defaults to TLS 1.3. Default:
	// plain TCP.
	TLS *tls.Config
	// Secure replaces the TLS handshake on inbound connections, as Dial can for outbound ones, and
	// may skip TLS. The connection's deadline is already set. A returned *tls.Conn is checked with
	// VerifyPeer. An error from either function that has a method Refused() (reason string, byPeer
	// bool) is logged as a rejection. Default: use TLS.
	Secure func(ctx context.Context, conn net.Conn) (net.Conn, error)
	// Guest serves connections opened with Visit. By default they receive only this node's
	// identity, as bootstrapping nodes do.
	Guest Guest
	// VerifyPeer checks a connection's certificate against the node ID that the peer claims. By
	// default any certificate that TLS accepts is valid for any ID.
	VerifyPeer func(id uint64, state tls.ConnectionState) error
	// Admit may reject a node of this cluster by returning an error, which both sides log. It is
	// called for inbound and outbound connections, from any goroutine, and must not block. Default:
	// admit all.
	Admit func(id, instance uint64) error
	// OnRejected is called when a peer rejects this node's identity. It is called for every
	// attempt, from any goroutine, and must not block. By default the rejection is only logged.
	OnRejected func(peer uint64, reason string)
	// OnCopy is called, like OnRejected, when a peer reports that a running node at another address
	// has this node's ID and instance.
	OnCopy func(addr string)
	// Broken is called when frames to or from a peer may have been lost, because a Messages or
	// Entries connection closed or its queue was dropped. It may be called from any goroutine and
	// must not block.
	Broken func(peer uint64)
	// Moving is called five times per Keepalive while a large message or request to or from a peer
	// is making progress. The peer's other messages may then be delayed by the busy link. It may be
	// called from any goroutine and must not block.
	Moving func(peer uint64)
	// Dial opens a connection. If it or Secure returns a *tls.Conn, this side must have presented a
	// certificate on it. Default: TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	// MaxFrameBytes limits the payload of a message or request. Default and maximum:
	// raft.MaxMessageBytes.
	MaxFrameBytes int
	// QueueFrames and QueueBytes limit the queue for each peer and class. An empty queue accepts
	// one frame of any size. Default 8192 and 64 MiB.
	QueueFrames int
	QueueBytes  int
	// BackoffMin and BackoffMax bound the delay between connection attempts. It doubles on each
	// failure, with up to half subtracted as jitter, and resets when the peer connects to this
	// node. Default 20 ms and 500 ms.
	BackoffMin time.Duration
	BackoffMax time.Duration
	// Seed seeds the jitter. Zero selects a random seed.
	Seed uint64
	// DialTimeout bounds the opening of a connection, excluding the name lookup. Default 1 s.
	DialTimeout time.Duration
	// HandshakeTimeout bounds TLS and hello, on both sides. Default 3 s.
	HandshakeTimeout time.Duration
	// WriteTimeout closes a connection if a keepalive reply cannot be written for this long.
	// Default 5 s.
	WriteTimeout time.Duration
	// Keepalive is the interval between pings. Default 500 ms.
	Keepalive time.Duration
	// IdleTimeout closes a connection that has received nothing for this long. Default 3 s.
	IdleTimeout time.Duration
	// MaxConnections limits inbound connections. At the limit, the oldest connection that has not
	// sent a hello is evicted. Default 256.
	MaxConnections int
	// MaxPendingHellos limits, in the same way, the connections that have not sent a hello. Default
	// MaxConnections.
	MaxPendingHellos int

	// Logger logs connections, disconnections and rejections. Default: discard.
	Logger *slog.Logger
	// Registerer registers the metrics. Default: they are not exported.
	Registerer prometheus.Registerer
}

func (o Options) withDefaults() (Options, error) {
	if o.ID == 0 || o.Cluster == (raft.ClusterID{}) || o.Listener == nil {
		return o, errors.New("transport: Options need ID, Cluster and Listener")
	}
	for _, v := range []int{o.MaxFrameBytes, o.QueueFrames, o.QueueBytes, o.MaxConnections, o.MaxPendingHellos} {
		if v < 0 {
			return o, errors.New("transport: a limit in Options is negative")
		}
	}

	setInt := func(v *int, d int) {
		if *v == 0 {
			*v = d
		}
	}
	setTime := func(v *time.Duration, d time.Duration) {
		if *v <= 0 {
			*v = d
		}
	}
	setInt(&o.MaxFrameBytes, raft.MaxMessageBytes)
	setInt(&o.QueueFrames, 8192)
	setInt(&o.QueueBytes, 64<<20)
	setInt(&o.MaxConnections, 256)
	setInt(&o.MaxPendingHellos, o.MaxConnections)
	setTime(&o.BackoffMin, 20*time.Millisecond)
	setTime(&o.BackoffMax, 500*time.Millisecond)
	setTime(&o.DialTimeout, time.Second)
	setTime(&o.HandshakeTimeout, 3*time.Second)
	setTime(&o.WriteTimeout, 5*time.Second)
	setTime(&o.Keepalive, 500*time.Millisecond)
	setTime(&o.IdleTimeout, 3*time.Second)

	if o.MaxFrameBytes > raft.MaxMessageBytes {
		return o, fmt.Errorf("transport: MaxFrameBytes %d is over %d", o.MaxFrameBytes, raft.MaxMessageBytes)
	}
	// Otherwise every idle connection would time out between two pings.
	if o.IdleTimeout <= o.Keepalive {
		return o, fmt.Errorf("transport: IdleTimeout %v is not longer than Keepalive %v", o.IdleTimeout, o.Keepalive)
	}

	if o.Advertise == "" {
		o.Advertise = o.Listener.Addr().String()
	}
	if len(o.Advertise) > maxAddr {
		return o, fmt.Errorf("transport: address %q is longer than %d bytes", o.Advertise, maxAddr)
	}

	if o.TLS != nil {
		o.TLS = o.TLS.Clone()
		if o.TLS.MinVersion == 0 {
			o.TLS.MinVersion = tls.VersionTLS13
		}
		if o.TLS.MinVersion < tls.VersionTLS12 {
			return o, errors.New("transport: TLS older than 1.2 is not accepted")
		}
	}

	if o.Dial == nil {
		o.Dial = dial.TCP
	}
	if o.Seed == 0 {
		o.Seed = rand.Uint64()
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o, nil
}
