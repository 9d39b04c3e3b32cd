package tier

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// A request asks for work that the policy would do later, or not at all: upload all segments, publish the archive, and
// perhaps evict files. Any node takes requests. The leader does the uploads and the publication. Another node asks the leader
// for those, and waits until it has applied what the leader recorded. Then the node that was asked evicts its own files. A
// request names a state to be reached, so it may be repeated, and a node repeats it until the leader has answered.

// maxRequests bounds the requests under way.
const maxRequests = 16

// requestStage is how far a request is.
type requestStage uint8

const (
	stageFindLeader requestStage = iota // no leader is known, or its answer is awaited
	stageUpload                         // on the leader: until every segment has an object
	stagePublish                        // on the leader: until the archive is published, or cannot be
	stageApply                          // on another node: until it has applied what the leader had applied when it answered
	stageEvict                          // until the files are evicted
	stageEnded
)

// request is a request for uploads, a publication and evictions. Daemon.mu guards it until done is closed; then it does not
// change.
type request struct {
	evict             bool
	deadline          time.Time // zero: none
	origin            uint64    // the node that asked; 0 for a caller on this node
	originIncarnation uint64
	number            uint64          // given by the node that asked
	recordedBefore    map[string]bool // names of the objects that were recorded when the request began

	stage              requestStage
	throughSeq         uint64 // end of the segments that are to be uploaded
	failuresBefore     uint64 // Daemon.uploadFailures when the upload stage began
	attemptsBefore     uint64 // publications that had been tried, or begun, when the publish stage began
	askLeaderAt        time.Time
	leaderSeenAt       time.Time // when a leader was last known
	leaderApplied      uint64    // index that the leader had applied when it answered
	evictions          []placement
	evictionsUnplanned bool // evictions is to be filled, once it is known who owns the archive
	planningEvictions  bool // which has begun

	result  nodeapi.TierResult
	problem string // why not all of it was done; sent to the node that asked
	err     error
	done    chan struct{}
}

// Pending is a request whose outcome is read later.
type Pending struct {
	t   *Daemon
	r   *request
	err error // it was not begun
}

// Refused returns a request that was not begun, and ends with this error.
func Refused(err error) *Pending { return &Pending{err: err} }

// Begin begins a request. The leader uploads every recorded segment that has no object, whatever its age, and publishes the
// archive. With evict set this node then evicts every file that it may. A zero deadline is none.
func (t *Daemon) Begin(evict bool, deadline time.Time) *Pending {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.requests) >= maxRequests {
		return &Pending{err: &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many rounds of tiering are under way"}}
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

// Outcome returns the result and error of the request once it is done.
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

// Wait returns the outcome of the request. When the context or the node ends first, the request is abandoned.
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

// abandonRequest ends a request that is not done. If another node asked, its answer must name a problem: an answer without
// one means that all was done. The caller holds mu.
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
			Detail: "not all segments were tiered in time; what was begun goes on"}
		if p := t.problem().Message; p != "" {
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

// endRequest fills in the outcome of a request and closes done. The caller holds mu.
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
	r.result.Published = t.archive.published.size
	if r.err == nil && r.problem != "" {
		r.err = &nodeapi.TierError{Problem: r.problem}
	}
	if r.origin != 0 {
		t.sendAnswer(r)
		r.deadline = t.host.Now().Add(4 * t.host.AnswerTimeout)
	}
	close(r.done)
}
