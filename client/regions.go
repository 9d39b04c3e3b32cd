package client

// Regions is one node's view of its cluster's regions.
type Regions struct {
	Preferred []string `json:"preferred,omitempty"` // the node's regions.preferred
	// HeldSeconds is the remaining time for which leadership stays where Transfer placed it,
	// although a preferred region has a voter.
	HeldSeconds float64        `json:"held_seconds,omitempty"`
	List        []Region       `json:"list"` // sorted by name
	Notices     []RegionNotice `json:"notices,omitempty"`
}

// A Region summarizes the members in one region.
type Region struct {
	Name          string  `json:"name"`
	Members       int     `json:"members"`
	Voters        int     `json:"voters"`
	Heard         int     `json:"heard"`          // members that are not silent
	SilentSeconds float64 `json:"silent_seconds"` // since the last contact with any member
	Leads         bool    `json:"leads"`

	Lag        *RegionLag        `json:"lag,omitempty"`        // nil while no leader reports it
	Checkpoint *RegionCheckpoint `json:"checkpoint,omitempty"` // nil until one is known to have arrived
	// nil if the queried node is the region's only member
	Link *RegionLink `json:"link,omitempty"`
}

// RegionLag measures the committed entries that no member of a region has acknowledged.
type RegionLag struct {
	Entries uint64  `json:"entries"` // Raft log entries
	Bytes   uint64  `json:"bytes"`
	Seconds float64 `json:"seconds"`            // since the oldest of them was committed
	AtLeast bool    `json:"at_least,omitempty"` // the lag may exceed the history that the leader keeps
}

// A RegionCheckpoint is the newest signed checkpoint that a region is known to have received.
type RegionCheckpoint struct {
	Size       uint64  `json:"size"`
	AgeSeconds float64 `json:"age_seconds"` // since the region received it
}

// RegionLink summarizes the links from the queried node to the members of a region. Times are those
// of the fastest link, and counts are totals.
type RegionLink struct {
	Connected        int     `json:"connected"`
	RoundTripSeconds float64 `json:"round_trip_seconds,omitempty"`
	VariationSeconds float64 `json:"variation_seconds,omitempty"`
	Broken           uint64  `json:"broken"`
	SentBytes        uint64  `json:"sent_bytes"`
	ReceivedBytes    uint64  `json:"received_bytes"`
}

// A RegionNotice is advice to the operator about the placement of members. It is not a fault.
type RegionNotice struct {
	Kind string `json:"kind"` // "majority" or "preference"
	Text string `json:"text"`
}
