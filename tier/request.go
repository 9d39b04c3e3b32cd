package tier

import (
	"context"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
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

const tooManyRequests = "too many tiering requests are in progress"

// recoveryTimeout limits one request for the uploads that a full disk needs. Another request follows.
const recoveryTimeout = time.Minute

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

// request is a request to upload, publish and evict. env.mu guards it until done is closed,
// after which its result and its error no longer change.
type request struct {
	evict             bool
	deadline          time.Time // zero for none
	origin            uint64    // requesting node; 0 for a local caller
	originIncarnation uint64
	number            uint64          // assigned by the requesting node
	recordedBefore    map[string]bool // object names recorded before the request started

	stage          requestStage
	throughSeq     uint64 // end of the segments to upload
	failuresBefore uint64 // uploader.failureCount at the start of the upload stage
	attemptsBefore uint64 // publications finished or running at the start of the publish stage
	askLeaderAt    time.Time
	leaderSeenAt   time.Time // when a leader was last known
	leaderApplied  uint64    // the leader's applied index when it responded
	evictions      evictionBatch

	result  nodeapi.TierResult
	problem string // why the request is incomplete; sent to the requesting node
	err     error
	done    chan struct{}
}

// A requestQueue drives the requests in progress through their stages (requeststages.go), and exchanges
// them with other members (requestrelay.go).
type requestQueue struct {
	*env
	digests *digestLists
	uploads *uploader
	refills *refiller
	archive *publisher
	// currentProblem returns why the daemon is not making progress. The caller must hold mu.
	currentProblem func() condition.Report

	list       []*request // local and forwarded requests
	lastNumber uint64     // number of the most recent local request
}

// Pending is a handle to a request in progress.
type Pending struct {
	queue *requestQueue
	r     *request
	err   error // set if the request was never started
}

// Rejected returns a Pending that has already failed with err.
func Rejected(err error) *Pending { return &Pending{err: err} }

// Begin starts a request. The leader uploads every recorded segment that has no object, regardless
// of age, and publishes the archive. If evict is set, this node then evicts every evictable file. A
// zero deadline means none.
func (t *Daemon) Begin(evict bool, deadline time.Time) *Pending {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.requests.isFull() {
		return &Pending{err: &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: tooManyRequests}}
	}
	r := t.requests.add(evict, deadline)
	t.Wake()
	return &Pending{queue: t.requests, r: r}
}

func (j *requestQueue) isEmpty() bool { return len(j.list) == 0 }

func (j *requestQueue) isFull() bool { return len(j.list) >= maxRequests }

// add starts a request. A zero deadline means none.
func (j *requestQueue) add(evict bool, deadline time.Time) *request {
	j.lastNumber++
	r := &request{evict: evict, deadline: deadline, number: j.lastNumber, recordedBefore: make(map[string]bool),
		leaderSeenAt: j.host.Now(), done: make(chan struct{})}
	for _, o := range j.host.Ledger().Objects() {
		r.recordedBefore[o.Object.Name] = true
	}
	j.list = append(j.list, r)
	return r
}

// beginForFullDisk asks the leader to upload all segments, unless a request is already in progress.
func (j *requestQueue) beginForFullDisk(now time.Time) {
	if j.isEmpty() {
		j.add(false, now.Add(recoveryTimeout))
	}
}

// countAsUploaded adds an object that was uploaded again to the results of the requests in progress.
func (j *requestQueue) countAsUploaded(objectName string) {
	for _, r := range j.list {
		if r.stage != stageEnded {
			delete(r.recordedBefore, objectName)
		}
	}
}

// noteFence drops the requests' planned evictions, because the node was fenced. An empty problem means
// that the fence only waits for a decision on the store's owner, so the evictions are planned again.
func (j *requestQueue) noteFence(problem string) {
	for _, r := range j.list {
		r.evictions.restart(problem == "" && r.stage == stageEvict && r.evict)
		if r.stage != stageFindLeader && r.stage != stageEnded && r.problem == "" {
			r.problem = problem
		}
	}
}

// endAll ends every request with a problem.
func (j *requestQueue) endAll(problem string) {
	for _, r := range j.list {
		if r.stage != stageEnded {
			r.problem = problem
			j.endRequest(r)
		}
	}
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
	case <-p.queue.host.Done:
	}
	p.queue.mu.Lock()
	p.queue.abandonRequest(p.r)
	p.queue.mu.Unlock()
	return p.r.result, p.r.err
}

// abandonRequest ends an unfinished request. For a forwarded request it always sets a problem,
// because a response without a problem means success.
func (j *requestQueue) abandonRequest(r *request) {
	switch {
	case r.stage == stageEnded:
		return
	case j.host.Failed() != nil:
		r.err = &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node has failed"}
	case r.stage == stageFindLeader && r.askLeaderAt.IsZero():
		r.err = &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "no leader was found in time to tier segments"}
	default:
		r.err = &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "not all segments were tiered in time; work already started continues"}
		if p := j.currentProblem().Message; p != "" {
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
	j.endRequest(r)
}

// endRequest fills in a request's outcome and closes done.
func (j *requestQueue) endRequest(r *request) {
	r.stage = stageEnded
	for _, o := range j.host.Ledger().Objects() {
		if !r.recordedBefore[o.Object.Name] {
			r.result.Uploaded = append(r.result.Uploaded, tlog.SegmentID(o.FirstSeq, o.LastSeq))
			r.result.UploadedBytes += o.Object.Bytes
		}
	}
	for _, g := range j.host.Ledger().Recorded() {
		if !g.Object.Exists() {
			r.result.Waiting++
		}
	}
	r.result.Waiting += len(j.refills.confirmedGaps())
	r.result.Published = j.archive.published.size
	r.result.Evicted, r.result.EvictedBytes = slices.Clone(r.evictions.evicted), r.evictions.evictedBytes
	if r.err == nil {
		r.err = r.evictions.err
	}
	if r.err == nil && r.problem != "" {
		r.err = &nodeapi.TierError{Problem: r.problem}
	}
	if r.origin != 0 {
		j.sendResponse(r)
		r.deadline = j.host.Now().Add(4 * j.host.AnswerTimeout)
	}
	close(r.done)
}
