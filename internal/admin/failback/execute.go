package failback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
)

const (
	pollInterval = 200 * time.Millisecond
	// reportInterval is how often a waiting step reports why it is waiting.
	reportInterval = 5 * time.Second
)

// execution is a plan in progress.
type execution struct {
	*Survey
	plan   *Plan
	report func(line string)
}

// Do executes a plan and reports each step to report. It waits for members to catch up until ctx is
// done.
func (s *Survey) Do(ctx context.Context, p *Plan, report func(line string)) error {
	r := &execution{s, p, report}
	if err := r.returnMembers(ctx, false); err != nil || len(p.Leaders) == 0 {
		return err
	}
	for _, id := range p.Promote {
		if err := r.retryUntil(ctx, fmt.Sprintf("node %d has a vote", id), func() error {
			_, err := s.client.Promote(ctx, id)
			return err
		}); err != nil {
			return err
		}
	}
	if err := r.retryUntil(ctx, "a member that has returned leads", func() error { return r.transferLeadership(ctx) }); err != nil {
		return err
	}
	for _, id := range p.Demote {
		if err := r.retryUntil(ctx, fmt.Sprintf("node %d is a learner", id), func() error {
			err := r.transferLeadership(ctx) // there may have been an election
			if err != nil {
				return err
			}
			_, err = s.client.Demote(ctx, id)
			return err
		}); err != nil {
			return err
		}
	}
	// Standbys return last. Before this point, the cluster may have had too few voters, and would
	// have promoted a standby.
	return r.returnMembers(ctx, true)
}

// returnMembers makes either the standbys or the other lost members rejoin, and waits for them to
// catch up.
func (r *execution) returnMembers(ctx context.Context, standbys bool) error {
	group := slices.DeleteFunc(slices.Clone(r.plan.lost), func(l *Lost) bool {
		return slices.Contains(r.plan.standbys, l.NodeID) != standbys
	})
	for _, l := range group {
		if !slices.Contains(r.plan.Return, l.NodeID) {
			continue
		}
		if err := r.rejoinMember(ctx, l, standbys); err != nil {
			return fmt.Errorf("node %d: %w", l.NodeID, err)
		}
		r.report(fmt.Sprintf("node %d has saved its tail, and joins as a learner", l.NodeID))
	}
	for _, l := range group {
		if err := r.awaitCaughtUp(ctx, l); err != nil {
			return err
		}
	}
	return nil
}

// rejoinMember adds the member to the cluster and then orders it to rejoin. This order ensures that
// the member never discards its state for a cluster that would reject it.
func (r *execution) rejoinMember(ctx context.Context, l *Lost, isStandby bool) error {
	instance := l.Contact.Instance
	joined, err := r.client.Join(ctx, client.NewMember{NodeID: l.NodeID, RaftAddr: l.RaftAddr, HTTPAddr: l.HTTPAddr, Learner: !isStandby,
		Region: l.Region, Instance: fmt.Sprintf("%016x", uint64(instance))})
	if err != nil {
		return err
	}
	order := recovery.RejoinOrder{ClusterID: joined.ClusterID, Instance: instance, From: l.Tail.From, FromRoot: l.Tail.FromRoot}
	if l.Contact.Fenced != nil && l.Contact.Fenced.Cluster != joined.ClusterID {
		order.Failover = r.Failover
		for _, f := range r.Earlier {
			order.Via = append(order.Via, f.Cluster)
		}
	}
	for _, m := range joined.Members {
		order.Members = append(order.Members, identity.Member{NodeID: m.NodeID, RaftAddr: m.RaftAddr})
	}
	body, err := json.Marshal(order)
	if err != nil {
		return err
	}
	return l.Contact.client.Failback(ctx, body)
}

// awaitCaughtUp waits until a member has applied everything that the cluster has committed so far.
func (r *execution) awaitCaughtUp(ctx context.Context, l *Lost) error {
	goal, err := r.client.Status(ctx)
	if err != nil {
		return err
	}
	to, err := r.dial(l.Contact.addr, false)
	if err != nil {
		return err
	}
	defer to.CloseIdleConnections()
	return r.retryUntil(ctx, fmt.Sprintf("node %d has caught up", l.NodeID), func() error {
		ctx, cancel := dial.WithTimeout(ctx, queryTimeout)
		defer cancel()
		switch has, err := to.Status(ctx); {
		case err != nil:
			// always retry: the member may not have learned of the access key yet
			return errors.New(err.Error())
		case has.ClusterID != r.Ledger.ClusterID:
			return errors.New("the node has not reset its state yet")
		case has.AppliedIndex < goal.CommitIndex:
			return fmt.Errorf("the node has %d of %d entries", has.TreeSize, goal.TreeSize)
		}
		return nil
	})
}

func (r *execution) transferLeadership(ctx context.Context) error {
	status, err := r.client.Status(ctx)
	if err != nil || slices.Contains(r.plan.Leaders, status.Leader) {
		return err
	}
	for _, id := range r.plan.Leaders {
		if _, err = r.client.TransferLeadership(ctx, id); err == nil {
			break
		}
	}
	return err
}

// retryUntil repeats step until it succeeds or fails permanently. goal describes the state after
// success.
func (r *execution) retryUntil(ctx context.Context, goal string, step func() error) error {
	var obstacle error
	for told := time.Now(); ; {
		err := step()
		if err == nil {
			r.report(goal)
			return nil
		}
		if e, ok := errors.AsType[*client.Error](err); ok && e.Status < http.StatusRequestTimeout {
			return err
		}
		if obstacle == nil || ctx.Err() == nil {
			obstacle = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("failback stopped (%w) while waiting until %s; the last attempt failed: %v", context.Cause(ctx), goal, obstacle)
		case <-time.After(pollInterval):
		}
		if time.Since(told) >= reportInterval {
			told = time.Now()
			r.report(fmt.Sprintf("waiting until %s: %v", goal, obstacle))
		}
	}
}
