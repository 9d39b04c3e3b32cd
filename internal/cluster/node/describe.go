package node

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"
)

const (
	// describeQuery asks a member for its description in JSON.
	describeQuery   = "describe"
	describeTimeout = time.Second
)

// A description is what a member reports about its features.
type description struct {
	// Tenants indicates support for tenants, append-only access keys and extracts.
	Tenants bool `json:"tenants,omitempty"`
	Adds    bool `json:"adds,omitempty"` // support for command.Add

	member       uint64
	hasResponded bool
	isOlder      bool // the member has responded, but does not know the query
}

// describe returns the result of a describeQuery.
func (n *Node) describe() []byte {
	b, _ := json.Marshal(description{Tenants: true, Adds: true}) // cannot fail
	return b
}

// describeMembers returns a description of each other member. That of a silent member is empty.
func (x *queryExchange) describeMembers(ctx context.Context, self uint64) []description {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	ids := otherMembers(x.status.Load(), self)
	all := make([]description, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			b, err := x.exchange(ctx, id, describeQuery)
			all[i].member, all[i].hasResponded = id, err == nil
			all[i].isOlder = err == nil && json.Unmarshal(b, &all[i]) != nil
		})
	}
	wg.Wait()
	return all
}

// hasOlderMember reports whether a running member is a build that precedes describeQuery.
func (x *queryExchange) hasOlderMember(ctx context.Context, self uint64) bool {
	return slices.ContainsFunc(x.describeMembers(ctx, self), func(d description) bool { return d.isOlder })
}
