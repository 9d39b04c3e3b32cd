package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// seekWait is how long discovery may take before the log says what it waits for.
const seekWait = 2 * time.Second

// recallID gives a node without node.id the id of its directory, else that of its certificate, else 0 until it has formed or joined.
func (p *process) recallID() error {
	if !p.config.Node.AnyID {
		return nil
	}
	var id uint64
	if m := p.access.members; m != nil {
		id = m.ID()
	}
	had, err := identity.Read(vfs.NewOS(), p.config.Node.DataDir)
	if err != nil {
		return explain(p.config, err)
	}
	if had != nil && id == 0 { // a directory of another node than the certificate's is refused when it is opened
		id = had.NodeID
	}
	p.setID(id)
	return nil
}

func (p *process) setID(id uint64) { p.config.Node.ID, p.slot.id = id, id }

// findCluster returns when the node can be opened: a new directory has joined a cluster, or may found one.
func (p *process) findCluster(opts *node.Options, join *joiner) error {
	had, err := identity.Read(opts.FS, opts.Dir)
	switch {
	case err != nil:
		return err
	case had != nil: // a member is heard while it opens its data, which may take long
		return p.startFinder(discovery.State{Instance: max(uint64(had.Instance), 1)}, had.ClusterID)
	case p.config.Seeks():
		return p.seek(opts)
	}
	if state, err := discovery.ReadState(opts.FS, opts.Dir); err != nil {
		return explain(p.config, err)
	} else if state.Promise != nil {
		return &identity.RefusedError{Dir: opts.Dir, Reason: "it has promised to found a cluster by discovery; start it with " +
			"cluster.expect as before, or empty the directories of all its founders"}
	}
	// This node backs nobody, so those that hear it wait for its cluster.
	if err := p.startFinder(discovery.State{Instance: drawInstance()}, ""); err != nil {
		return err
	}
	if join == nil {
		return p.found(opts)
	}
	p.slot.empty(starting("this node is joining the cluster at " + join.where()))
	return p.during(func(ctx context.Context) (err error) {
		opts.Join, err = join.join(ctx)
		opts.NodeID = join.as.NodeID
		return err
	})
}

func drawInstance() uint64 { return uint64(identity.DrawInstance(identity.SystemRand())) }

// startFinder begins discovery, where it is on.
func (p *process) startFinder(state discovery.State, cluster string) (err error) {
	c := p.config
	if !c.Discovers() {
		return nil
	}
	group, _ := netip.ParseAddr(c.Discovery.Multicast) // zero for none
	o := discovery.FinderOptions{
		Self: discovery.Card{Name: c.Cluster.Name, Addr: p.addrs.tellRaft, NodeID: c.Node.ID, Expect: c.Cluster.Expect,
			Learner: c.Cluster.Learner, Region: c.Node.Region, Cluster: cluster, State: state},
		Bound: p.addrs.raft.Addr().(*net.TCPAddr).AddrPort(), Seeds: c.Discovery.Seeds, DNS: c.Discovery.DNS,
		Broadcast: c.Discovery.Broadcast, Multicast: group, Port: uint16(c.Discovery.Port), Fenced: p.fenced,
		Admit: (&admitter{slot: p.slot, logger: p.logs.Logger}).admit, Logger: p.logs.Logger, Registerer: p.registry}
	if m := p.access.members; m != nil {
		o.Guard = m
	}
	if c.Cluster.Join != "" && cluster == "" {
		if o.More, err = joinListing(c, o.Bound.Port()); err != nil {
			return err
		}
	}
	p.finder, err = discovery.StartFinder(o)
	return err
}

func (p *process) fenced() bool {
	o, ok := p.slot.backend().(opened)
	return ok && o.Node.Status().Fenced != nil
}

// guest takes the calls of discovery on the raft port; nil where discovery is off.
func (p *process) guest() transport.Guest {
	if p.finder == nil {
		return nil
	}
	return p.finder.Guest
}

// announce has discovery say that the node, which is open, is a member.
func (p *process) announce(opts *node.Options) {
	if p.finder != nil {
		p.finder.Joined(p.node.ClusterID(), opts.NodeID, p.node.Instance())
		_ = opts.FS.Remove(path.Join(opts.Dir, discovery.StateName)) // beside IDENTITY it is never read
	}
}

// lockNew makes and locks a directory that has no node yet.
func lockNew(opts *node.Options) (io.Closer, error) {
	if err := opts.FS.MkdirAll(opts.Dir); err != nil {
		return nil, err
	}
	return opts.FS.Lock(path.Join(opts.Dir, identity.LockName))
}

