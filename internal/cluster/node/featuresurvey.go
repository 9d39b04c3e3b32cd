package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/scribe-ledger/scribe/ledger/command"
)

// tenantSurveyLifetime is how long a node relies on a survey that has found no older member.
const tenantSurveyLifetime = 5 * time.Second

// tenantSurvey lets concurrent and successive changes of access keys share one survey of the members.
type tenantSurvey struct {
	mu       sync.Mutex
	passedAt time.Time
}

// HasMemberWithoutTenants reports whether a running member is a build without tenants, append-only
// access keys and extracts. The feature level does not show that.
func (n *Node) HasMemberWithoutTenants(ctx context.Context) bool {
	s := &n.tenantSurvey
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.passedAt) < tenantSurveyLifetime {
		return false
	}
	if slices.ContainsFunc(n.queries.describeMembers(ctx, n.opts.NodeID), description.lacksTenants) {
		return true
	}
	if ctx.Err() == nil {
		s.passedAt = time.Now()
	}
	return false
}

func (d description) lacksTenants() bool { return d.hasResponded && !d.Tenants }

// An addSurvey finds out whether the members can apply adds, which early builds of their level cannot.
// One success is final: once the log has an add, no member can run such a build anyway.
type addSurvey struct {
	describeMembers func(context.Context) []description

	surveys   singleflight.Group
	hasPassed atomic.Bool
}

// check returns command.ErrAddUnsupported if a running member lacks adds. Concurrent calls share a survey.
func (s *addSurvey) check(ctx context.Context) error {
	return (<-s.surveys.DoChan("", func() (any, error) {
		for _, d := range s.describeMembers(context.WithoutCancel(ctx)) {
			if d.hasResponded && !d.Adds {
				return nil, fmt.Errorf("%w: upgrade node %d", command.ErrAddUnsupported, d.member)
			}
		}
		s.hasPassed.Store(true)
		return nil, nil
	})).Err
}
