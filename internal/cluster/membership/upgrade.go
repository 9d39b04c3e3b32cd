package membership

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Levels returns the feature level that a member, including this node, has reported.
type Levels func(id uint64) (level uint16, told bool)

// Understood returns the highest level that this node and every member support. The result is never
// below the cluster's current level.
func (l Levels) Understood(st *raft.Status) uint16 {
	least, _ := l(st.ID)
	for _, m := range st.Members.Members {
		level, _ := l(m.ID)
		least = min(least, level)
	}
	return max(least, st.Members.Level)
}

// Blocker explains why the cluster is not at a level above identity.Floor.
func (l Levels) Blocker(members raft.Membership, level uint16) string {
	why := "the upgrade is not confirmed; run scribe upgrade confirm, which rules out a downgrade"
	for _, m := range members.Members {
		switch has, told := l(m.ID); {
		case told && has < level:
			return fmt.Sprintf("node %d at %s runs an older version; upgrade it first", m.ID, m.RaftAddr)
		case !told:
			why = fmt.Sprintf("node %d at %s has not reported its version; start it, or remove it from the cluster", m.ID, m.RaftAddr)
		}
	}
	return why
}

// highestLevel returns the highest level of the cluster or any member.
func (l Levels) highestLevel(members raft.Membership) uint16 {
	most := members.Level
	for _, m := range members.Members {
		level, _ := l(m.ID)
		most = max(most, level)
	}
	return most
}

// Confirmed returns the level that a confirmation raises the cluster to. It runs on the leader.
// Every member must be up, because a member that is down may be in the middle of a downgrade. wait
// indicates that the leader is new and is giving a member time to respond. Errors are
// *nodeapi.ChangeError.
func (l Levels) Confirmed(st *raft.Status) (level uint16, wait bool, err error) {
	if level = l.highestLevel(st.Members); level == st.Members.Level {
		return level, false, nil
	}
	const not = "the upgrade is not confirmed: node %d at %s "
	for _, m := range st.Members.Members {
		switch has, told := l(m.ID); {
		case told && has < level:
			return 0, false, conflictError(not+"runs an older version; upgrade it first", m.ID, m.RaftAddr)
		case !told || !isActive(st, m.ID):
			return 0, false, conflictError(not+"does not respond to the leader; start it, or remove it (scribe leave %d)", m.ID, m.RaftAddr, m.ID)
		case !isPresent(st, m.ID):
			wait = true
		}
	}
	return level, wait, nil
}

func isActive(st *raft.Status, id uint64) bool {
	return id == st.ID || slices.ContainsFunc(st.Peers, func(p raft.PeerStatus) bool { return p.ID == id && p.Active })
}

// NextLevel returns the level that the leader raises the cluster to automatically, from the floor
// on. granted is the level of the leader's directory, which needs no confirmation: the directory was
// created at that level, or a confirmation has marked it.
func (p Policy) NextLevel(st *raft.Status, l Levels, granted uint16) uint16 {
	understood := l.Understood(st)
	if p.AutoConfirm && understood > st.Members.Level {
		if level, wait, err := l.Confirmed(st); err == nil && !wait {
			return level
		}
	}
	return min(understood, max(st.Members.Level, granted))
}

// Upgrade returns the cluster's progress towards the highest level that any member supports.
func (l Levels) Upgrade(members raft.Membership) nodeapi.Upgrade {
	below := func(level uint16) (ids []uint64) {
		for _, m := range members.Members {
			if has, _ := l(m.ID); has < level {
				ids = append(ids, m.ID)
			}
		}
		return ids
	}
	u := nodeapi.Upgrade{State: nodeapi.UpgradeDone, Target: l.highestLevel(members)}
	if u.Target == members.Level {
		return u
	}
	u.State, u.WaitsFor = nodeapi.UpgradeUnconfirmed, below(u.Target)
	if len(u.WaitsFor) > 0 {
		u.State = nodeapi.UpgradeRolling
	}
	for level := max(members.Level, identity.Floor) + 1; level <= min(u.Target, identity.Level+1); level++ {
		name := cmp.Or(featureNames[level], "what a newer version adds")
		u.Features = append(u.Features, nodeapi.Feature{Level: level, Name: name, WaitsFor: below(level)})
	}
	return u
}

// featureNames describes each level above identity.Floor, for the operator who confirms it.
var featureNames = map[uint16]string{
	11: "account rules and holds",
	12: "books that the node decides, and the terms of accounts",
}
