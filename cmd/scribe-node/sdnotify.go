package main

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

const (
	// startTimeout is how long READY=1 is delayed for a node that is not ready. An election or a
	// rejected startup takes less.
	startTimeout = 5 * time.Second
	// startInterval and statusInterval are the status polling intervals during and after startup.
	startInterval  = 20 * time.Millisecond
	statusInterval = time.Second
	// maxStatusBytes keeps a message below the 4,096 bytes that systemd reads.
	maxStatusBytes = 1024
	// feedsPerTimeout is the number of times the watchdog is fed per WatchdogSec.
	feedsPerTimeout = 6
)

// notifierOptions configures a systemdNotifier. All fields are required.
type notifierOptions struct {
	// Status returns the line for systemctl status, and whether the node is ready.
	Status func() (text string, ready bool)
	// Steps returns the loops that are executing a step, each with a number that identifies the
	// step. It must not block.
	Steps  func() map[string]uint64
	Logger *slog.Logger
}

// systemdNotifier reports to systemd. It uses two goroutines, so that a slow status call cannot
// starve the watchdog. A nil notifier does nothing.
type systemdNotifier struct {
	opts       notifierOptions
	send       func(message string)
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
}

// startNotifier starts reporting. It returns nil if NOTIFY_SOCKET is not set.
func startNotifier(opts notifierOptions) *systemdNotifier {
	if sent, err := daemon.SdNotify(false, "STATUS=starting"); !sent && err == nil {
		return nil
	}
	timeout, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		opts.Logger.Warn("cannot feed the systemd watchdog", "error", err)
	}
	var warned sync.Once
	return startNotifierWith(opts, timeout, func(message string) {
		if _, err := daemon.SdNotify(false, message); err != nil {
			warned.Do(func() { opts.Logger.Warn("cannot reach systemd at NOTIFY_SOCKET", "error", err) })
		}
	})
}

// startNotifierWith is like startNotifier with an explicit watchdog timeout (0 for none) and send
// function.
func startNotifierWith(opts notifierOptions, timeout time.Duration, send func(string)) *systemdNotifier {
	ctx, cancel := context.WithCancel(context.Background())
	n := &systemdNotifier{opts: opts, send: send, cancel: cancel}
	n.goroutines.Go(func() { n.reportStatus(ctx) })
	if timeout > 0 {
		n.goroutines.Go(func() { n.feedWatchdog(ctx, timeout/feedsPerTimeout) })
	}
	return n
}

// Stop stops the goroutines and reports that the process is stopping. From then on, TimeoutStopSec
// applies instead of the watchdog.
func (n *systemdNotifier) Stop() {
	if n == nil {
		return
	}
	n.cancel()
	n.goroutines.Wait()
	n.send(daemon.SdNotifyStopping + "\nSTATUS=")
}

// reportStatus sends every status change, and READY=1 when startup ends.
func (n *systemdNotifier) reportStatus(ctx context.Context) {
	began, sent := time.Now(), ""
	for interval := startInterval; backoff.Sleep(ctx, interval) == nil; {
		text, ready := n.opts.Status()
		if text = statusLine(text); text != sent {
			n.send("STATUS=" + text)
			sent = text
		}
		if interval == startInterval && (ready || time.Since(began) >= startTimeout) {
			n.send(daemon.SdNotifyReady)
			interval = statusInterval
		}
	}
}

// statusLine converts text to one short line of UTF-8. systemd would parse a second line as a
// separate message.
func statusLine(text string) string {
	text = strings.ReplaceAll(text[:min(len(text), maxStatusBytes)], "\x00", " ")
	return strings.ToValidUTF8(strings.Join(strings.Fields(text), " "), "")
}

// feedWatchdog feeds the watchdog after each interval in which no loop was stuck in one step.
func (n *systemdNotifier) feedWatchdog(ctx context.Context, interval time.Duration) {
	var before map[string]uint64
	for backoff.Sleep(ctx, interval) == nil {
		now, stalled := n.opts.Steps(), false
		for loop, step := range now {
			if last, busy := before[loop]; busy && last == step {
				stalled = true
				n.opts.Logger.Error("a loop is stuck in one step; systemd kills this process if that lasts for WatchdogSec", "loop", loop)
			}
		}
		if !stalled {
			n.send(daemon.SdNotifyWatchdog)
		}
		before = now
	}
}
