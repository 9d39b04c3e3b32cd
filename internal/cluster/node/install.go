package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// A snapshot's way through the node:
//
//	Ready.Offer → copier.SetGoal → fetcher … → copier.Staged → core.Restore → Ready.Install
//	    → apply loop: installSnapshot → log writer: beginLog, then the Ready's entries → Persisted
//
// The raft loop deals with Ready.Install before Ready.Offer. The apply loop applies what it was given before the
// snapshot first; the log writer waits for the apply loop (installed), because the log may only begin behind the
// snapshot once the state in front of it is durable.

// installSnapshot makes the staged content the state of this node. For the apply loop.
func (n *Node) installSnapshot(snap raft.Snapshot) error {
	n.pulses.installing.Store(true)
	defer n.pulses.installing.Store(false)
	if err := n.withDescriptors(func() error { return n.markSnapshot(snap) }); vfs.IsNoSpace(err) {
		return fmt.Errorf("%w: %w", ledger.ErrNoRoom, err)
	} else if err != nil {
		return err
	}
	return n.copier.Install(snap)
}

// markSnapshot marks the directory for the level and the keys that the staged snapshot brings.
func (n *Node) markSnapshot(snap raft.Snapshot) error {
	if err := n.mark(snap.Members.Level); err != nil || !n.copier.StagedProtected() {
		return err
	}
	return n.markKeys()
}

// applySnapshot is what the apply loop does with a snapshot.
func (n *Node) applySnapshot(snap raft.Snapshot) error {
	if err := n.installSnapshot(snap); err != nil {
		return err
	}
	n.applier.applied.Store(snap.Index)
	n.applier.term.Store(snap.Term)
	for _, p := range n.waiters.skip(snap.Index) {
		p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "this node fell behind and took over another member's state; the write may be in it"}})
	}
	n.answer(n.applier.waiting.release(snap.Index), nil)
	n.report(0, snap.Index, nil)
	n.signer.Applied()
	wake(n.writer.poke)
	return nil
}

// awaitsInstall says that the log writer has to wait for the apply loop. For the log writer.
func (n *Node) awaitsInstall() bool {
	w := &n.writer
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.queue) > 0 && w.queue[0].Install != nil && w.queue[0].Install.Index > n.copier.Installed()
}

// persistInstall is what the log writer does for a Ready that brings a snapshot, before its entries.
func (n *Node) persistInstall(w *write) error {
	if w.install == nil {
		return nil
	}
	hs := n.log.HardState()
	if w.hard != nil {
		hs = *w.hard
	}
	switch err := n.beginLog(*w.install, hs, w.keepsLog); {
	case err == nil:
	case vfs.IsShortage(err) && n.log.Err() == nil:
		n.writer.blocked = true // as for entries
		n.setDiskFull(err)
		return ErrBlocked
	default:
		err = fmt.Errorf("the log could not be begun behind snapshot %d: %w", w.install.Index, err)
		n.fail(err)
		return err
	}
	w.install = nil // the entries may still have to wait for space
	return nil
}

// beginLog makes the log begin behind a snapshot that is installed, unless it holds the snapshot's last entry and goes
// on behind it. For the log writer, before the entries of the Ready that brought the snapshot; hs is that Ready's.
func (n *Node) beginLog(snap raft.Snapshot, hs raft.HardState, keepsLog bool) error {
	if !keepsLog {
		if err := n.log.Reset(snap.Index, snap.Term, hs); err != nil {
			return err
		}
	}
	return n.ledger.ForgetInstallation(snap.Index)
}

