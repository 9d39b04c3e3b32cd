package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/lifecycle"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// openNode is an open node and its transport.
type openNode struct {
	*node.Node
	transport *transport.Transport
	rejoin    *recovery.RejoinService
	duplicate <-chan string // receives the address of another running node with this identity
}

// OpenNode implements lifecycle.Host.
func (p *process) OpenNode(opts *node.Options, first bool) (_ *node.Node, err error) {
	if first {
		p.setID(opts.NodeID)
		opts.Location = p.locationOptions(opts)
	} else {
		opts.Signing.Keys = p.rereadKeys(opts.Signing.Keys)
	}
	if p.node, err = p.openNode(*opts, first); err != nil {
		return nil, err
	}
	p.witnesses.setLedger(p.node.Ledger())
	return p.node.Node, nil
}

// CloseNode implements lifecycle.Host. A placeholder reports the cause until the node is reopened.
func (p *process) CloseNode(stop lifecycle.Stop) {
	instead := &placeholder{reason: stop.Cause.Error(), code: condition.FailoverSwitch}
	switch stop.Reason {
	case lifecycle.Duplicate:
		instead.code, instead.failed = condition.Rejected, true
	case lifecycle.Rebuild:
		p.logs.Error("closing node to rebuild it from the other members", "reason", stop.Cause)
		instead.code, instead.failed = condition.Corrupt, true
	}
	p.slot.setPlaceholder(instead)
	m := p.node
	p.node = nil
	if err := m.close(); err != nil {
		p.logs.Warn("cannot close node cleanly", "error", err)
	}
	if stop.DropsStore {
		if err := p.tier.close(); err != nil {
			p.logs.Warn("cannot close cold tier", "error", err)
		}
		p.tier = nil
	}
}

// openNode opens the process's node. When reopening, it binds the raft port again and retries while
// file descriptors are exhausted.
func (p *process) openNode(o node.Options, first bool) (n *openNode, err error) {
	regions := transport.Regions{Own: o.Region, Compress: p.config.Regions.Compress, BytesPerSecond: p.config.Regions.BytesPerSecond}
	if p.api != nil {
		o.ServeQuery = p.api.ServeRelayed
	}
	for {
		if !first {
			err = p.addrs.relistenRaft()
		}
		if err == nil {
			if n, err = openConnected(o, regions, p.addrs.raft, p.access.members, p.discoveryHandler(), p.logs.Logger, p.registry); err != nil {
				err = explainOpenError(p.config, err)
			}
		}
		if first || !vfs.IsNoDescriptor(err) {
			return n, err
		}
		p.logs.Error("cannot open node; retrying", "error", err)
		p.slot.setPlaceholder(failedPlaceholder(err))
		if err := p.runInterruptible(func(ctx context.Context) error { return backoff.Sleep(ctx, time.Second) }); err != nil {
			return nil, err
		}
	}
}

// maxUnidentifiedConns limits the raft connections that have not completed the handshake to a
// sixteenth of the file descriptors.
func maxUnidentifiedConns() int {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return 0
	}
	return int(min(max(files.Cur/16, 16), 256))
}

// openConnected opens the node and then its transport, which needs the cluster and instance IDs
// from the node's data. It takes ownership of the listener, even on failure.
func openConnected(o node.Options, regions transport.Regions, listener net.Listener, members *certs.Members,
	guest transport.Guest, logger *slog.Logger, reg prometheus.Registerer) (*openNode, error) {
	n, err := node.Open(o)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	duplicate := make(chan string, 1)
	t, err := newTransport(n, o, regions, listener, members, guest, duplicate, logger, reg)
	if err != nil {
		return nil, errors.Join(err, n.Close(), listener.Close())
	}
	n.Connect(t)
	if err := t.Start(n); err != nil {
		return nil, errors.Join(err, t.Close(), n.Close())
	}
	return &openNode{n, t, lifecycle.NewRejoinService(n, o), duplicate}, nil
}

func newTransport(n *node.Node, o node.Options, regions transport.Regions, listener net.Listener, members *certs.Members,
	guest transport.Guest, duplicate chan<- string, logger *slog.Logger, reg prometheus.Registerer) (*transport.Transport, error) {
	cluster, err := raft.ParseClusterID(n.ClusterID())
	if err != nil {
		return nil, err
	}
	opts := transport.Options{ID: o.NodeID, Cluster: cluster, Instance: n.Instance(), Level: identity.Level, MinLevel: identity.Floor,
		Listener: listener, Advertise: o.RaftAddr, Admit: n.Admit, OnRejected: n.Refused, Broken: n.Broken, Moving: n.Moving,
		Guest: guest, Regions: regions, MaxPendingHellos: maxUnidentifiedConns(), QueueBytes: int(o.MaxPendingBytes),
		Logger: logger, Registerer: reg}
	opts.OnCopy = func(addr string) {
		select {
		case duplicate <- addr:
		default:
		}
	}
	if members != nil {
		opts.Dial, opts.Secure, opts.VerifyPeer = members.Dial, members.Secure, members.Verify
		opts.DialTimeout = 3 * time.Second // includes the TLS handshake
	}
	return transport.New(opts)
}

// close closes the transport, then the node.
func (m *openNode) close() error {
	return errors.Join(m.transport.Close(), m.Node.Close())
}
