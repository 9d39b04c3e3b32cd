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

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/lifecycle"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/vfs"
)

// discoveryLogDelay is how long discovery may run before it logs what it is waiting for.
const discoveryLogDelay = 2 * time.Second

// resolveNodeID sets the node's ID if node.id is not configured. It takes the ID from the node's
// certificate or, failing that, from its data directory. If neither has an ID, the ID stays 0 until
// the node bootstraps or joins a cluster.
func (p *process) resolveNodeID() error {
	if !p.config.Node.AnyID {
		return nil
	}
	var id uint64
	if m := p.access.members; m != nil {
		id = m.ID()
	}
	had, err := identity.Read(vfs.NewOS(), p.config.Node.DataDir)
	if err != nil {
		return explainOpenError(p.config, err)
	}
	if had != nil && id == 0 { // a mismatch with the certificate is rejected when the node is opened
		id = had.NodeID
	}
	p.setID(id)
	return nil
}

func (p *process) setID(id uint64) {
	p.config.Node.ID, p.slot.id = id, id
	p.tracer.SetNodeID(id)
}

// Enter implements lifecycle.Host.
func (p *process) Enter(how lifecycle.Entry, opts *node.Options) error {
	if how == lifecycle.Discover {
		return p.discoverCluster(opts)
	}
	isUnprotectedBackup := opts.Restore != nil && len(opts.Restore.State.Access) == 0
	if p.reliesOnLedgerKeys && isUnprotectedBackup {
		return unprotectedHTTPError(p.config) // before the restore changes anything
	}
	p.endRestoreProtection(opts.Restore)
	switch how {
	case lifecycle.StartRestored:
		return p.clearRestored(*opts)
	case lifecycle.Resume: // answer discovery while opening the data, which may be slow
		had, err := identity.Read(opts.FS, opts.Dir)
		if err != nil || had == nil {
			return err
		}
		return p.startFinder(discovery.State{Instance: max(uint64(had.Instance), 1)}, had.ClusterID, false)
	}
	// This node does not take part in any bootstrap proposal, so nodes that discover it wait for
	// its cluster.
	if err := p.startFinder(discovery.State{Instance: randomInstance()}, "", len(p.config.Cluster.InitialMembers()) <= 1); err != nil {
		return err
	}
	if how == lifecycle.Bootstrap {
		return p.bootstrapCluster(opts)
	}
	p.slot.setPlaceholder(startingPlaceholder("this node is joining the cluster at " + p.joiner.contactList()))
	p.joiner.needsKeys = p.reliesOnLedgerKeys
	return p.runInterruptible(func(ctx context.Context) (err error) {
		opts.Join, err = p.joiner.joinCluster(ctx)
		if errors.Is(err, errJoinsUnprotected) {
			return unprotectedHTTPError(p.config)
		}
		opts.NodeID = p.joiner.member.NodeID
		return err
	})
}

func randomInstance() uint64 { return uint64(identity.NewInstance(identity.SystemRand())) }

