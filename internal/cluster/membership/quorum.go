package membership

import (
	"fmt"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/raft"
)

// AnyContact makes CheckQuorum accept every contact within the election timeout.
const AnyContact = math.MaxInt

// CheckQuorum returns a *nodeapi.ChangeError if changing the voters to those of target would cost
// the quorum. A configuration takes effect when it is appended and cannot be withdrawn, so the
// available voters must be a majority both before and after the change.
//
// st is the leader's status. A voter is available if it has responded within the last ticks ticks
// and can acknowledge new entries. A draining voter can still help to commit the change, such as its
// own removal, but is not available afterward. [Faults.CheckQuorum] also considers the disks.
func CheckQuorum(st *raft.Status, target raft.Membership, ticks int, draining ...uint64) error {
	// Other changes must pass without a quorum: recording a new address may be what restores it.
	if !ChangesVoters(st.Members, target) {
		return nil
	}
	available := availableMembers(st, ticks)
	if st.Members.Tally(available) != raft.VoteWon {
		return conflictError("too few voters respond to commit the change: %s; start the missing voters first",
			describeShortfall(st.Members, available, nil))
	}
	for _, id := range draining {
		available[id] = false
	}
	if target.Tally(available) != raft.VoteWon {
		return conflictError("the change would cost the quorum, because the responding voters are not a majority after it: %s; "+
			"start the missing voters or remove them first (see scribe members)", describeShortfall(target, available, nil))
	}
	return nil
}

// ChangesVoters reports whether target has other voters than current.
func ChangesVoters(current, target raft.Membership) bool {
	return !slices.Equal(voterIDs(current), voterIDs(target))
}

func availableMembers(st *raft.Status, ticks int) map[uint64]bool {
	available := map[uint64]bool{st.ID: true}
	for _, p := range st.Peers {
		available[p.ID] = isResponsive(p) && !p.NeedsSnapshot && p.SilentTicks < ticks
	}
	return available
}

func voterIDs(members raft.Membership) (ids []uint64) {
	for _, m := range members.Members {
		if !m.Role.IsNonVoting() {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// describeShortfall counts the available voters, and lists the missing ones that have no fault.
func describeShortfall(members raft.Membership, available map[uint64]bool, faults Faults) string {
	voters := voterIDs(members)
	missing := slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool { return available[id] })
	counts := fmt.Sprintf("%d of %d voters are needed, but %d would be available",
		len(voters)/2+1, len(voters), len(voters)-len(missing))
	missing = slices.DeleteFunc(missing, faults.has)
	if len(missing) == 0 {
		return counts
	}
	return fmt.Sprintf("%s (down, stopping or catching up: %s)", counts, humanize.Nodes(missing))
}
