package membership

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// maxAutoLevel is the highest feature level that a cluster reaches without confirmation.
const maxAutoLevel = 3

// Levels returns the feature level that a member, including this node, has reported.
type Levels func(id uint64) (level uint16, told bool)

// Understood returns the highest level that every member supports. The result is never below the
// cluster's current level.
func (l Levels) Understood(members raft.Membership) uint16 {
	least := uint16(identity.Level)
	for _, m := range members.Members {
		level, _ := l(m.ID)
		least = min(least, level)
	}
	return max(least, members.Level)
}

// Blocker explains why the cluster is not at a level, and reports whether an older version is the
// cause.
func (l Levels) Blocker(members raft.Membership, level uint16) (older bool, why string) {
	why = "the members are about to agree on the feature level; try again"
	if members.Level >= maxAutoLevel {
		why = "the upgrade is not confirmed; run scribe upgrade confirm, which rules out a downgrade"
	}
	for _, m := range members.Members {
		switch has, told := l(m.ID); {
		case told && has < level:
			return true, fmt.Sprintf("node %d at %s runs an older version; upgrade it first", m.ID, m.RaftAddr)
		case !told:
			why = fmt.Sprintf("node %d at %s has not reported its version; start it, or remove it from the cluster", m.ID, m.RaftAddr)
		}
	}
	return false, why
}

// StaysNew reports whether no member is known to run an older binary. It applies to a ledger that
// this binary bootstrapped. If a member runs an older binary, the cluster stops at that binary's
// level.
func (l Levels) StaysNew(members raft.Membership) bool {
	if members.Level >= maxAutoLevel {
		return false
	}
	older, _ := l.Blocker(members, identity.Level)
	return !older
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

// NextLevel returns the level that the leader raises the cluster to automatically. granted is a
// level that needs no confirmation. In a new ledger, it is the newest level. Otherwise it is the
// level that an interrupted confirmation marked in the leader's directory.
func (p Policy) NextLevel(st *raft.Status, l Levels, granted uint16) uint16 {
	understood := l.Understood(st.Members)
	if p.AutoConfirm && understood > st.Members.Level {
		if level, wait, err := l.Confirmed(st); err == nil && !wait {
			return level
		}
	}
	return min(understood, max(st.Members.Level, maxAutoLevel, granted))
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
	for level := members.Level + 1; level <= min(u.Target, identity.Level+1); level++ {
		u.Features = append(u.Features, nodeapi.Feature{Level: level, Name: featureOf(level), WaitsFor: below(level)})
	}
	return u
}

const unknownFeature = "what a newer version adds"

// featureOf describes, for operators, the feature that a level enables.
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
	case identity.LevelProofs:
		return "checks in batches, visible batches, lasting idempotency keys, indexes, erasure, faster proofs, neighbor proofs for access keys with prefixes, and the role maintainer"
	case identity.LevelStores:
		return "backups that prove all their writes, and the record of lost subject keys"
	case identity.LevelAudits:
		return "final rejections, payments that commit to their requests, append-only access keys that allow adds, records of tenants, auditors' confirmations, and more than 1,024 pending erasures"
	case identity.LevelDisasters:
		return "recoveries that fence the former members, the list of steps after a restore, roles for backups and audits, deletes of balances of 0 by access keys that allow adds, wrapped signing keys, retries from any client, expiry, legal holds of tenants, and access keys for open tenants"
	case identity.LevelAbandonment:
		return "the key index, thin meta tails, abandoning stuck compactions, restores that fence the original"
	case identity.LevelSavedLookups:
		return "restarts after a crash that need no object store"
	}
	return unknownFeature
}
