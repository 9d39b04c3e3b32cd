package nodeapi

import (
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

// These aliases let other modules name the internal types that this package's API uses.
type (
	FailoverMember       = identity.Member
	FailoverRegionMember = identity.RegionMember
	FailoverPulse        = identity.Pulse
)
