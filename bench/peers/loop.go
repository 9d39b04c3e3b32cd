package main

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// drainTime is how long to wait for responses after the last request.
const drainTime = 10 * time.Second

// A protocol is the client side of one HTTP/1.1, gRPC or RESP connection. A slot identifies a
// request in flight, 0 ≤ slot < depth.
type protocol interface {
	// open appends the connection preface.
	open(out []byte) []byte
	// ready reports whether flow control allows one more request.
	ready() bool
	// request appends the request for key in slot.
	request(out []byte, slot, key int, w *work) []byte
	// consume parses complete responses from in and returns the number of bytes consumed. It calls
	// done for each response, with an empty reason if it is correct, and appends protocol-level
	// frames to out.
	consume(in, out []byte, done func(slot int, reason string)) (int, []byte, error)
}

// lean drives a workload from one thread over non-blocking sockets.
type lean struct {
	// conns is the number of connections that the callers share; 0 means one each.
	conns int
	dial  func(l load, addr string) protocol
	alpn  string // the protocol's name in a TLS handshake
}

func (d lean) run(l load) (outcome, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	lp := &loop{load: l, work: newWork(l, 0)}
	defer lp.close()
	if err := lp.connect(d); err != nil {
		return outcome{}, err
	}
	if err := lp.run(); err != nil {
		return outcome{}, err
	}
	return lp.tally.outcome(lp.end - lp.begin), nil
}

type loop struct {
	load
	work       *work
	tally      tally
	base       time.Time
	now        time.Duration // time since base at the last return from the kernel
	begin, end time.Duration // the measurement window; 0 until known
	epoll      int
	conns      []*conn
	inFlight   int
	stopping   bool
	pacer      pacer // for an open loop
}

// connect opens all connections and distributes the callers over them.
func (lp *loop) connect(d lean) error {
	n := lp.load.conns
	if d.conns > 0 {
		n = min(n, d.conns)
	}
	var err error
	if lp.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return fmt.Errorf("epoll: %w", err)
	}
	for i := range n {
		depth := lp.load.conns / n
		if i < lp.load.conns%n {
			depth++
		}
		if lp.pipelined {
			depth = pipeline
		}
		addr := lp.addrs[i%len(lp.addrs)]
		c, err := dialSocket(addr, lp.tls, d.alpn)
		if err != nil {
			return fmt.Errorf("connect to %s: %w", addr, err)
		}
		c.proto, c.in, c.started = d.dial(lp.load, addr), make([]byte, lp.bufferSize()), make([]time.Duration, depth)
		for slot := range depth {
			c.freeSlot = append(c.freeSlot, slot)
		}
		lp.conns = append(lp.conns, c)
		event := unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)}
		if err := unix.EpollCtl(lp.epoll, unix.EPOLL_CTL_ADD, c.fd, &event); err != nil {
			return fmt.Errorf("epoll: %w", err)
		}
	}
	return nil
}

func (lp *loop) run() error {
	lp.base = time.Now()
	if err := lp.startPacer(); err != nil {
		return err
	}
	for i, c := range lp.conns {
		c.out = c.proto.open(c.out)
		if err := lp.fillSlots(i, c); err != nil {
			return err
		}
	}
	if lp.fill {
		lp.edgeAt(&lp.begin)
	}
	events := make([]unix.EpollEvent, 256)
	var drainUntil time.Duration
	for {
		n, err := unix.EpollWait(lp.epoll, events, 10)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("epoll: %w", err)
		}
		lp.now = time.Since(lp.base)
		lp.step()
		if lp.stopping && drainUntil == 0 {
			drainUntil = lp.now + drainTime
		}
		for _, e := range events[:max(n, 0)] {
			if err := lp.handle(int(e.Fd), e.Events); err != nil {
				return err
			}
		}
		if err := lp.sendDue(); err != nil {
			return err
		}
		switch {
		case lp.tally.errors > maxErrors:
			return fmt.Errorf("more than %d requests failed; first error: %s", maxErrors, lp.tally.firstError)
		case lp.inFlight == 0 && lp.fill:
			lp.now = time.Since(lp.base)
			lp.edgeAt(&lp.end)
			return nil
		case lp.stopping && lp.inFlight == 0:
			return nil
		case lp.stopping && lp.now > drainUntil:
			return fmt.Errorf("%d requests were not answered within %v", lp.inFlight, drainTime)
		}
	}
}

// step handles the start and end of the measurement window.
func (lp *loop) step() {
	switch {
	case lp.fill:
	case lp.begin == 0 && lp.now >= lp.warm:
		lp.edgeAt(&lp.begin)
	case lp.begin > 0 && lp.end == 0 && lp.now >= lp.begin+lp.measured:
		lp.edgeAt(&lp.end)
		lp.stopping = true
	}
}

func (lp *loop) edgeAt(at *time.Duration) {
	*at = max(lp.now, 1)
	if lp.edge != nil {
		lp.edge()
	}
}

func (lp *loop) handle(i int, events uint32) error {
	if i == timerEvent {
		return lp.pacer.acknowledge()
	}
	c := lp.conns[i]
	if events&(unix.EPOLLIN|unix.EPOLLHUP|unix.EPOLLERR) != 0 {
		if err := lp.read(c); err != nil {
			return fmt.Errorf("connection to %s: %w", lp.addrs[i%len(lp.addrs)], err)
		}
	}
	return lp.fillSlots(i, c)
}

func (lp *loop) done(c *conn, slot int, reason string) {
	lp.inFlight--
	c.freeSlot = append(c.freeSlot, slot)
	switch {
	case reason != "":
		lp.tally.fail(reason)
	case lp.rate == 0 && lp.begin > 0 && lp.end == 0, lp.rate > 0 && c.started[slot] >= lp.warm:
		lp.tally.ok(lp.now - c.started[slot])
	}
}

// issue appends a request if there is a free slot and remaining work. Its latency is measured from
// started.
func (lp *loop) issue(c *conn, started time.Duration) bool {
	if len(c.freeSlot) == 0 || !c.proto.ready() {
		return false
	}
	key, ok := lp.work.next()
	if !ok {
		return false
	}
	last := len(c.freeSlot) - 1
	slot := c.freeSlot[last]
	c.freeSlot = c.freeSlot[:last]
	c.out = c.proto.request(c.out, slot, key, lp.work)
	c.started[slot] = started
	lp.inFlight++
	return true
}

// fillSlots sends a request for each free slot of a closed loop, and flushes the connection.
func (lp *loop) fillSlots(i int, c *conn) error {
	if lp.rate == 0 && !lp.stopping && (!lp.pipelined || len(c.freeSlot) == pipeline) {
		for lp.issue(c, lp.now) {
		}
	}
	if len(c.out) == 0 && !c.waiting {
		return nil
	}
	if err := lp.write(i, c); err != nil {
		return fmt.Errorf("connection to %s: %w", lp.addrs[i%len(lp.addrs)], err)
	}
	return nil
}
