package node

import (
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/forward"
)

// remote says whom to tell what became of a forwarded write.
type remote struct {
	answers  *answers
	to, life uint64
	id       uint64
	ordinal  uint32
}

// answers gathers the outcomes of forwarded writes, so that one request carries those of a whole step. They come from the
// raft loop and the apply loop; each sends what there is at the end of its step.
type answers struct {
	mu      sync.Mutex
	waiting []addressed
}

type addressed struct {
	to, life uint64
	answers  []forward.Answer
}

func (r *remote) resolve(o outcome) {
	a, answer := r.answers, forward.Answer{ID: r.id, Ordinal: r.ordinal, Result: o.result, Err: o.err}
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range a.waiting {
		w := &a.waiting[i]
		if w.to == r.to && w.life == r.life && len(w.answers) < forward.MaxAnswers {
			w.answers = append(w.answers, answer)
			return
		}
	}
	a.waiting = append(a.waiting, addressed{r.to, r.life, []forward.Answer{answer}})
}

// sendAnswers sends what has been gathered. An answer that cannot be sent is lost: its client learns that the outcome is
// unknown.
func (n *Node) sendAnswers() {
	n.answers.mu.Lock()
	waiting := n.answers.waiting
	n.answers.waiting = nil
	n.answers.mu.Unlock()
	for _, w := range waiting {
		if !n.net().SendRequest(w.to, forward.EncodeAnswers(w.life, w.answers)) {
			n.metrics.lostAnswers.Add(float64(len(w.answers)))
		}
	}
}
