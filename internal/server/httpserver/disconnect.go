package httpserver

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// disconnectDelay is how long a POST runs before the fast path starts to watch its connection.
	disconnectDelay = 100 * time.Millisecond
	// maxReadAhead limits the pipelined requests that a watch buffers, in chunks of readAheadChunk.
	// If a client has sent more, only the failed write of a response shows that it has gone.
	maxReadAhead, readAheadChunk = 64 << 10, 512
)

// WatchClient makes the server cancel the context of r once the client has closed its connection,
// or only its sending side, which looks the same. The watch ends with the request.
//
// The fast path otherwise watches only a POST, and net/http stops watching at the first byte of a
// pipelined request. WatchClient does not block. Any goroutine may call it repeatedly, but every
// call must end before the handler returns. It does nothing for a request that was not received by
// a Server.
func WatchClient(w http.ResponseWriter, r *http.Request) {
	if fast, ok := w.(*response); ok {
		fast.watcher.watch()
		return
	}

	// HTTP/2 reads the connection at all times.
	if input, ok := r.Context().Value(inputKey{}).(*replayConn); ok && r.ProtoMajor == 1 {
		input.watch()
	}
}

// replayConn returns already buffered bytes before reading from the connection. It also detects a
// disconnect, which only a read can do: during a watch it reads ahead of the server, into its
// buffer. The server never has to interrupt that read, because it is the read that the server needs
// next.
type replayConn struct {
	net.Conn
	cancel context.CancelFunc // ends the connection's requests; set before the first of them

	mu         sync.Mutex // guards the fields below
	readEnded  sync.Cond  // signals the end of a read ahead
	buffered   []byte
	isReading  bool // the server or readAhead is reading from Conn
	isWatching bool // the server has not read since the last call of watch
}

func newReplayConn(c net.Conn, buffered []byte) *replayConn {
	r := &replayConn{Conn: c, buffered: buffered}
	r.readEnded.L = &r.mu
	return r
}

// Read ends a watch. It must not be called concurrently.
func (r *replayConn) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isWatching = false
	for r.isReading && len(r.buffered) == 0 {
		r.readEnded.Wait()
	}
	if len(r.buffered) == 0 {
		r.isReading = true
		return r.readUnlocked(b)
	}

	n := copy(b, r.buffered)
	r.buffered = r.buffered[n:]
	if len(r.buffered) == 0 {
		r.buffered = nil
	}
	return n, nil
}

// readUnlocked releases mu for one read from Conn. The caller must hold mu, and have set isReading.
func (r *replayConn) readUnlocked(b []byte) (int, error) {
	r.mu.Unlock()
	n, err := r.Conn.Read(b)
	r.mu.Lock()
	r.isReading = false
	return n, err
}

// watch reads ahead until the server reads again. If the server is reading, it detects a disconnect
// itself.
func (r *replayConn) watch() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isWatching = true
	if !r.isReading && len(r.buffered) < maxReadAhead {
		r.isReading = true
		go r.readAhead()
	}
}

// readAhead fills the buffer during a watch. It drops an error, which recurs on the server's next
// read.
func (r *replayConn) readAhead() {
	r.mu.Lock()
	defer r.mu.Unlock()
	chunk := make([]byte, readAheadChunk)
	for r.isReading {
		n, err := r.readUnlocked(chunk)
		r.buffered = append(r.buffered, chunk[:n]...)
		r.readEnded.Signal()

		// A deadline is the server's own, and says nothing about the client.
		netErr, isNetErr := errors.AsType[net.Error](err)
		isTimeout := isNetErr && netErr.Timeout()
		if err != nil && !isTimeout {
			r.cancel()
		}
		r.isReading = err == nil && r.isWatching && len(r.buffered) < maxReadAhead
	}
}

func (r *replayConn) NetConn() net.Conn { return r.Conn }
func (r *replayConn) CloseWrite() error { return closeWrite(r.Conn) }

// A disconnectWatcher starts the watches of the fast path. net/http starts a goroutine that reads
// during every request, which is a large part of its cost. Here, a short POST only sets and stops a
// timer, and other requests do nothing until their handler calls WatchClient.
type disconnectWatcher struct {
	input *replayConn

	timer *time.Timer   // runs watch; nil before the first POST
	fired chan struct{} // the timer has run watch

	hasClearedDeadline atomic.Bool
}

// watch implements WatchClient.
func (d *disconnectWatcher) watch() {
	// The deadline for receiving the request would end the watch.
	d.hasClearedDeadline.Store(true)
	_ = d.input.SetReadDeadline(time.Time{})
	d.input.watch()
}

// startTimer begins a watch after disconnectDelay. The caller must call stopTimer.
func (d *disconnectWatcher) startTimer() {
	if d.timer != nil {
		d.timer.Reset(disconnectDelay)
		return
	}
	d.fired = make(chan struct{}, 1)
	d.timer = time.AfterFunc(disconnectDelay, func() {
		d.watch()
		d.fired <- struct{}{}
	})
}

func (d *disconnectWatcher) stopTimer() {
	if !d.timer.Stop() {
		<-d.fired // Otherwise watch could clear the deadline of the next request.
	}
}
