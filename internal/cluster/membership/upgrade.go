package membership

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// lastUnasked is the highest level to which a cluster rises without a confirmation.
const lastUnasked = 3

// Levels says what the program of a member has told that it understands, this node's too.
type Levels func(id uint64) (level uint16, told bool)

// Understood is the level that every member understands; the cluster's own at least.
func (l Levels) Understood(members raft.Membership) uint16 {
	least := uint16(identity.Level)
	for _, m := range members.Members {
		level, _ := l(m.ID)
		least = min(least, level)
	}
	return max(least, members.Level)
}

// KeepsBack says why the cluster does not speak a level, and whether that is because of an older version.
func (l Levels) KeepsBack(members raft.Membership, level uint16) (older bool, why string) {
	why = "the members are about to agree on it; try again"
	for _, m := range members.Members {
		switch has, told := l(m.ID); {
		case told && has < level:
			return true, fmt.Sprintf("node %d at %s runs an older one; upgrade it first", m.ID, m.RaftAddr)
		case !told:
			why = fmt.Sprintf("node %d at %s has not told which one it runs; start it, or remove it from the cluster", m.ID, m.RaftAddr)
		}
	}
	return false, why
}

// StaysNew says of a ledger that this program has founded whether no older one is known to have a part in it. With an older one
// the cluster has stopped at that one's level.
func (l Levels) StaysNew(members raft.Membership) bool {
	older, _ := l.KeepsBack(members, identity.Level)
	return !older && members.Level < lastUnasked
}

// newest is the highest level that the cluster speaks or any member understands.
func (l Levels) newest(members raft.Membership) uint16 {
	most := members.Level
	for _, m := range members.Members {
		level, _ := l(m.ID)
		most = max(most, level)
	}
	return most
}

// Confirmed is the level that a confirmation raises the cluster to, on the leader. Every member must be up: one that is down may be
// on its way back to the older version. wait says that the leader is new, and gives a member time to answer. Errors:
// *nodeapi.ChangeError.
func (l Levels) Confirmed(st *raft.Status) (level uint16, wait bool, err error) {
	if level = l.newest(st.Members); level == st.Members.Level {
		return level, false, nil
	}
	const not = "the upgrade is not confirmed: node %d at %s "
	for _, m := range st.Members.Members {
		switch has, told := l(m.ID); {
		case told && has < level:
			return 0, false, conflict(not+"runs an older version; upgrade it first", m.ID, m.RaftAddr)
		case !told || !hears(st, m.ID):
			return 0, false, conflict(not+"does not answer the leader; start it, or remove it (scribe leave %d)", m.ID, m.RaftAddr, m.ID)
		case !present(st, m.ID):
			wait = true
		}
	}
	return level, wait, nil
}

func hears(st *raft.Status, id uint64) bool {
	return id == st.ID || slices.ContainsFunc(st.Peers, func(p raft.PeerStatus) bool { return p.ID == id && p.Active })
}

// NextLevel is the level that a leader raises the cluster to by itself. granted needs no confirmation: it is the newest in a new
// ledger, and else the one that the leader's directory is marked for, by a confirmation that was cut short.
func (p Policy) NextLevel(st *raft.Status, l Levels, granted uint16) uint16 {
	understood := l.Understood(st.Members)
	if p.AutoConfirm && understood > st.Members.Level {
		if level, wait, err := l.Confirmed(st); err == nil && !wait {
			return level
		}
	}
	return min(understood, max(st.Members.Level, lastUnasked, granted))
}

// Upgrade says how far the cluster is on its way to the newest level that a member understands.
func (l Levels) Upgrade(members raft.Membership) nodeapi.Upgrade {
	below := func(level uint16) (ids []uint64) {
		for _, m := range members.Members {
			if has, _ := l(m.ID); has < level {
				ids = append(ids, m.ID)
			}
		}
		return ids
	}
	u := nodeapi.Upgrade{State: nodeapi.UpgradeDone, Target: l.newest(members)}
	if u.Target == members.Level {
		return u
	}
	if u.State, u.WaitsFor = nodeapi.UpgradeUnconfirmed, below(u.Target); len(u.WaitsFor) > 0 {
		u.State = nodeapi.UpgradeRolling
	}
	for level := members.Level + 1; level <= min(u.Target, identity.Level+1); level++ {
		u.Features = append(u.Features, nodeapi.Feature{Level: level, Name: featureOf(level), WaitsFor: below(level)})
	}
	return u
}

const unknownFeature = "what a newer version adds"

// featureOf names what a level brings, for operators.
func featureOf(level uint16) string {
	switch level {
	case 1:
		return "repair of damaged objects"
	case 2:
		return "keys and roles of clients"
	case identity.LevelSigned:
		return "signed checkpoints"
	case identity.LevelRegions:
		return "regions of members"
	}
	return unknownFeature
}
