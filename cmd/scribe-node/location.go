package main

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
)

// originalTimeout limits the search for a moved directory's original.
const originalTimeout = 2 * time.Second

// locationOptions describes where the data directory runs.
func (p *process) locationOptions(opts *node.Options) datadir.LocationOptions {
	_ = opts.FS.MkdirAll(opts.Dir) // opening the node reports a failure
	l := wiring.Locate(opts.Dir)
	l.ClusterName, l.FormerName = p.config.Cluster.Name, p.config.Cluster.FormerName
	l.Seeds, l.InstanceAt = slices.Concat(p.config.Discovery.Seeds, p.config.Discovery.DNS), p.instanceAt
	return l
}

// instanceAt returns the instance of the member at a raft address, or 0 if none responds. This
// process does not serve its raft port yet, so it cannot mistake itself for that member.
func (p *process) instanceAt(addr string) uint64 {
	ctx, cancel := dial.WithTimeout(context.Background(), originalTimeout)
	defer cancel()
	conn, err := dial.TCP(ctx, addr)
	if err != nil {
		return 0
	}
	defer conn.Close()
	if isConnectedTo(conn, p.addrs.raft) {
		return 0
	}
	if members := p.access.members; members != nil {
		if conn, err = members.DialAny(ctx, addr); err != nil {
			return 0
		}
		defer conn.Close()
	}
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	peer, _, err := transport.Visit(conn)
	if err != nil || peer.Bootstrapping {
		return 0
	}
	return peer.Instance
}

// isConnectedTo reports whether a dialed connection leads directly to a listener of this process.
func isConnectedTo(conn net.Conn, l net.Listener) bool {
	from, to, own := conn.LocalAddr().(*net.TCPAddr), conn.RemoteAddr().(*net.TCPAddr), l.Addr().(*net.TCPAddr)
	return to.Port == own.Port && (to.IP.Equal(own.IP) || (own.IP.IsUnspecified() && (to.IP.IsLoopback() || to.IP.Equal(from.IP))))
}
