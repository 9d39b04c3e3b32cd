package tier

import "time"

// maxRequestWait limits how long a leader works on a forwarded request.
const maxRequestWait = time.Hour

// notLeading is the response of a node that is no longer the leader. The requesting node compares
// this text and then looks for the new leader.
const notLeading = "the node asked does not lead any more"

// forwardToLeader sends a request to the leader.
func (j *requestQueue) forwardToLeader(r *request, leader uint64, now time.Time) {
	wait := maxRequestWait
	if !r.deadline.IsZero() {
		wait = min(wait, r.deadline.Sub(now))
	}
	msg := requestMessage{incarnation: j.host.Incarnation(), number: r.number, wait: wait}
	if j.host.Send(leader, msg.encode()) {
		r.askLeaderAt = now.Add(j.host.AnswerTimeout)
	}
}

// sendResponse sends a request's outcome to the requesting node.
func (j *requestQueue) sendResponse(r *request) {
	a := responseMessage{incarnation: r.originIncarnation, number: r.number, applied: j.host.AppliedIndex(),
		published: j.archive.published.size, problem: r.problem}
	j.host.Send(r.origin, a.encode())
}

// ReceiveRequest handles a request from another node. isLeader indicates whether this node is the
// leader. t is nil on a node without a store. Such a node responds with an error.
func (t *Daemon) ReceiveRequest(host *Host, from uint64, payload []byte, isLeader bool) error {
	msg, err := parseRequest(payload)
	if err != nil {
		return err
	}
	problem := ""
	switch {
	case !isLeader:
		problem = notLeading
	case t == nil:
		problem = "the leader has no object store configured"
	default:
		problem = t.requests.acceptRequest(from, msg)
	}
	if problem != "" {
		a := responseMessage{incarnation: msg.incarnation, number: msg.number, applied: host.AppliedIndex(), problem: problem}
		host.Send(from, a.encode())
	}
	return nil
}

// acceptRequest starts a forwarded request. It does not restart a duplicate request. If the
// original has ended, it sends the response again. The caller must not hold mu.
func (j *requestQueue) acceptRequest(from uint64, msg requestMessage) (problem string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range j.list {
		if r.origin == from && r.originIncarnation == msg.incarnation && r.number == msg.number {
			if r.stage == stageEnded {
				j.sendResponse(r)
			}
			return ""
		}
	}
	if j.isFull() {
		return tooManyRequests
	}
	r := j.add(false, j.host.Now().Add(min(msg.wait, maxRequestWait)))
	r.origin, r.originIncarnation, r.number = from, msg.incarnation, msg.number
	notify(j.wake)
	return ""
}

// ReceiveAnswer handles the leader's response to a request from this node. t may be nil.
func (t *Daemon) ReceiveAnswer(payload []byte) error {
	a, err := parseResponse(payload)
	if err != nil || t == nil || a.incarnation != t.host.Incarnation() {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.requests.acceptResponse(a)
	t.Wake()
	return nil
}

// acceptResponse moves a forwarded request on, because the leader has done its part or no longer leads.
func (j *requestQueue) acceptResponse(a responseMessage) {
	if j.archive.published.size < a.published {
		j.archive.learnFromLeader(a.published, j.host.TimeOfDay())
	}
	for _, r := range j.list {
		if r.origin != 0 || r.number != a.number || r.stage != stageFindLeader {
			continue
		}
		if a.problem == notLeading { // retry with the next leader
			r.askLeaderAt = j.host.Now().Add(j.host.Heartbeat)
			break
		}
		r.stage, r.leaderApplied, r.problem = stageApply, a.applied, a.problem
	}
}

// PublishedMessage returns the archive status that the leader of term sends to the other members.
// It returns nil if the leader has not yet published or read a state. t may be nil.
func (t *Daemon) PublishedMessage(term uint64) []byte {
	if t == nil {
		return nil
	}
	if now := t.archive.announced.Load(); now != nil && now.term == term && now.size > 0 {
		return encodePublished(now.size, now.at)
	}
	return nil
}

// CheckPublished validates a ReceivePublished message without applying it. It is for nodes that
// have no use for the message.
func CheckPublished(payload []byte) error {
	_, _, err := parsePublished(payload)
	return err
}

// ReceivePublished handles the leader's archive status message.
func (t *Daemon) ReceivePublished(payload []byte) error {
	size, at, err := parsePublished(payload)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.archive.learnFromLeader(size, at)
	return nil
}
