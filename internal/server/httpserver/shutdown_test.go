package httpserver

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// startShutdown starts a shutdown and returns a function that waits for it.
func (p fixture) startShutdown() func() {
	down := make(chan error, 1)
	go func() { down <- p.Shutdown(context.Background()) }()
	synctest.Wait()
	return func() {
		if err := <-down; err != nil {
			p.Error(err)
		}
	}
}

// TestPendingBodyPreventsEviction checks that a long-idle connection is no longer idle once it has
// sent request headers.
func TestPendingBodyPreventsEviction(t *testing.T) {
	for name, disturb := range map[string]func(fixture){
		"shutdown": func(p fixture) { p.Cleanup(p.startShutdown()) },
		"no slot":  func(p fixture) { p.dialAndUse() },
	} {
		t.Run(name, func(t *testing.T) {
			onBothPaths(t, func(p fixture) {
				c := p.dialAndUse()
				for range 7 {
					p.dialAndUse()
				}
				time.Sleep(time.Second)
				_, _ = io.WriteString(c, head("PUT "+p.path+"?2s", "Content-Length: 1"))
				synctest.Wait()
				disturb(p)
				time.Sleep(time.Second)
				go io.WriteString(c, "x")
				if got := readStatus(c); got[:3] != "200" {
					p.Errorf("response is %q", got)
				}
			})
		})
	}
}

// TestShutdownAwaitsTheFirstRequest checks that a distant client has time for its handshake and
// that a silent one is closed.
func TestShutdownAwaitsTheFirstRequest(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		distant, mute := p.pipes.Dial(), p.pipes.Dial()
		defer p.startShutdown()()
		time.Sleep(300 * time.Millisecond)
		p.want(distant, "200 close")
		time.Sleep(300 * time.Millisecond)
		p.want(mute, "closed")
	})
}

// TestBacklogIsServed checks that the listener stays open for a limited time while connections wait
// to be accepted.
func TestBacklogIsServed(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		p.opt.StopListening = func(net.Listener) bool { return false }
		p.Drain()
		p.stopAccepting()
		time.Sleep(backlogTime / 2)
		c := p.pipes.Dial()
		if c == nil {
			p.Fatal("the port is closed")
		}
		p.want(c, "200 close")
		if time.Sleep(backlogTime); p.pipes.Dial() != nil {
			p.Error("the port is open")
		}
	})
}
