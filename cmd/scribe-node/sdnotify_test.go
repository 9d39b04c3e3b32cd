package main

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// messages returns what a notifier sends during a span of simulated time, excluding the stop
// message.
func messages(t *testing.T, opts notifierOptions, timeout, span time.Duration) (sent []string) {
	opts.Logger = slog.New(slog.DiscardHandler)
	synctest.Test(t, func(*testing.T) {
		socket := make(chan string, 100)
		n := startNotifierWith(opts, timeout, func(m string) { socket <- m })
		time.Sleep(span)
		synctest.Wait()
		n.Stop()
		close(socket)
		for m := range socket {
			sent = append(sent, m)
		}
	})
	if !strings.HasPrefix(sent[len(sent)-1], "STOPPING=1\n") {
		t.Errorf("the last message is not the stop: %q", sent)
	}
	return sent[:len(sent)-1]
}

func TestReadyIsSentWhenReadyOrOnTimeout(t *testing.T) {
	for _, c := range []struct {
		text  string
		ready bool
		span  time.Duration
		want  []string
	}{
		{"leader", true, time.Second, []string{"STATUS=leader", "READY=1"}},
		{"waits", false, 4 * time.Second, []string{"STATUS=waits"}},
		{"waits", false, 10 * time.Second, []string{"STATUS=waits", "READY=1"}},
		{"a\xff\x00\nREADY=1", false, time.Second, []string{"STATUS=a READY=1"}},
		{strings.Repeat("€", 2000), false, time.Second, []string{"STATUS=" + strings.Repeat("€", 341)}},
	} {
		got := messages(t, notifierOptions{Status: func() (string, bool) { return c.text, c.ready }}, 0, c.span)
		if !slices.Equal(got, c.want) {
			t.Errorf("after %v: %q, want %q", c.span, got, c.want)
		}
	}
}

func TestWatchdogIsFedUnlessLoopStalls(t *testing.T) {
	type steps = map[string]uint64
	for name, c := range map[string]struct {
		at    func(look uint64) steps
		feeds int
	}{
		"idle":              {func(uint64) steps { return nil }, 6},
		"always busy":       {func(i uint64) steps { return steps{"a": i} }, 6},
		"one of two stalls": {func(i uint64) steps { return steps{"a": i, "b": 1} }, 1},
		"a stall ends":      {func(i uint64) steps { return steps{"a": max(i, 3)} }, 4},
	} {
		var look uint64
		got := messages(t, notifierOptions{
			Status: func() (string, bool) { return "no leader", false },
			Steps:  func() steps { look++; return c.at(look) },
		}, time.Minute, time.Minute)
		if feeds := strings.Count(strings.Join(got, " "), "WATCHDOG=1"); feeds != c.feeds {
			t.Errorf("%s: %d feeds, want %d", name, feeds, c.feeds)
		}
	}
}
