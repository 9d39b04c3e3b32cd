package httpserver

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// shutDown begins a shutdown. The function that it returns waits for its end.
func (p port) shutDown() func() {
	down := make(chan error, 1)
	go func() { down <- p.Shutdown(context.Background()) }()
	synctest.Wait()
	return func() {
		if err := <-down; err != nil {
			p.Error(err)
		}
	}
}

// TestBodyOnItsWay: a connection that was idle for long is no longer so once it has sent a head.
func TestBodyOnItsWay(t *testing.T) {
	for name, disturb := range map[string]func(port){
		"shutdown": func(p port) { p.Cleanup(p.shutDown()) },
		"no seat":  func(p port) { p.used() },
	} {
		t.Run(name, func(t *testing.T) {
			eachWay(t, func(p port) {
				c := p.used()
				for range 7 {
					p.used()
				}
				time.Sleep(time.Second)
				_, _ = io.WriteString(c, head("PUT "+p.path+"?2s", "Content-Length: 1"))
				synctest.Wait()
				disturb(p)
				time.Sleep(time.Second)
				go io.WriteString(c, "x")
				if got := answerOn(c); got[:3] != "200" {
					p.Errorf("the answer is %q", got)
				}
			})
		})
	}
}

// TestShutdownAwaitsTheFirstRequest: a distant client needs some round trips for its handshake. One that stays silent is closed.
func TestShutdownAwaitsTheFirstRequest(t *testing.T) {
	eachWay(t, func(p port) {
		distant, mute := p.pipes.Dial(), p.pipes.Dial()
		defer p.shutDown()()
		time.Sleep(300 * time.Millisecond)
		p.want(distant, "200 close")
		time.Sleep(300 * time.Millisecond)
		p.want(mute, "closed")
	})
}

// TestBacklogIsServed: the port stays open while connections wait to be accepted, but not for ever.
func TestBacklogIsServed(t *testing.T) {
	eachWay(t, func(p port) {
		p.opt.StopListening = func(net.Listener) bool { return false }
		p.Drain()
		p.shut()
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
