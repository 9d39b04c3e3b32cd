package nodeapi

import "time"

// Liveness is the failure detector's view of a member.
type Liveness struct {
	State     string        // Alive, Silent or Unheard; empty without a cluster
	LastHeard time.Time     // last contact by any member; zero if none is known
	Silence   time.Duration // time since LastHeard, or since this node learned of the member
	HeardBy   []uint64      // the members currently in contact with it
}

// Values of Liveness.State.
const (
	Alive   = "alive"
	Silent  = "silent"  // no reachable member has had contact for several seconds
	Unheard = "unknown" // this node has not been observing for long enough
)

// Upgrade describes a cluster's progress towards a higher feature level.
type Upgrade struct {
	State    string    // empty without a cluster
	Target   uint16    // the highest level that any member supports
	WaitsFor []uint64  // members that have not reported support for Target
	Features []Feature // features that are not yet enabled
}

// Values of Upgrade.State.
const (
	UpgradeDone        = "done"
	UpgradeRolling     = "rolling"     // some members are not upgraded
	UpgradeUnconfirmed = "unconfirmed" // all members are upgraded; a downgrade is still possible
)

// A Feature is a capability that a feature level enables.
type Feature struct {
	Level    uint16
	Name     string
	WaitsFor []uint64
}
