package tier

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// scrubPass is one reading of all copies, for Pass.
type scrubPass struct {
	*Scrubber
	out   nodeapi.ScrubResult
	found []passFinding
}

type passFinding struct {
	what string
	*nodeapi.ScrubFinding
}

// Pass reads all copies of this member again, without a bound on the rate: its files and, on the leader, the objects. It
// begins repairs and waits a while for them, but not in manual mode. After an error the result has what was read and found
// until then. An object that cannot be read is a finding as long as others can be read.
//
// Errors: the context's; *objstore.UnavailableError when the store cannot be read; ledger.ErrClosed; *nodeapi.Unavailable
// while another pass is under way.
func (s *Scrubber) Pass(ctx context.Context) (nodeapi.ScrubResult, error) {
	select {
	case s.passSlot <- struct{}{}:
		defer func() { <-s.passSlot }()
	default:
		return nodeapi.ScrubResult{}, &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "this node is being scrubbed already"}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	p := &scrubPass{Scrubber: s}
	err := p.readFiles(ctx)
	if err == nil {
		err = p.readObjects(ctx)
	}
	if s.ctx.Err() != nil { // the node has ended, and not the call
		err = fmt.Errorf("scrub: %w", ledger.ErrClosed)
	}
	wait, cancel := context.WithTimeout(ctx, repairWait)
	defer cancel()
	for _, f := range p.found {
		p.out.Findings = append(p.out.Findings, s.awaitRepair(wait, f.what, f.ScrubFinding))
	}
	return p.out, err
}

// countBytes is the pacer of a pass. It never waits.
func (p *scrubPass) countBytes(ctx context.Context, n int) error {
	p.out.Bytes += uint64(n)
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
	var row failureStreak
	for _, r := range p.host.Ledger().Objects() {
		f, err := p.checkObject(ctx, r, p.countBytes)
		if err != nil && ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			if first == nil {
				first = fmt.Errorf("scrub: %w", objstore.Unavailable(r.Object.Name, err))
			}
			if _, again := objstore.Temporary(err); again && row.failed(objectID(r), err) {
				return first
			}
			unread = append(unread, passFinding{whatObject, &nodeapi.ScrubFinding{Segment: objectID(r),
				File: p.store.Name() + "/" + r.Object.Name, Reason: "it cannot be read now: " + nodeapi.Line(err.Error())}})
			continue
		}
		row = nil
		p.out.Objects++
		if f != nil {
			p.found = append(p.found, passFinding{whatObject, f})
		}
	}
	if p.out.Objects == 0 {
		return first
	}
	p.found = append(p.found, unread...)
	return nil
}
