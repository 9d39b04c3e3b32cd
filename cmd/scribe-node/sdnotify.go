package main

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

const (
	// startPatience is how long a start waits for a node that is not ready. An election and a refused start take less.
	startPatience = 5 * time.Second
	// startInterval and statusInterval are the times between two looks at the status, during the start and after it.
	startInterval  = 20 * time.Millisecond
	statusInterval = time.Second
	// maxStatusBytes keeps a message below the 4,096 bytes that systemd reads.
	maxStatusBytes = 1024
	// feedsPerTimeout is how often the watchdog is fed within WatchdogSec.
	feedsPerTimeout = 6
)

// notifierOptions are what a Notifier asks of the process. All are required.
type notifierOptions struct {
	// Status returns the line for systemctl status, and whether the node is ready.
	Status func() (text string, ready bool)
	// Steps returns the loops that are in a step, each with a number that differs from step to step. It must not block.
	Steps  func() map[string]uint64
	Logger *slog.Logger
}

// systemdNotifier reports to systemd. A nil Notifier does nothing.
type systemdNotifier struct {
	opts       notifierOptions
	send       func(message string)
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
}

// startNotifier begins to report. It returns nil when the environment has no NOTIFY_SOCKET.
func startNotifier(opts notifierOptions) *systemdNotifier {
	if sent, err := daemon.SdNotify(false, "STATUS=starting"); !sent && err == nil {
		return nil
	}
	timeout, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		opts.Logger.Warn("systemd's watchdog is not fed", "error", err)
	}
	var warned sync.Once
	return start(opts, timeout, func(message string) {
		if _, err := daemon.SdNotify(false, message); err != nil {
			warned.Do(func() { opts.Logger.Warn("systemd cannot be reached at NOTIFY_SOCKET", "error", err) })
		}
	})
}

// start is Start with the watchdog's timeout, 0 for none, and the socket handed in.
func start(opts notifierOptions, timeout time.Duration, send func(string)) *systemdNotifier {
	ctx, cancel := context.WithCancel(context.Background())
	n := &systemdNotifier{opts: opts, send: send, cancel: cancel}
	n.goroutines.Go(func() { n.reportStatus(ctx) })
	if timeout > 0 {
		n.goroutines.Go(func() { n.feedWatchdog(ctx, timeout/feedsPerTimeout) })
	}
	return n
}

// Stop says that the process is ending. From then on TimeoutStopSec takes the place of the watchdog.
func (n *systemdNotifier) Stop() {
	if n == nil {
		return
	}
	n.cancel()
	n.goroutines.Wait()
	n.send(daemon.SdNotifyStopping + "\nSTATUS=")
}

// reportStatus sends each change of the status, and ends the start.
func (n *systemdNotifier) reportStatus(ctx context.Context) {
	began, sent := time.Now(), ""
	for interval := startInterval; sleep(ctx, interval); {
		text, ready := n.opts.Status()
		if text = statusLine(text); text != sent {
			n.send("STATUS=" + text)
			sent = text
		}
		if interval == startInterval && (ready || time.Since(began) >= startPatience) {
			n.send(daemon.SdNotifyReady)
			interval = statusInterval
		}
	}
}

// statusLine makes one short line of UTF-8: systemd would take a second line for a message of its own.
func statusLine(text string) string {
	text = strings.ReplaceAll(text[:min(len(text), maxStatusBytes)], "\x00", " ")
	return strings.ToValidUTF8(strings.Join(strings.Fields(text), " "), "")
}

// feedWatchdog feeds the watchdog after each interval in which no loop has stayed in one step.
func (n *systemdNotifier) feedWatchdog(ctx context.Context, interval time.Duration) {
	var before map[string]uint64
	for sleep(ctx, interval) {
		now, stalled := n.opts.Steps(), false
		for loop, step := range now {
			if last, busy := before[loop]; busy && last == step {
				stalled = true
				n.opts.Logger.Error("a loop has not finished its step; systemd ends this process if that lasts for WatchdogSec", "loop", loop)
			}
		}
		if !stalled {
			n.send(daemon.SdNotifyWatchdog)
		}
		before = now
	}
}

// sleep waits, and returns false when ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
