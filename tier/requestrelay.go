package tier

import "time"

// maxRequestWait bounds how long a leader works at a request of another node.
const maxRequestWait = time.Hour

// notLeading is the answer of a node that was asked as the leader and is not. The node that asked then finds the new leader.
const notLeading = "the node asked does not lead any more"

// askLeader sends a request to the leader.
func (t *Daemon) askLeader(r *request, leader uint64, now time.Time) {
	wait := maxRequestWait
	if !r.deadline.IsZero() {
		wait = min(wait, r.deadline.Sub(now))
	}
	ask := requestMessage{life: t.host.Incarnation(), number: r.number, wait: wait}
	if t.host.Send(leader, ask.encode()) {
		r.askLeaderAt = now.Add(t.host.AnswerTimeout)
	}
}

// sendAnswer sends the outcome of a request to the node that asked. The caller holds mu.
func (t *Daemon) sendAnswer(r *request) {
	a := answerMessage{life: r.originIncarnation, number: r.number, applied: t.host.AppliedIndex(),
		published: t.archive.published.size, problem: r.problem}
	t.host.Send(r.origin, a.encode())
}

// ReceiveRequest takes a request of another node. leads says whether this node is the leader. A node without a store has a
// nil daemon, and answers that.
func (t *Daemon) ReceiveRequest(host *Host, from uint64, payload []byte, leads bool) error {
	ask, err := parseRequest(payload)
	if err != nil {
		return err
	}
	problem := ""
	switch {
	case !leads:
		problem = notLeading
	case t == nil:
		problem = "the leader has no object store configured"
	default:
		problem = t.acceptRequest(from, ask)
	}
	if problem != "" {
		a := answerMessage{life: ask.life, number: ask.number, applied: host.AppliedIndex(), problem: problem}
		host.Send(from, a.encode())
	}
	return nil
}

// acceptRequest begins a request of another node. A repeated request is not begun again, but answered again if it has ended.
func (t *Daemon) acceptRequest(from uint64, ask requestMessage) (problem string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.requests {
		if r.origin == from && r.originIncarnation == ask.life && r.number == ask.number {
			if r.stage == stageEnded {
				t.sendAnswer(r)
			}
			return ""
		}
	}
	if len(t.requests) >= maxRequests {
		return "too many rounds of tiering are under way"
	}
	r := t.newRequest(false)
	r.origin, r.originIncarnation, r.number = from, ask.life, ask.number
	r.deadline = t.host.Now().Add(min(ask.wait, maxRequestWait))
	t.requests = append(t.requests, r)
	t.Wake()
	return ""
}

// ReceiveAnswer takes the leader's answer to a request of this node. The daemon may be nil.
func (t *Daemon) ReceiveAnswer(payload []byte) error {
	a, err := parseAnswer(payload)
	if err != nil || t == nil || a.life != t.host.Incarnation() {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.archive.published.size < a.published {
		t.archive.published = published{size: a.published, at: t.host.TimeOfDay()}
	}
	for _, r := range t.requests {
		if r.origin != 0 || r.number != a.number || r.stage != stageFindLeader {
			continue
		}
		if a.problem == notLeading { // the next leader is asked
			r.askLeaderAt = t.host.Now().Add(t.host.Heartbeat)
			break
		}
		r.stage, r.leaderApplied, r.problem = stageApply, a.applied, a.problem
	}
	t.Wake()
	return nil
}

// PublishedMessage returns what the leader of a term tells the other members of the archive, for their status. It is nil
// while the leader has not published or read anything. The daemon may be nil.
func (t *Daemon) PublishedMessage(term uint64) []byte {
	if t == nil {
		return nil
	}
	if now := t.announced.Load(); now != nil && now.term == term && now.size > 0 {
		return encodePublished(now.size, now.at)
	}
	return nil
}

// CheckPublished checks the message that ReceivePublished takes, for a node that has no use for it.
func CheckPublished(payload []byte) error {
	_, _, err := parsePublished(payload)
	return err
}

// ReceivePublished takes the leader's message about the archive.
func (t *Daemon) ReceivePublished(payload []byte) error {
	size, at, err := parsePublished(payload)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.archive.published = published{size: size, at: at}
	return nil
}
