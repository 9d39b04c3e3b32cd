package httpserver

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

// disconnectDelay is how long a handler runs before the fast path starts to watch its connection.
const disconnectDelay = 100 * time.Millisecond

// A disconnectWatcher cancels a request whose client has closed the connection.
//
// Only a read can detect that. net/http starts a goroutine that reads during every request, which is
// a large part of its cost. The watcher starts one after disconnectDelay, so a short request only
// sets and stops a timer.
type disconnectWatcher struct {
	stream net.Conn
	cancel context.CancelFunc

	timer   *time.Timer   // runs watch; nil before the first request
	reading chan struct{} // watch has cleared the read deadline
	result  chan []byte   // watch has ended, and has read these bytes

	isInterrupted atomic.Bool // stop is ending the read, so an error does not mean a disconnect
}

// start begins to watch the connection. The caller must not read from it until it has called stop.
func (d *disconnectWatcher) start() {
	if d.timer != nil {
		d.timer.Reset(disconnectDelay)
		return
	}
	d.reading = make(chan struct{}, 1)
	d.result = make(chan []byte, 1)
	d.timer = time.AfterFunc(disconnectDelay, d.watch)
}

// watch reads until the client disconnects, the client sends its next request, or stop interrupts it.
func (d *disconnectWatcher) watch() {
	_ = d.stream.SetReadDeadline(time.Time{})
	d.reading <- struct{}{}
	next := make([]byte, 1)
	n, err := d.stream.Read(next)
	if err != nil && !d.isInterrupted.Load() {
		d.cancel()
	}
	d.result <- next[:n]
}

// stop ends the watch. It returns the part of the next request that it has read, and reports whether
// it has changed the connection's read deadline.
func (d *disconnectWatcher) stop() (next []byte, hasChangedDeadline bool) {
	if d.timer.Stop() {
		return nil, false
	}
	<-d.reading // Otherwise watch could clear the deadline that is meant to interrupt it.
	d.isInterrupted.Store(true)
	defer d.isInterrupted.Store(false)
	_ = d.stream.SetReadDeadline(time.Unix(1, 0))
	return <-d.result, true
}
