package tier

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// A request triggers work that the policy would do later or never: upload all segments, publish the
// archive, and optionally evict files. Any node accepts requests. The leader uploads and publishes.
// A follower forwards that part to the leader and waits until it has applied what the leader
// recorded. The node that received the request then evicts its own files. Requests are idempotent,
// and a follower resends one until the leader responds.

// maxRequests limits the requests in progress.
const maxRequests = 16

// requestStage is the progress of a request.
type requestStage uint8

const (
	stageFindLeader requestStage = iota // waiting for a leader or its response
	stageUpload                         // leader: waiting until every segment has an object
	stagePublish                        // leader: waiting for the publication to succeed or fail
	stageApply                          // follower: waiting to reach the leader's applied index
	stageEvict                          // waiting for the evictions
	stageEnded
)

// request is a request to upload, publish and evict. Daemon.mu guards it until done is closed,
// after which it is immutable.
type request struct {
	evict             bool
	deadline          time.Time // zero for none
	origin            uint64    // requesting node; 0 for a local caller
	originIncarnation uint64
	number            uint64          // assigned by the requesting node
	recordedBefore    map[string]bool // object names recorded before the request started

	stage              requestStage
	throughSeq         uint64 // end of the segments to upload
	failuresBefore     uint64 // Daemon.uploadFailures at the start of the upload stage
	attemptsBefore     uint64 // publications finished or running at the start of the publish stage
	askLeaderAt        time.Time
	leaderSeenAt       time.Time // when a leader was last known
	leaderApplied      uint64    // the leader's applied index when it responded
	evictions          []placement
	evictionsUnplanned bool // evictions must be planned after an ownership check
	planningEvictions  bool // that planning has started

	result  nodeapi.TierResult
	problem string // why the request is incomplete; sent to the requesting node
	err     error
	done    chan struct{}
}

// Pending is a handle to a request in progress.
type Pending struct {
	t   *Daemon
	r   *request
	err error // set if the request was never started
}

// Rejected returns a Pending that has already failed with err.
func Rejected(err error) *Pending { return &Pending{err: err} }

// Begin starts a request. The leader uploads every recorded segment that has no object, regardless
// of age, and publishes the archive. If evict is set, this node then evicts every evictable file. A
// zero deadline means none.
func (t *Daemon) Begin(evict bool, deadline time.Time) *Pending {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.requests) >= maxRequests {
		return &Pending{err: &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many tiering requests are in progress"}}
	}
	r := t.newRequest(evict)
	r.deadline = deadline
	t.requests = append(t.requests, r)
	t.Wake()
	return &Pending{t: t, r: r}
}

func (t *Daemon) newRequest(evict bool) *request {
	t.lastRequest++
	r := &request{evict: evict, number: t.lastRequest, recordedBefore: make(map[string]bool), leaderSeenAt: t.host.Now(),
		done: make(chan struct{})}
	for _, o := range t.host.Ledger().Objects() {
		r.recordedBefore[o.Object.Name] = true
	}
	return r
}

// Outcome returns the request's result and error if it is done.
func (p *Pending) Outcome() (result nodeapi.TierResult, err error, done bool) {
	if p.r == nil {
		return nodeapi.TierResult{}, p.err, true
	}
	select {
	case <-p.r.done:
		return p.r.result, p.r.err, true
	default:
		return nodeapi.TierResult{}, nil, false
	}
}

// Wait waits for the request's outcome. If ctx is done or the node stops first, it abandons the
// request.
func (p *Pending) Wait(ctx context.Context) (nodeapi.TierResult, error) {
	if p.r == nil {
		return nodeapi.TierResult{}, p.err
	}
	select {
	case <-p.r.done:
	case <-ctx.Done():
	case <-p.t.host.Done:
	}
	p.t.mu.Lock()
	p.t.abandonRequest(p.r)
	p.t.mu.Unlock()
	return p.r.result, p.r.err
}

// abandonRequest ends an unfinished request. For a forwarded request it always sets a problem,
// because a response without a problem means success. The caller must hold mu.
func (t *Daemon) abandonRequest(r *request) {
	switch {
	case r.stage == stageEnded:
		return
	case t.host.Failed() != nil:
		r.err = &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node has failed"}
	case r.stage == stageFindLeader && r.askLeaderAt.IsZero():
		r.err = &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "no leader was found in time to tier segments"}
	default:
		r.err = &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "not all segments were tiered in time; work already started continues"}
		if p := t.currentProblem().Message; p != "" {
			r.err = &nodeapi.TierError{Problem: p}
		}
	}
	switch {
	case r.origin == 0 || r.problem != "":
	case r.stage == stageFindLeader:
		r.problem = notLeading
	default:
		r.problem = nodeapi.Line(r.err.Error())
	}
	t.endRequest(r)
}

// endRequest fills in a request's outcome and closes done. The caller must hold mu.
func (t *Daemon) endRequest(r *request) {
	r.stage = stageEnded
	for _, o := range t.host.Ledger().Objects() {
		if !r.recordedBefore[o.Object.Name] {
			r.result.Uploaded = append(r.result.Uploaded, tlog.SegmentID(o.FirstSeq, o.LastSeq))
			r.result.UploadedBytes += o.Object.Bytes
		}
	}
	for _, g := range t.host.Ledger().Recorded() {
		if !g.Object.Exists() {
			r.result.Waiting++
		}
	}
	r.result.Waiting += len(t.confirmedGaps())
	r.result.Published = t.archive.published.size
	if r.err == nil && r.problem != "" {
		r.err = &nodeapi.TierError{Problem: r.problem}
	}
	if r.origin != 0 {
		t.sendResponse(r)
		r.deadline = t.host.Now().Add(4 * t.host.AnswerTimeout)
	}
	close(r.done)
}