// openLobby answers on the raft port while there is no node.
func (p *process) openLobby(o transport.LobbyOptions) *transport.Lobby {
	o.Listener, o.Advertise, o.Guest = p.addrs.raft, p.addrs.tellRaft, p.guest()
	if m := p.access.members; m != nil {
		o.Dial, o.Secure, o.VerifyPeer = m.Dial, m.Secure, m.Verify
	}
	return transport.OpenLobby(o)
}

// seek has discovery find the cluster of a new directory.
func (p *process) seek(opts *node.Options) error {
	if err := identity.CheckNew(opts.FS, opts.Dir); err != nil {
		return explain(p.config, err)
	}
	lock, err := lockNew(opts)
	if err != nil {
		return explain(p.config, err)
	}
	defer lock.Close()
	state, err := seekerState(opts)
	if err != nil {
		return explain(p.config, err)
	}
	if err := p.startFinder(state, ""); err != nil {
		return err
	}
	p.logs.Info("looking for the other nodes", "name", p.config.Cluster.Name, "expect", p.config.Cluster.Expect, "raft_addr", opts.RaftAddr)
	lobby := p.openLobby(transport.LobbyOptions{Instance: state.Instance, Heard: func(by transport.Presence) {
		if by.Cluster != (raft.ClusterID{}) { // it looks for a member that had this address
			p.finder.HeardMember(by.Addr)
		}
	}})
	var outcome discovery.Outcome
	err = p.during(func(ctx context.Context) (err error) {
		outcome, err = p.finder.Seek(ctx, discovery.Seeker{HTTPAddr: opts.HTTPAddr, Waits: p.tellSeeking(),
			Save: func(s discovery.State) error { return discovery.WriteState(opts.FS, opts.Dir, s) }})
		return err
	})
	if err := errors.Join(err, lobby.Close()); err != nil {
		return err
	}
	if j := outcome.Joined; j != nil {
		p.logs.Info("the cluster has taken this node in", "cluster", j.ClusterID, "node_id", j.NodeID, "members", len(j.Members))
		opts.NodeID, opts.Ledger.Origin = j.NodeID, p.config.Signing.Origin
		opts.Join = &node.JoinInfo{ClusterID: j.ClusterID, LedgerID: j.LedgerID, Instance: state.Instance, Members: j.Members}
		return nil
	}
	plan, instances := outcome.Found.Agreement()
	opts.NodeID, opts.Initial = outcome.Found.Founder(state.Instance).NodeID, plan.Founders
	opts.Eager = outcome.Found.By == state.Instance
	p.logs.Info("founding a cluster", "node_id", opts.NodeID, "founders", bootstrap.List(plan.Founders))
	if len(instances) == 1 {
		opts.Initial = nil
		return nil
	}
	return bootstrap.WriteRecord(opts.FS, opts.Dir, plan, bootstrap.State{Instance: state.Instance, Agreed: instances})
}

// seekerState returns the durable state of a new directory, unless that is bound to something that the settings contradict.
func seekerState(opts *node.Options) (discovery.State, error) {
	state, err := discovery.ReadState(opts.FS, opts.Dir)
	if err != nil {
		return state, err
	}
	if state.Promise != nil {
		if id := state.Promise.Founder(state.Instance).NodeID; opts.NodeID != 0 && opts.NodeID != id {
			err = &identity.RefusedError{Dir: opts.Dir, Reason: fmt.Sprintf("it has promised to found a cluster as node %d, and this is "+
				"node %d; leave node.id away", id, opts.NodeID)}
		}
		return state, err
	}
	switch listed, err := bootstrap.ReadRecord(opts.FS, opts.Dir); {
	case err != nil:
		return state, err
	case listed != nil && listed.Agreed != nil:
		return state, &identity.RefusedError{Dir: opts.Dir, Reason: bootstrap.OtherPlan}
	case state.Instance != 0:
		return state, nil
	}
	state.Instance = drawInstance()
	return state, discovery.WriteState(opts.FS, opts.Dir, state)
}

// tellSeeking returns what says why there is no node yet: to whoever asks this one, and now and then in the log.
func (p *process) tellSeeking() func(why string) {
	self := []nodeapi.View{{NodeID: p.config.Node.ID, RaftAddr: p.addrs.tellRaft, HTTPAddr: p.addrs.tellHTTP, Role: "learner"}}
	logAt := time.Now().Add(seekWait)
	return func(why string) {
		p.slot.empty(&absent{why: "discovery: " + why, code: condition.Starting, members: self})
		if now := time.Now(); now.After(logAt) {
			p.logs.Warn("still waiting: "+why, "see", "docs/operations/discovery.md")
			logAt = now.Add(foundLogs)
		}
	}
}
