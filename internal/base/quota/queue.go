package quota

import (
	"container/list"
	"iter"
)

// A Queue orders waiters so that callers take turns, and so do the requests of each caller. The
// waiters of one request keep their order. The zero value is an empty queue. It is not safe for
// concurrent use.
type Queue[T any] struct {
	turns    list.List // of *callerQueue, next first
	callers  map[Caller]*callerQueue
	requests map[Origin]*requestQueue
	length   int
}

type callerQueue struct {
	turn   *list.Element // in Queue.turns
	turns  list.List     // of *requestQueue, next first
	length int
}

type requestQueue struct {
	turn    *list.Element // in callerQueue.turns
	waiters list.List     // of *Waiter, oldest first
}

// A Waiter is a value in a Queue.
type Waiter[T any] struct {
	Value  T
	origin Origin
	place  *list.Element // in requestQueue.waiters; nil once the waiter has left
}

// Len returns the number of waiters.
func (q *Queue[T]) Len() int { return q.length }

// LenOf returns the number of waiters of one caller.
func (q *Queue[T]) LenOf(who Caller) int {
	if c := q.callers[who]; c != nil {
		return c.length
	}
	return 0
}

// Push adds a waiter.
func (q *Queue[T]) Push(o Origin, value T) *Waiter[T] {
	if q.callers == nil {
		q.callers = make(map[Caller]*callerQueue)
		q.requests = make(map[Origin]*requestQueue)
	}
	c := q.callers[o.Caller]
	if c == nil {
		c = new(callerQueue)
		c.turn = q.turns.PushBack(c)
		q.callers[o.Caller] = c
	}
	r := q.requests[o]
	if r == nil {
		r = new(requestQueue)
		r.turn = c.turns.PushBack(r)
		q.requests[o] = r
	}
	w := &Waiter[T]{Value: value, origin: o}
	w.place = r.waiters.PushBack(w)
	c.length++
	q.length++
	return w
}

// Heads yields the next waiter of each caller, in the order of their turns. The queue must not change
// before the iteration has ended.
func (q *Queue[T]) Heads() iter.Seq[*Waiter[T]] {
	return func(yield func(*Waiter[T]) bool) {
		for turn := q.turns.Front(); turn != nil; turn = turn.Next() {
			r := turn.Value.(*callerQueue).turns.Front().Value.(*requestQueue)
			if !yield(r.waiters.Front().Value.(*Waiter[T])) {
				return
			}
		}
	}
}

// Pop serves the next waiter and returns its value. The queue must not be empty.
func (q *Queue[T]) Pop() T {
	for w := range q.Heads() {
		q.Serve(w)
		return w.Value
	}
	panic("quota: the queue is empty")
}

// Serve removes w, and ends the turn of its request and of its caller.
func (q *Queue[T]) Serve(w *Waiter[T]) {
	c, r := q.callers[w.origin.Caller], q.requests[w.origin]
	q.turns.MoveToBack(c.turn)
	c.turns.MoveToBack(r.turn)
	q.Remove(w)
}

// Remove removes w without using a turn, and reports whether it was still waiting.
func (q *Queue[T]) Remove(w *Waiter[T]) bool {
	if w.place == nil {
		return false
	}
	c, r := q.callers[w.origin.Caller], q.requests[w.origin]
	r.waiters.Remove(w.place)
	w.place = nil
	c.length--
	q.length--
	if r.waiters.Len() == 0 {
		c.turns.Remove(r.turn)
		delete(q.requests, w.origin)
	}
	if c.length == 0 {
		q.turns.Remove(c.turn)
		delete(q.callers, w.origin.Caller)
	}
	return true
}
