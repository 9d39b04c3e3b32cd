package discovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Seeker is an empty node.
type Seeker struct {
	HTTPAddr string
	// Save makes a state durable.
	Save func(State) error
	// Waits is told why the node has no cluster yet, again and again.
	Waits func(why string)
}

// Outcome is the cluster of an empty node. One field is set.
type Outcome struct {
	Found  *Proposal
	Joined *nodeapi.JoinResult
}

// The pauses between two tries to join.
const (
	leastJoinPause = 100 * time.Millisecond
	mostJoinPause  = 2 * time.Second
)

// Seek returns when the node has founded or joined a cluster, a state cannot be saved, or ctx ends. A join that is refused is tried
// again: the cluster may get a leader, or forget the member whose address this node has.
func (f *Finder) Seek(ctx context.Context, s Seeker) (Outcome, error) {
	for tries := 0; ctx.Err() == nil; {
		var step Step
		f.locked(func(now time.Duration) { step = f.core.Next(now) })
		switch {
		case step.Record != nil:
			if err := s.Save(*step.Record); err != nil {
				return Outcome{}, err
			}
			f.update(func(time.Duration) { f.core.Recorded(*step.Record) })
		case step.Found != nil:
			return Outcome{Found: step.Found}, nil
		case step.Join != nil:
			addr := step.Join[tries%len(step.Join)]
			if tries++; tries == 1 {
				s.Waits("a ledger exists, and this node is joining it at " + addr)
			}
			joined, err := f.join(ctx, addr, s.HTTPAddr)
			if err == nil {
				return Outcome{Joined: joined}, nil
			}
			s.Waits(fmt.Sprintf("a ledger exists, and its member at %s has not taken this node in: %v", addr, err))
			sleep(ctx, min(time.Duration(tries)*leastJoinPause, mostJoinPause), nil)
		default:
			s.Waits(step.Wait)
			sleep(ctx, seekTick, f.seekNews)
		}
	}
	return Outcome{}, context.Cause(ctx)
}

func (f *Finder) join(ctx context.Context, addr, httpAddr string) (*nodeapi.JoinResult, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout+callTimeout)
	defer cancel()
	answer, err := f.call(ctx, addr, message{Join: &application{httpAddr}})
	switch {
	case err != nil:
		return nil, err
	case answer.Refusal != "":
		return nil, errors.New(answer.Refusal)
	case answer.Joined == nil || answer.Joined.NodeID == 0 || answer.Card.Cluster == "":
		return nil, errors.New("its answer is malformed")
	}
	result := &nodeapi.JoinResult{NodeID: answer.Joined.NodeID, ClusterID: answer.Card.Cluster, LedgerID: answer.Joined.LedgerID}
	for _, id := range slices.Sorted(maps.Keys(answer.Joined.Members)) {
		result.Members = append(result.Members, nodeapi.View{NodeID: id, RaftAddr: answer.Joined.Members[id]})
	}
	return result, nil
}
