package tier

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// scrubPass holds the state of one Pass call.
type scrubPass struct {
	*Scrubber
	out   nodeapi.ScrubResult
	found []passFinding
}

type passFinding struct {
	what string
	*nodeapi.ScrubFinding
}

// Pass verifies all of this member's files and, on the leader, all objects and digest lists, without
// a rate limit. It starts repairs and waits a limited time for them, except in manual mode. On error
// the result covers what was read so far. If some objects are readable and others are not, the
// unreadable ones are reported as findings.
//
// Pass returns the context's error, an *objstore.UnavailableError if the store cannot be read,
// ledger.ErrClosed, or a *nodeapi.Unavailable if another pass is in progress.
func (s *Scrubber) Pass(ctx context.Context) (nodeapi.ScrubResult, error) {
	select {
	case s.passSlot <- struct{}{}:
		defer func() { <-s.passSlot }()
	default:
		return nodeapi.ScrubResult{}, &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "a scrub is already running on this node"}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	defer s.metrics.passBytes.Set(0)
	p := &scrubPass{Scrubber: s}
	err := p.readFiles(ctx)
	if err == nil {
		err = p.readObjects(ctx)
	}
	if s.ctx.Err() != nil { // the node stopped, as opposed to the call being canceled
		err = fmt.Errorf("scrub: %w", ledger.ErrClosed)
	}
	wait, cancel := context.WithTimeout(ctx, repairWait)
	defer cancel()
	for _, f := range p.found {
		p.out.Findings = append(p.out.Findings, s.awaitRepair(wait, f.what, f.ScrubFinding))
	}
	return p.out, err
}

// countBytes is a pass's pacer. It never waits.
func (p *scrubPass) countBytes(ctx context.Context, n int) error {
	p.out.Bytes += uint64(n)
	p.metrics.passBytes.Set(float64(p.out.Bytes))
	return ctx.Err()
}

func (p *scrubPass) readFiles(ctx context.Context) error {
	for _, c := range p.host.Ledger().Copies() {
		f, err := p.checkFile(ctx, c, p.countBytes)
		if err != nil {
			return err
		}
		p.out.Segments++
		if f != nil {
			p.found = append(p.found, passFinding{kindOf(c), f})
		}
	}
	return nil
}

func (p *scrubPass) readObjects(ctx context.Context) error {
	if p.store == nil || !p.ReadsObjects() {
		p.out.SkippedObjects = len(p.host.Ledger().Objects())
		return nil
	}
	var unread []passFinding
	var first error
	var streak failureStreak
	for _, r := range p.host.Ledger().Objects() {
		f, err := p.checkObject(ctx, r, p.countBytes)
		if err != nil && ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			if p.runsPasses() {
				p.recordUnreadable(r, err) // The retries confirm the failure, or end its report.
				notify(p.wake)
			}
			if first == nil {
				first = fmt.Errorf("scrub: %w", objstore.Unavailable(r.Object.Name, err))
			}
			if _, again := objstore.Temporary(err); again && streak.recordFailure(objectID(r), err) {
				return first
			}
			unread = append(unread, passFinding{whatObject, &nodeapi.ScrubFinding{Segment: objectID(r),
				File: p.store.Name() + "/" + r.Object.Name, Reason: "the object cannot be read now: " + nodeapi.Line(err.Error())}})
			continue
		}
		streak = nil
		p.clearUnreadable(objectID(r))
		p.out.Objects++
		if f != nil {
			p.found = append(p.found, passFinding{whatObject, f})
		}
		if f := p.scrubDigestList(ctx, r, p.countBytes); f != nil {
			p.found = append(p.found, passFinding{whatDigests, f})
		}
	}
	if p.out.Objects == 0 {
		return first
	}
	p.found = append(p.found, unread...)
	if f := p.scrubPublished(ctx); f != nil {
		p.found = append(p.found, passFinding{whatObject, f})
	}
	return nil
}
