package timeline

import (
	"context"
	"sync"
	"time"
)

// maxWaitsPerStage bounds the memory of a long scan or stream. The limit applies to each stage, so
// that many reads of the object store cannot hide the checkpoint that follows them.
const maxWaitsPerStage = 16

// A Timeline holds the waits of one request. Concurrent waits for the same stage count as one, from
// the first start to the last end. The zero value is empty. It is safe for concurrent use.
type Timeline struct {
	mu         sync.Mutex
	waits      []Wait
	stages     [numStages]stageState
	omitted    int
	isFinished bool
}

type stageState struct {
	open   int // calls of Begin whose End is outstanding
	count  int // waits, including the omitted ones
	newest int // index in Timeline.waits
}

type contextKey struct{}

// NewContext returns a context whose waits are recorded in t.
func NewContext(ctx context.Context, t *Timeline) context.Context {
	return context.WithValue(ctx, contextKey{}, t)
}

// An OpenWait is a wait that has begun. The zero value records nothing.
type OpenWait struct {
	timeline *Timeline
	stage    Stage
}

// Begin starts a wait in the timeline of ctx, if it has one. The caller must call End once.
func Begin(ctx context.Context, stage Stage) OpenWait {
	t, _ := ctx.Value(contextKey{}).(*Timeline)
	return t.Begin(stage)
}

// Begin starts a wait, unless t is nil. The caller must call End once.
func (t *Timeline) Begin(stage Stage) OpenWait {
	if t == nil {
		return OpenWait{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isFinished {
		// Work that requests share can outlive the request that started it.
		return OpenWait{}
	}

	s := &t.stages[stage]
	s.open++
	if s.open > 1 {
		return OpenWait{t, stage}
	}

	s.count++
	if s.count > maxWaitsPerStage {
		t.omitted++
	} else {
		s.newest = len(t.waits)
		t.waits = append(t.waits, Wait{Stage: stage, Start: time.Now()})
	}
	return OpenWait{t, stage}
}

// End ends the wait.
func (w OpenWait) End() {
	t := w.timeline
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()

	s := &t.stages[w.stage]
	s.open--
	isOmitted := s.count > maxWaitsPerStage
	if s.open == 0 && !isOmitted && !t.isFinished {
		t.waits[s.newest].End = time.Now()
	}
}

// Finish sets the end and the waits of r. Waits that are still open end with the request, and later
// ones are ignored.
func (t *Timeline) Finish(r *Request) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isFinished = true

	r.End = time.Now()
	for i := range t.waits {
		if t.waits[i].End.IsZero() {
			t.waits[i].End = r.End
		}
	}
	r.Waits, r.OmittedWaits = t.waits, t.omitted
}
