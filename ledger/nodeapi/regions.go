package nodeapi

import "github.com/scribe-ledger/scribe/client"

// The region status is served unchanged by /cluster/status, so it has a single definition: the one
// in the client package.
type (
	Regions          = client.Regions
	Region           = client.Region
	RegionLag        = client.RegionLag
	RegionCheckpoint = client.RegionCheckpoint
	RegionLink       = client.RegionLink
	RegionNotice     = client.RegionNotice
)
