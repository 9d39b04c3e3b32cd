package identity

import (
	"encoding/json"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
)

// Failover says how a ledger went on in a new cluster when a region was lost (package failover). Both sides record the same:
// the survivors in Record.Failover, and the others, once they learn of it, in Record.Fenced. It does not change once it is made.
type Failover struct {
	Former  string    `json:"former_cluster"`
	Cluster string    `json:"cluster"` // the new one
	Region  string    `json:"region"`  // whose members vote in it
	Time    time.Time `json:"time"`    // of the decision, by the clock of the member that made it

	// Size and Root are those of the ledger that the new cluster began with. Behind it the histories part.
	Size uint64      `json:"tree_size"`
	Root merkle.Hash `json:"-"`
	// Index is the last entry of the raft log that the new cluster took over.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"` // of the entry behind it, higher than any survivor had
	Head  uint64 `json:"head"` // the member whose log that was

	Members []RegionMember `json:"members"` // of the new cluster, with the roles that they were given
	Lost    []RegionMember `json:"lost"`    // the other members of the former cluster, with the roles that they had
}

// RegionMember is a member with its place and role.
type RegionMember struct {
	Member
	Region string `json:"region,omitempty"`
	Voter  bool   `json:"voter"`
}

// failoverFields is a Failover without its methods.
type failoverFields Failover

type failoverJSON struct {
	*failoverFields
	Root string `json:"root"`
}

// MarshalJSON writes the root in hex.
func (f Failover) MarshalJSON() ([]byte, error) {
	return json.Marshal(failoverJSON{(*failoverFields)(&f), f.Root.String()})
}

// UnmarshalJSON reads what MarshalJSON writes, and refuses ids of clusters that are none.
func (f *Failover) UnmarshalJSON(b []byte) (err error) {
	w := failoverJSON{failoverFields: (*failoverFields)(f)}
	if err := json.Unmarshal(b, &w); err != nil {
		return err
	}
	for _, id := range []string{f.Former, f.Cluster} {
		if _, err := raft.ParseClusterID(id); err != nil {
			return err
		}
	}
	f.Root, err = merkle.ParseHash(w.Root)
	return err
}
