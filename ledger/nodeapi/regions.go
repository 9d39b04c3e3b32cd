package nodeapi

// Regions is how a member sees the regions of its cluster. The tags are those of /cluster/status.
type Regions struct {
	Preferred []string `json:"preferred,omitempty"` // this member's regions.preferred
	// HeldSeconds is for how much longer the leader stays where an operator has put it, although a better region has a voter.
	HeldSeconds float64        `json:"held_seconds,omitempty"`
	List        []Region       `json:"list"` // by name
	Notices     []RegionNotice `json:"notices,omitempty"`
}

// Region is the members that name one region, taken together.
type Region struct {
	Name          string  `json:"name"`
	Members       int     `json:"members"`
	Voters        int     `json:"voters"`
	Heard         int     `json:"heard"`          // members that are not silent
	SilentSeconds float64 `json:"silent_seconds"` // since the last of them was heard
	Leads         bool    `json:"leads"`

	Lag        *RegionLag        `json:"lag,omitempty"`        // nil while no leader tells it
	Checkpoint *RegionCheckpoint `json:"checkpoint,omitempty"` // nil while none is known to have arrived there
	Link       *RegionLink       `json:"link,omitempty"`       // nil where this member is the region's only one
}

// RegionLag is what is committed, and no member of a region has acknowledged.
type RegionLag struct {
	Entries uint64  `json:"entries"` // of the log
	Bytes   uint64  `json:"bytes"`
	Seconds float64 `json:"seconds"`            // since the oldest of them was committed
	AtLeast bool    `json:"at_least,omitempty"` // the lag may reach back further than the leader remembers
}

// RegionCheckpoint is the newest signed checkpoint that a region is known to have seen.
type RegionCheckpoint struct {
	Size       uint64  `json:"size"`
	AgeSeconds float64 `json:"age_seconds"` // since it arrived there
}

// RegionLink is the lines from one member to those of a region. Times are of the fastest line, and counts of all.
type RegionLink struct {
	Connected        int     `json:"connected"`
	RoundTripSeconds float64 `json:"round_trip_seconds,omitempty"`
	VariationSeconds float64 `json:"variation_seconds,omitempty"`
	Broken           uint64  `json:"broken"`
	SentBytes        uint64  `json:"sent_bytes"`
	ReceivedBytes    uint64  `json:"received_bytes"`
}

// RegionNotice is something about the layout that an operator should know. It is no fault.
type RegionNotice struct {
	Kind string `json:"kind"` // "majority" or "preference"
	Text string `json:"text"`
}
