package nodeapi

import "time"

// Liveness says how a member is heard by the others.
type Liveness struct {
	State     string        // Alive, Silent or Unheard; empty where there is no cluster
	LastHeard time.Time     // by any member; zero when none is known to have heard it
	Silence   time.Duration // since LastHeard; without one, since this node knows of the member
	HeardBy   []uint64      // the members that hear it now
}

// The states of Liveness.
const (
	Alive   = "alive"
	Silent  = "silent"  // no member within reach has heard it for some seconds
	Unheard = "unknown" // this node has not listened for long enough to tell
)

// Upgrade says how far a cluster is on its way to a higher level.
type Upgrade struct {
	State    string    // empty where there is no cluster
	Target   uint16    // the highest level that a member understands
	WaitsFor []uint64  // the members that have not told that they do
	Features []Feature // what cannot be used yet
}

// The states of an Upgrade.
const (
	UpgradeDone        = "done"
	UpgradeRolling     = "rolling"     // some members are not upgraded
	UpgradeUnconfirmed = "unconfirmed" // all are, and can still go back
)

// Feature is what a level brings.
type Feature struct {
	Level    uint16
	Name     string
	WaitsFor []uint64
}
