package httpapi

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// absentFor is how long after a failover the status lists the members that have not returned.
const absentFor = 90 * 24 * time.Hour

// absentJSON is a member that a failover excluded and that has not returned.
type absentJSON struct {
	NodeID   uint64    `json:"node_id"`
	HTTPAddr string    `json:"http_addr"`
	Voter    bool      `json:"voter"`
	Since    time.Time `json:"since"`
}

// absentMembers returns the absent members of all recent failovers, newest failover first.
func absentMembers(s *nodeapi.Status, now time.Time) (absent []absentJSON) {
	seen := map[uint64]bool{}
	for _, m := range s.Members {
		seen[m.NodeID] = true
	}
	for _, id := range s.Returned {
		seen[id] = true
	}
	for _, f := range slices.Concat([]*nodeapi.Failover{s.Failover}, s.EarlierFailovers) {
		if f == nil || s.Fenced != nil || len(s.Members) == 0 || now.Sub(f.Time) > absentFor {
			continue
		}
		for _, m := range f.Lost {
			if !seen[m.NodeID] {
				seen[m.NodeID], absent = true, append(absent, absentJSON{m.NodeID, m.HTTPAddr, m.Voter, f.Time})
			}
		}
		for _, m := range f.Members { // they may have been removed since
			seen[m.NodeID] = true
		}
	}
	return absent
}
