package identity

import (
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/raft"
)

// MaxElectorates limits Electorates.Sets.
const MaxElectorates = 9

// An Elector is a member that takes part in deciding a failover.
type Elector struct {
	NodeID   uint64 `json:"node_id"`
	Instance uint64 `json:"instance"` // 0 if unknown
}

// Is reports whether e and o may be the same data directory.
func (e Elector) Is(o Elector) bool {
	return e.NodeID == o.NodeID && (e.Instance == o.Instance || e.Instance == 0 || o.Instance == 0)
}

// Electorates is a leader's declaration of the sets of members from which it may obtain a lease:
// the current set, and those that a membership change is about to create. A failover needs a
// majority of each set. The value is immutable.
type Electorates struct {
	Term   uint64      `json:"term"`
	Number uint64      `json:"number"` // orders the declarations of one term
	Index  uint64      `json:"index"`  // log index of the committed membership of Sets[0]
	Sets   [][]Elector `json:"sets"`
}

// IsAfter reports whether e supersedes o. Either may be nil.
func (e *Electorates) IsAfter(o *Electorates) bool {
	return e != nil && (o == nil || cmp.Or(cmp.Compare(e.Term, o.Term), cmp.Compare(e.Number, o.Number)) > 0)
}

// WellFormed reports whether e is nil or within its limits.
func (e *Electorates) WellFormed() bool {
	return e == nil || (len(e.Sets) <= MaxElectorates &&
		!slices.ContainsFunc(e.Sets, func(set []Elector) bool { return len(set) > raft.MaxMembers }))
}
