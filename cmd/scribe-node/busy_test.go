package main

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBusyFollowsTheShareOfTheAllowedCores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var used time.Duration
		m := &busyMeter{cores: 0.5, cpuTime: func() time.Duration { return used }, sampledAt: time.Now()}

		for i, step := range []struct {
			elapsed, used time.Duration
			want          bool
		}{
			{busyWindow / 2, busyWindow / 4, false}, // The window has not ended.
			{busyWindow / 2, busyWindow / 8, true},
			{busyWindow, busyWindow / 3, false},
			{busyWindow, busyWindow / 2, true},
			{time.Minute, busyWindow, false},
		} {
			time.Sleep(step.elapsed)
			used += step.used
			if got := m.isBusy(); got != step.want {
				t.Errorf("step %d: busy is %v", i, got)
			}
		}
	})
}