// handSnapshot deals with what a Ready says of snapshots. For the raft loop; the apply loop and the log writer get the
// Ready's Install beside this.
func (n *Node) handSnapshot(rd *raft.Ready) {
	if rd.Install != nil {
		n.copier.Claim()
	}
	if rd.Withdrawn {
		n.copier.Withdraw()
	}
	if o := rd.Offer; o != nil {
		g := catchup.Goal{From: o.From, Index: o.Snapshot.Index, Relayed: o.Relayed}
		members := o.Snapshot.Members.Members
		n.publishStatus() // the fetcher looks there for who is near
		if st := n.status.Load(); len(st.Announced) > 0 {
			members = st.Announced
		}
		for _, m := range members {
			if m.ID != n.opts.NodeID {
				g.Peers = append(g.Peers, m.ID)
			}
		}
		if !slices.Contains(g.Peers, o.From) {
			g.Peers = append(g.Peers, o.From)
		}
		n.copier.SetGoal(g)
	}
}

// restoreStaged tells the core of a snapshot whose content has come whole. For the raft loop.
func (n *Node) restoreStaged() error {
	if n.withdrawn {
		return nil
	}
	unwanted, err := n.copier.HandOver(n.core.Restore)
	if unwanted != nil {
		n.overtake(*unwanted)
	}
	return err
}

// stuckPause is how long a node that cannot apply what is committed waits until it looks for another member's state: the
// object that it lacks may come back, or be made good.
const stuckPause = time.Minute

// isStuck says that it has waited so long.
func (n *Node) isStuck() bool {
	since, damage := n.ledger.ApplyStuck()
	return damage != nil && n.opts.Now().Sub(since) >= stuckPause
}

// overtake ends a node that is stuck in front of a state that it has just fetched and verified. Its log has all entries up to
// there, so the core has no use for that state, but the next start has. That somebody has it is what makes this safe:
// members that are all stuck at one entry never end for it.
func (n *Node) overtake(snap raft.Snapshot) {
	_, damage := n.ledger.ApplyStuck()
	if !n.isStuck() || snap.Index <= n.applier.applied.Load() {
		return
	}
	var corrupt *vfs.CorruptError
	if cold := (*ledger.ColdError)(nil); !errors.As(damage, &corrupt) && errors.As(damage, &cold) { // the store refuses it
		corrupt = &vfs.CorruptError{File: cold.Object, Reason: cold.Err.Error()}
	}
	n.rebuildFrom.Store(snap.Index) // another's may be as far behind as its own
	n.fail(&vfs.CorruptError{File: corrupt.File, Offset: corrupt.Offset, Reason: fmt.Sprintf("a committed write cannot be applied "+
		"without it, and another member's state is beyond that write: %s", corrupt.Reason)})
}

// openCopier makes what copies state and segments between the members. For Open, once the ledger is open.
func (n *Node) openCopier() {
	localBytes, keep := n.tier.LocalPolicy()
	n.setCopier(catchup.New(catchup.Options{
		Ledger:         n.ledger,
		Now:            n.opts.Now,
		Logger:         n.opts.Logger,
		Registerer:     n.opts.Registerer,
		Send:           func(to uint64, payload []byte) bool { return n.net().SendBulk(to, payload) },
		Peers:          n.otherMembers,
		Region:         func(id uint64) (string, bool) { return n.status.Load().Locate(id) },
		MinIndex:       n.leastSnapshot,
		Stuck:          n.isStuck,
		Staged:         func() { wake(n.wake) },
		Irreparable:    n.fail,
		Repaired:       n.scrubber.FileRepaired,
		ObjectLost:     n.scrubber.ObjectLost,
		LocalBytes:     localBytes,
		Keep:           keep,
		Private:        n.opts.Tier != nil && n.opts.Tier.Private,
		BytesPerSecond: n.opts.SnapshotBytesPerSecond,
		FirstRequest:   n.draw.Uint64(),
	}))
}

// leastSnapshot is the least index that another member's state must be as of to be of use here.
func (n *Node) leastSnapshot() uint64 {
	if n.restoring.Load() {
		return max(n.log.FirstIndex()-1, n.rebuildFrom.Load())
	}
	return n.applier.applied.Load() + 1
}

// otherMembers returns who else there is, by id.
func (n *Node) otherMembers() []uint64 {
	var ids []uint64
	for _, m := range n.status.Load().Members.Members {
		if m.ID != n.opts.NodeID {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