// startFinder starts discovery if it is enabled. alone indicates that the node is about to start a
// cluster on its own.
func (p *process) startFinder(state discovery.State, cluster string, alone bool) (err error) {
	c := p.config
	if !c.Discovers() {
		return nil
	}
	group, _ := netip.ParseAddr(c.Discovery.Multicast) // zero if unset
	o := discovery.FinderOptions{
		Self: discovery.Card{Name: c.Cluster.Name, Addr: p.addrs.advertiseRaft, NodeID: c.Node.ID, Expect: c.Cluster.Expect,
			Learner: c.Cluster.Learner, Region: c.Node.Region, Cluster: cluster, State: state, Alone: alone},
		Bound: p.addrs.raft.Addr().(*net.TCPAddr).AddrPort(), Seeds: c.Discovery.Seeds, DNS: c.Discovery.DNS,
		Broadcast: c.Discovery.Broadcast, Multicast: group, Port: uint16(c.Discovery.Port), Fenced: p.isFenced,
		Admit: (&admitter{slot: p.slot, logger: p.logs.Logger}).admitNode, IsProtected: p.isLedgerProtected,
		Logger: p.logs.Logger, Registerer: p.registry}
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

func (p *process) isFenced() bool {
	n := p.slot.node()
	return n != nil && n.Status().Fenced != nil
}

// isLedgerProtected reports whether the ledger has access keys. It returns an error unless the node
// is ready, because a node that is starting or catching up may not have seen the first key.
func (p *process) isLedgerProtected() (bool, error) {
	backend := p.slot.backend()
	isReady := backend.Status.Status().Ready
	keys, err := backend.Keys.Access()
	if err != nil {
		return false, err
	}
	if !keys.Protected() && !isReady {
		return false, errors.New("that member is not ready, and cannot tell yet whether the ledger has access keys")
	}
	return keys.Protected(), nil
}

// discoveryHandler returns the handler for discovery calls on the raft port, or nil if discovery is
// off.
func (p *process) discoveryHandler() transport.Guest {
	if p.finder == nil {
		return nil
	}
	return p.finder.Guest
}

// announceMembership advertises the open node as a cluster member through discovery.
func (p *process) announceMembership() {
	if p.finder != nil {
		p.finder.Joined(p.node.ClusterID(), p.config.Node.ID, p.node.Instance())
		_ = vfs.NewOS().Remove(path.Join(p.config.Node.DataDir, discovery.StateName)) // never read once IDENTITY exists
	}
}

// lockNewDir creates and locks a data directory that has no node yet.
func lockNewDir(opts *node.Options) (io.Closer, error) {
	if err := opts.FS.MkdirAll(opts.Dir); err != nil {
		return nil, err
	}
	return opts.FS.Lock(path.Join(opts.Dir, identity.LockName))
}

// openLobby serves the raft port until the node is open.
func (p *process) openLobby(o transport.LobbyOptions) *transport.Lobby {
	o.Listener, o.Advertise, o.Guest = p.addrs.raft, p.addrs.advertiseRaft, p.discoveryHandler()
	if m := p.access.members; m != nil {
		o.Dial, o.Secure, o.VerifyPeer = m.Dial, m.Secure, m.Verify
	}
	return transport.OpenLobby(o)
}

// discoverCluster uses discovery to join or bootstrap a cluster for a new directory.
func (p *process) discoverCluster(opts *node.Options) error {
	if err := identity.CheckNew(opts.FS, opts.Dir); err != nil {
		return explainOpenError(p.config, err)
	}
	lock, err := lockNewDir(opts)
	if err != nil {
		return explainOpenError(p.config, err)
	}
	defer lock.Close()
	state, err := loadDiscoveryState(opts)
	if err != nil {
		return explainOpenError(p.config, err)
	}
	if err := p.startFinder(state, "", false); err != nil {
		return err
	}
	p.logs.Info("discovering other nodes", "name", p.config.Cluster.Name, "expect", p.config.Cluster.Expect, "raft_addr", opts.RaftAddr)
	lobby := p.openLobby(transport.LobbyOptions{Instance: state.Instance, OnContact: func(by transport.Presence) {
		if by.Cluster != (raft.ClusterID{}) { // a member is contacting a former member at this address
			p.finder.SuggestMember(by.Addr)
		}
	}})
	store := watchStore(*opts, p.config.Archive.RestoreFrom != "")
	defer store.stop()
	var outcome discovery.Outcome
	err = p.runInterruptible(func(ctx context.Context) (err error) {
		outcome, err = p.finder.Seek(ctx, p.newSeeker(opts, store))
		if errors.Is(err, discovery.ErrUnprotected) {
			return unprotectedHTTPError(p.config)
		}
		if err != nil {
			return err
		}
		if outcome.Bootstrap != nil && outcome.Bootstrap.Restores != "" {
			opts.Restore, err = awaitPublication(ctx, store, outcome.Bootstrap)
		}
		return err
	})
	if err := errors.Join(err, lobby.Close()); err != nil {
		return err
	}
	if j := outcome.Joined; j != nil {
		p.logs.Info("joined cluster", "cluster", j.ClusterID, "node_id", j.NodeID, "members", len(j.Members))
		opts.NodeID, opts.Ledger.Origin = j.NodeID, p.config.Signing.Origin
		opts.Join = &datadir.JoinInfo{ClusterID: j.ClusterID, LedgerID: j.LedgerID, Instance: state.Instance, Members: j.Members}
		return nil
	}
	plan, instances := outcome.Bootstrap.Agreement()
	opts.NodeID, opts.Initial = outcome.Bootstrap.Member(state.Instance).NodeID, plan.Members
	opts.Eager = outcome.Bootstrap.By == state.Instance
	p.logs.Info("bootstrapping cluster", "node_id", opts.NodeID, "founders", bootstrap.List(plan.Members))
	if len(instances) == 1 {
		opts.Initial = nil
		return nil
	}
	return bootstrap.WriteRecord(opts.FS, opts.Dir, plan, bootstrap.State{Instance: state.Instance, Agreed: instances})
}

// loadDiscoveryState returns the durable discovery state of a new directory. It fails if that state
// holds a commitment that conflicts with the configuration.
func loadDiscoveryState(opts *node.Options) (discovery.State, error) {
	state, err := discovery.ReadState(opts.FS, opts.Dir)
	if err != nil {
		return state, err
	}
	if state.Promise != nil {
		if id := state.Promise.Member(state.Instance).NodeID; opts.NodeID != 0 && opts.NodeID != id {
			err = &identity.RefusedError{Dir: opts.Dir, Reason: fmt.Sprintf("this node has committed to bootstrapping a "+
				"cluster as node %d, but this is node %d; unset node.id", id, opts.NodeID)}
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
	state.Instance = randomInstance()
	return state, discovery.WriteState(opts.FS, opts.Dir, state)
}

// newSeeker connects discovery to the node's directory, store and status.
func (p *process) newSeeker(opts *node.Options, store *storeWatch) discovery.Seeker {
	report := p.discoveryReporter()
	var verdict bootstrap.Verdict
	var announced *archive.Published
	return discovery.Seeker{HTTPAddr: opts.HTTPAddr, NeedsKeys: p.reliesOnLedgerKeys,
		Save:   func(s discovery.State) error { return discovery.WriteState(opts.FS, opts.Dir, s) },
		Waits:  func(why string) { report(condition.Starting, why) },
		Vetoed: func() { report(store.conditionOf(verdict), verdict.Reason) },
		Clearance: func() (c discovery.Clearance) {
			var newest *archive.Published
			verdict, newest = store.evaluate(bootstrap.Member{}) // discovery itself joins any member
			c.Veto = verdict.Reason
			if newest != nil {
				c.Restores = newest.SHA256.String()
			}
			if announced == nil && newest != nil {
				announced = newest
				p.endRestoreProtection(newest)
			}
			return c
		}}
}

// awaitPublication returns the publication to restore for the bootstrap proposal that this node has
// committed to (promise). It may have to wait: after a restart, the proposal can succeed before
// this node has read the store.
func awaitPublication(ctx context.Context, store *storeWatch, promise *discovery.Proposal) (*archive.Published, error) {
	plan, _ := promise.Agreement()
	for {
		_, newest := store.evaluate(bootstrap.Member{})
		if found := store.publication(plan.Restored); found != nil {
			return found, nil
		}
		if newest != nil || !store.restores {
			return nil, &identity.RefusedError{Dir: store.opts.Dir, Reason: "this node has committed to restoring a publication that " +
				"archive.restore_from no longer offers; if the cluster is serving, remove this node from it (scribe leave) " +
				"and empty its directory"}
		}
		select {
		case <-store.changed:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// discoveryReporter returns a function that reports what discovery is waiting for, in the node's
// status and periodically in the log.
func (p *process) discoveryReporter() func(code condition.Code, why string) {
	self := []nodeapi.View{{NodeID: p.config.Node.ID, RaftAddr: p.addrs.advertiseRaft, HTTPAddr: p.addrs.advertiseHTTP, Role: "learner"}}
	logAt := time.Now().Add(discoveryLogDelay)
	return func(code condition.Code, why string) {
		p.slot.setPlaceholder(&placeholder{reason: "discovery: " + why, code: code, members: self})
		if now := time.Now(); now.After(logAt) {
			p.logs.Warn("still waiting: "+why, "see", "docs/operations/discovery.md")
			logAt = now.Add(bootstrapLogInterval)
		}
	}
}
