package main

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// timerEvent identifies the pacer's timer in epoll events.
	timerEvent = -1
	// shortestTick limits how often the timer wakes the loop. A request may be sent that much late,
	// which counts as latency.
	shortestTick = 100 * time.Microsecond
)

// A pacer schedules an open loop: request n is due at n/rate. It uses a timerfd because epoll's
// timeout has only millisecond resolution.
type pacer struct {
	timer   int // a timerfd
	sent    int
	next    int   // the next connection to use
	touched []int // buffer for the connections that sendDue must flush
}

func (lp *loop) startPacer() error {
	if lp.rate == 0 {
		return nil
	}
	timer, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("timerfd: %w", err)
	}
	lp.pacer.timer = timer
	// Round up, because an early tick would find nothing due.
	tick := unix.NsecToTimespec(int64(max(lp.due(1)+1, shortestTick)))
	lp.base = time.Now()
	return errors.Join(unix.TimerfdSettime(timer, 0, &unix.ItimerSpec{Interval: tick, Value: tick}, nil),
		unix.EpollCtl(lp.epoll, unix.EPOLL_CTL_ADD, timer, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: timerEvent}))
}

func (p *pacer) acknowledge() error {
	var ticks [8]byte
	_, err := unix.Read(p.timer, ticks[:])
	return err
}

func (l *load) due(n int) time.Duration {
	return time.Duration(float64(n) * float64(time.Second) / l.rate)
}

// sendDue sends the requests that are due. A request waits for a free slot, even past the end of
// the window, and the wait counts as latency. This avoids coordinated omission.
func (lp *loop) sendDue() error {
	if lp.rate == 0 {
		return nil
	}
	p := &lp.pacer
	p.touched = p.touched[:0]
	until := min(lp.now, lp.warm+lp.measured-1)
	for busy := 0; busy < len(lp.conns) && lp.due(p.sent) <= until; p.next = (p.next + 1) % len(lp.conns) {
		busy++
		if lp.issue(lp.conns[p.next], lp.due(p.sent)) {
			p.sent, p.touched, busy = p.sent+1, append(p.touched, p.next), 0
		}
	}
	for _, i := range p.touched {
		if err := lp.fillSlots(i, lp.conns[i]); err != nil {
			return err
		}
	}
	return nil
}
