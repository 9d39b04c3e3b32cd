package stepwise

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"
)

func stepUntilBlocked(r *Runner) {
	for r.Step() {
	}
}

func TestWorkFollowsTheSimulatedClock(t *testing.T) {
	now := time.Unix(1, 0)
	r := NewRunner(func() time.Time { return now })
	var events []string
	r.Start(t.Context(), func(ctx context.Context) {
		ctx, cancel := WithTimeout(ctx, 3*time.Hour)
		defer cancel()
		results := make(chan string, 2)
		for name, pause := range map[string]time.Duration{"slow": 2 * time.Hour, "quick": time.Hour} {
			Go(ctx, func() {
				_ = Sleep(ctx, pause)
				Send(ctx, results, name)
			})
		}
		for name, ok := Receive(ctx, results); ok; name, ok = Receive(ctx, results) {
			events = append(events, name)
		}
		events = append(events, ctx.Err().Error())
	})
	want := []string{"quick", "slow", context.DeadlineExceeded.Error()}
	for hours := range len(want) + 1 {
		stepUntilBlocked(r)
		if !slices.Equal(events, want[:hours]) || r.IsIdle() != (hours == len(want)) {
			t.Fatalf("after %d h: events %q, idle %t", hours, events, r.IsIdle())
		}
		now = now.Add(time.Hour)
	}
}

func TestStopEndsEveryWait(t *testing.T) {
	r := NewRunner(func() time.Time { return time.Unix(1, 0) })
	ctx, cancel := context.WithCancel(t.Context())
	var err error
	r.Start(ctx, func(ctx context.Context) {
		err = Sleep(ctx, time.Hour)
		Receive(context.WithoutCancel(ctx), make(chan int, 1))
	})
	stepUntilBlocked(r)
	cancel()
	r.Stop()
	if !errors.Is(err, context.Canceled) || !r.IsIdle() {
		t.Errorf("the sleep returned %v; idle %t", err, r.IsIdle())
	}
}

func TestGroupEndsAfterTheFirstError(t *testing.T) {
	failure := errors.New("failure")
	check := func(ctx context.Context) {
		group, within := NewGroup(ctx, 1)
		group.Go(func() error { return failure })
		group.Go(func() error { return Sleep(within, time.Hour) })
		if err := group.Wait(); err != failure {
			t.Errorf("stepped %t: %v", IsStepped(ctx), err)
		}
	}
	check(t.Context())
	r := NewRunner(func() time.Time { return time.Unix(1, 0) })
	r.Start(t.Context(), check)
	r.Step()
	if !r.IsIdle() {
		t.Error("the second function still waits")
	}
}
