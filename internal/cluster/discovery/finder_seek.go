package discovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Seeker describes the empty node that Seek acts for.
type Seeker struct {
	HTTPAddr string
	// NeedsKeys indicates that the node may join only a ledger that has access keys.
	NeedsKeys bool
	// Save persists a state.
	Save func(State) error
	// Waits is called repeatedly with the reason that the node has no cluster yet.
	Waits func(why string)
	// Clearance returns the node's current clearance. If it is nil, the node has no object store.
	// Vetoed replaces Waits while the clearance is the reason to wait.
	Clearance func() Clearance
	Vetoed    func()
}

// Outcome is the cluster that Seek found. Exactly one field is set.
type Outcome struct {
	Bootstrap *Proposal
	Joined    *nodeapi.JoinResult
}

// ErrUnprotected indicates that a node with Seeker.NeedsKeys has found a ledger without access keys,
// and has not joined it.
var ErrUnprotected = errors.New("the ledger has no access keys")

// Backoff between join attempts.
const (
	minJoinPause = 100 * time.Millisecond
	maxJoinPause = 2 * time.Second
)

// Seek looks for a cluster on behalf of an empty node. It returns once the node can bootstrap a
// cluster or has joined one. It also returns if Save fails, if ctx is done, or with ErrUnprotected.
// It retries any other rejected join, because the cluster may elect a leader or remove the member
// that had this node's address.
func (f *Finder) Seek(ctx context.Context, s Seeker) (Outcome, error) {
	for tries := 0; ctx.Err() == nil; {
		var step Step
		var clearance Clearance
		if s.Clearance != nil {
			clearance = s.Clearance()
		}
		f.withLock(func(now time.Duration) {
			f.core.SetClearance(clearance)
			step = f.core.Next(now)
		})
		switch {
		case step.Record != nil:
			if err := s.Save(*step.Record); err != nil {
				return Outcome{}, err
			}
			f.updateAndWake(func(time.Duration) { f.core.Recorded(*step.Record) })
		case step.Bootstrap != nil:
			return Outcome{Bootstrap: step.Bootstrap}, nil
		case step.Join != nil:
			addr := step.Join[tries%len(step.Join)]
			tries++
			if tries == 1 {
				s.Waits("a ledger exists, and this node is joining it at " + addr)
			}
			joined, err := f.requestJoin(ctx, addr, joinRequest{HTTPAddr: s.HTTPAddr, NeedsKeys: s.NeedsKeys})
			if err == nil {
				return Outcome{Joined: joined}, nil
			}
			if errors.Is(err, ErrUnprotected) {
				return Outcome{}, err
			}
			s.Waits(fmt.Sprintf("a ledger exists, but its member at %s has not admitted this node: %v", addr, err))
			sleep(ctx, min(time.Duration(tries)*minJoinPause, maxJoinPause), nil)
		case step.Vetoed:
			s.Vetoed()
			sleep(ctx, seekTick, f.seekWake)
		default:
			s.Waits(step.Wait)
			sleep(ctx, seekTick, f.seekWake)
		}
	}
	return Outcome{}, context.Cause(ctx)
}

func (f *Finder) requestJoin(ctx context.Context, addr string, request joinRequest) (*nodeapi.JoinResult, error) {
	ctx, cancel := dial.WithTimeout(ctx, joinTimeout+callTimeout)
	defer cancel()
	answer, err := f.callPeer(ctx, addr, message{Join: &request})
	switch {
	case err != nil:
		return nil, err
	case answer.IsUnprotected:
		return nil, ErrUnprotected
	case answer.Refusal != "":
		return nil, errors.New(answer.Refusal)
	case answer.Joined == nil || answer.Joined.NodeID == 0 || answer.Card.Cluster == "":
		return nil, errors.New("malformed response")
	}
	result := &nodeapi.JoinResult{NodeID: answer.Joined.NodeID, ClusterID: answer.Card.Cluster, LedgerID: answer.Joined.LedgerID}
	for _, id := range slices.Sorted(maps.Keys(answer.Joined.Members)) {
		result.Members = append(result.Members, nodeapi.View{NodeID: id, RaftAddr: answer.Joined.Members[id]})
	}
	return result, nil
}
