package node

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// What a member may write into the log, or send, that older programs cannot read goes by the level of the cluster, which is
// part of its membership (docs/reference/format/levels.md). The leader raises it once every member has told that it understands more,
// and package roster says that it may.
// A directory whose log may hold something of a level says so in IDENTITY first, so that a program that does not know it
// refuses the directory, and does not halt in the middle of the log.

// levelSegmentNames is the level from which on the object of a segment may have another name than the first
// (objstore.SegmentNameN).
const levelSegmentNames = 1

// levelKeys is the level from which on the log may hold writes below the reserved prefix, and so the keys of clients.
const levelKeys = 2

func (n *Node) levels() membership.Levels { return n.peerLevel }

// peerLevel is what a member has told. A network that cannot tell knows nothing.
func (n *Node) peerLevel(id uint64) (level uint16, heard bool) {
	if id == n.opts.NodeID {
		return identity.Level, true
	}
	if net, ok := n.net().(interface {
		PeerLevel(id uint64) (uint16, bool)
	}); ok {
		return net.PeerLevel(id)
	}
	return 0, false
}

// levelOf is the level that a member understands, so far as this node can tell.
func (n *Node) levelOf(id uint64, members raft.Membership) uint16 {
	level, _ := n.peerLevel(id)
	return max(level, members.Level)
}

// marks keeps IDENTITY ahead of what is in the directory.
type marks struct {
	mu    sync.Mutex    // held while IDENTITY is written
	level atomic.Uint32 // as of IDENTITY
	next  atomic.Uint32 // what the raft loop would raise the cluster to, once IDENTITY says so
	keys  atomic.Bool   // the directory says that it may hold keys of clients (identity.KeysName)
}

// nextLevel is the level that this node, as the leader, raises the cluster to now without being asked.
func (n *Node) nextLevel(st *raft.Status) uint16 {
	granted := uint16(n.marks.level.Load())
	if n.newLedger && n.levels().StaysNew(st.Members) {
		granted = identity.Level
	}
	return n.prepareLevel(st.Members, n.opts.Roster.NextLevel(st, n.levels(), granted))
}

// asFounded says whether this node is a founder, and no leader has recorded anything of the members yet.
func (n *Node) asFounded(members raft.Membership) bool {
	founded, err := n.identity.Membership()
	return err == nil && len(founded.Members) > 0 && slices.Equal(members.Members, founded.Members)
}

// workConfirm is workChange for the confirmation of an upgrade, on the leader. It has the directory marked; nextLevel does the rest.
func (n *Node) workConfirm(c *change, st *raft.Status) (ended bool, err error) {
	level, wait, err := n.levels().Confirmed(st)
	switch {
	case err != nil && !c.started:
		return true, err
	case err != nil || wait:
		return false, nil
	case level == st.Members.Level:
		return !st.MembersPending, nil
	}
	c.started, c.tried = true, true
	n.prepareLevel(st.Members, level)
	return false, nil
}

// prepareLevel returns level once the leader may propose it, and the cluster's until then. Its own directory is marked before, by
// the keeper: on a full disk that has to wait, and then the log, with everybody's writes in it, would wait as well.
func (n *Node) prepareLevel(members raft.Membership, level uint16) uint16 {
	if uint32(level) <= n.marks.level.Load() {
		return level
	}
	if n.marks.next.Swap(uint32(level)) != uint32(level) {
		wake(n.upkeep)
	}
	return members.Level
}

// markNext marks the directory for the level that the raft loop wants. For the keeper.
func (n *Node) markNext() {
	if err := n.mark(uint16(n.marks.next.Load())); err != nil && !vfs.IsShortage(err) {
		n.fail(err)
	}
}

// mark makes the directory say that it may hold what is of a level. It is durable before that is written.
func (n *Node) mark(level uint16) error {
	n.marks.mu.Lock()
	defer n.marks.mu.Unlock()
	if uint32(level) <= n.marks.level.Load() {
		return nil
	}
	if err := n.amend(func(id *identity.Record) { id.Format = identity.FormatOf(level) }); err != nil {
		return err
	}
	n.marks.level.Store(uint32(level))
	n.opts.Logger.Info("this data directory is for programs that understand this level from now on", "level", level)
	return nil
}

// markEntries is mark for what goes into the log.
func (n *Node) markEntries(entries []raft.Entry) error {
	for i := range entries {
		if entries[i].Kind == raft.EntryNormal && command.IsReserved(entries[i].Data) {
			if err := n.markKeys(); err != nil {
				return err
			}
		}
		if entries[i].Kind != raft.EntryMembers {
			continue
		}
		m, err := raft.ParseMembership(entries[i].Data)
		if err != nil {
			return err
		}
		if err := n.mark(m.Level); err != nil {
			return err
		}
	}
	return nil
}
