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
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
)

const (
	poll = 200 * time.Millisecond
	// tellEvery is how often a step that waits says why.
	tellEvery = 5 * time.Second
)

// run is a plan that is being carried out.
type run struct {
	*Survey
	plan *Plan
	tell func(line string)
}

// Do carries a plan out, and tells of each step. It waits for members to catch up as long as ctx lasts.
func (s *Survey) Do(ctx context.Context, p *Plan, tell func(line string)) error {
	r := &run{s, p, tell}
	for _, l := range p.lost {
		if !slices.Contains(p.Return, l.NodeID) {
			continue
		}
		if err := r.bringBack(ctx, l); err != nil {
			return fmt.Errorf("node %d: %w", l.NodeID, err)
		}
		tell(fmt.Sprintf("node %d has saved its tail, and joins as a learner", l.NodeID))
	}
	for _, l := range p.lost {
		if err := r.awaitCaughtUp(ctx, l); err != nil {
			return err
		}
	}
	for _, id := range p.Promote {
		if err := r.until(ctx, fmt.Sprintf("node %d has a vote", id), func() error {
			_, err := s.client.Promote(ctx, id)
			return err
		}); err != nil {
			return err
		}
	}
	if err := r.until(ctx, "a member that has returned leads", func() error { return r.handOver(ctx) }); err != nil {
		return err
	}
	for _, id := range p.Demote {
		if err := r.until(ctx, fmt.Sprintf("node %d is a learner", id), func() error {
			err := r.handOver(ctx) // there may have been an election
			if err == nil {
				_, err = s.client.Demote(ctx, id)
			}
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// bringBack makes the member's place first, so that no member gives its state up for a cluster that refuses it.
func (r *run) bringBack(ctx context.Context, l *Lost) error {
	instance := l.Contact.Instance
	joined, err := r.client.Join(ctx, client.NewMember{NodeID: l.NodeID, RaftAddr: l.RaftAddr, HTTPAddr: l.HTTPAddr, Learner: true,
		Region: l.Region, Instance: fmt.Sprintf("%016x", uint64(instance))})
	if err != nil {
		return err
	}
	order := recovery.RejoinOrder{ClusterID: joined.ClusterID, Instance: instance, From: l.Tail.From, FromRoot: l.Tail.FromRoot}
	for _, m := range joined.Members {
		order.Members = append(order.Members, identity.Member{NodeID: m.NodeID, RaftAddr: m.RaftAddr})
	}
	body, err := json.Marshal(order)
	if err != nil {
		return err
	}
	return l.Contact.client.Failback(ctx, body)
}

// awaitCaughtUp waits until a member has applied all that the cluster has now.
func (r *run) awaitCaughtUp(ctx context.Context, l *Lost) error {
	goal, err := r.client.Status(ctx)
	if err != nil {
		return err
	}
	to, err := r.dial(l.HTTPAddr, false)
	if err != nil {
		return err
	}
	defer to.CloseIdleConnections()
	return r.until(ctx, fmt.Sprintf("node %d has caught up", l.NodeID), func() error {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		switch has, err := to.Status(ctx); {
		case err != nil:
			return errors.New(err.Error()) // no refusal is final: the member may have yet to learn of the key
		case has.ClusterID != r.Ledger.ClusterID:
			return errors.New("it has not begun anew yet")
		case has.AppliedIndex < goal.CommitIndex:
			return fmt.Errorf("it has %d of %d entries", has.TreeSize, goal.TreeSize)
		}
		return nil
	})
}

func (r *run) handOver(ctx context.Context) error {
	status, err := r.client.Status(ctx)
	if err != nil || slices.Contains(r.plan.Leaders, status.Leader) {
		return err
	}
	for _, id := range r.plan.Leaders {
		if _, err = r.client.Transfer(ctx, id); err == nil {
			break
		}
	}
	return err
}

// until repeats a step until it succeeds, or is refused for a reason that does not pass. goal says what holds then.
func (r *run) until(ctx context.Context, goal string, step func() error) error {
	var obstacle error
	for told := time.Now(); ; {
		err := step()
		if err == nil {
			r.tell(goal)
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
			return fmt.Errorf("%w while waiting until %s: %v", context.Cause(ctx), goal, obstacle)
		case <-time.After(poll):
		}
		if time.Since(told) >= tellEvery {
			told = time.Now()
			r.tell(fmt.Sprintf("waiting until %s: %v", goal, obstacle))
		}
	}
}
