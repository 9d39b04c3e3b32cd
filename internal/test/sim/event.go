package sim

import "time"

// eventKind identifies the action of an event.
type eventKind uint8

const (
	evTick     eventKind = iota + 1 // node: clock tick
	evTurn                          // node: Raft loop turn
	evPersist                       // node: log writer step
	evApply                         // node: apply loop step
	evMaintain                      // node: flush, compaction and log maintenance
	evFetch                         // node: snapshot receiver step
	evServe                         // node: snapshot sender step
	evTask                          // node: step of a background task; arg indexes backgroundSteps
	evSign                          // node: signer step
	evDeliver                       // node: a frame arrives; arg is its slot
	evProgress                      // node: a large frame makes progress; arg is the peer's index
	evStart                         // node: the process starts
	evClient                        // a client wakes; arg is its index
	evNemesis                       // a fault is injected; arg is its class
	evAdmin                         // the operator takes its next step
	evLater                         // a deferred function runs; arg indexes World.deferred
	lastEvent  = evLater
)

func (k eventKind) String() string {
	return [...]string{"", "tick", "turn", "persist", "apply", "keep", "fetch", "serve", "task", "sign", "deliver", "moving", "start", "client",
		"nemesis", "operator", "later"}[min(k, lastEvent)]
}

// An event is a scheduled action. Events with equal times run in the order in which they were
// scheduled.
type event struct {
	at          time.Duration
	seq         uint64
	arg         int32
	incarnation uint32 // incarnation of the target node; a crash invalidates its events
	node        int8   // index of the node; -1 for none
	kind        eventKind
}

func (e *event) before(o *event) bool { return e.at < o.at || (e.at == o.at && e.seq < o.seq) }

// eventQueue is a priority queue of events: a 4-ary heap, which is shallow and holds no pointers.
type eventQueue struct {
	heap []event
	seq  uint64
}

func (a *eventQueue) push(e event) {
	a.seq++
	e.seq = a.seq
	h := append(a.heap, e)
	i := len(h) - 1
	for i > 0 {
		parent := (i - 1) / 4
		if !e.before(&h[parent]) {
			break
		}
		h[i] = h[parent]
		i = parent
	}
	h[i] = e
	a.heap = h
}

// pop removes and returns the earliest event. The queue must not be empty.
func (a *eventQueue) pop() event {
	h := a.heap
	first, last := h[0], h[len(h)-1]
	h = h[:len(h)-1]
	a.heap = h
	i := 0
	for {
		child := 4*i + 1
		if child >= len(h) {
			break
		}
		least := child
		for c := child + 1; c < min(child+4, len(h)); c++ {
			if h[c].before(&h[least]) {
				least = c
			}
		}
		if !h[least].before(&last) {
			break
		}
		h[i] = h[least]
		i = least
	}
	if len(h) > 0 {
		h[i] = last
	}
	return first
}
