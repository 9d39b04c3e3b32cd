package main

import (
	"context"
	"math"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
)

// serveHTTP starts the HTTP server. p.served receives the result when it stops.
func (p *process) serveHTTP(l net.Listener) {
	opt := httpserver.Options{MaxConns: p.maxConnections(), StopListening: stopListening, Failed: newConnFailureLog(p.logs.Logger, nil).logFailure}
	if server := p.access.server; server != nil {
		opt.TLS, opt.Failed = server.Config(), newConnFailureLog(p.logs.Logger, server.String).logFailure
		opt.CloseExpiredClients = p.config.TLS.CloseExpiredClients
	}
	api := p.apiOptions()
	api.Hosts = p.hostPolicy()
	api.Debug = p.logs.recent
	if api.Debug != nil {
		p.registry.MustRegister(api.Debug.Metric(), p.logs.droppedMetric())
	}
	api.IsBusy = newBusyMeter().isBusy
	p.api = httpapi.New(api)
	p.server = p.api.Port(opt)
	stopProbes := p.serveProbeSocket()
	go func() {
		err := p.server.Serve(l)
		stopProbes()
		p.served <- err
	}()
	p.notifier = p.notifySystemd()
}

// stopListening makes the kernel refuse new connections. It does nothing if connections are waiting
// to be accepted, because the kernel would reset them. Closing the listener alone would leave the
// port open until the goroutine in Accept wakes up.
func stopListening(l net.Listener) bool {
	socket, ok := l.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return true
	}
	backlog := false
	_ = raw.Control(func(fd uintptr) { // a closed listener has no backlog
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		backlog = n > 0 || err != nil
		if !backlog {
			_ = unix.Shutdown(int(fd), unix.SHUT_RD) // not every system supports shutdown on a listener
		}
	})
	return !backlog
}

// maxConnections returns limits.max_connections, reduced to fit the open file limit.
func (p *process) maxConnections() int {
	want := p.config.Limits.MaxConnections
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return want
	}
	most := connectionsWithin(int(min(files.Cur, math.MaxInt32)))
	if most < want {
		say := p.logs.Warn
		if want == config.Default().Limits.MaxConnections {
			say = p.logs.Info
		}
		say("the open file limit allows fewer connections than limits.max_connections; raise ulimit "+
			"-n or LimitNOFILE for more",
			"open_files", files.Cur, "connections", most, "configured", want)
	}
	return min(want, most)
}

// connectionsWithin returns the connection limit for a number of file descriptors. It reserves a
// quarter of the descriptors for the node's files, peers and object store. The reserve is at least
// 512 descriptors, but never more than half of them.
func connectionsWithin(files int) int {
	return httpserver.MaxConnsFor(files - min(files/2, max(files/4, 512)))
}

// duplicateSignalWindow is how long after the start of a drain further signals are ignored. Some
// senders signal both the process and its group.
const duplicateSignalWindow = 20 * time.Millisecond

// drainHTTP directs clients to other nodes while still serving their requests, for http.drain_time
// or until another signal arrives.
func (p *process) drainHTTP() {
	p.server.Drain()
	ctx, cancel := context.WithTimeout(context.Background(), p.config.HTTP.DrainTime)
	defer cancel()
	p.awaitSignal(ctx, time.Now().Add(duplicateSignalWindow))
}

// awaitSignal waits for a stop signal. It ignores signals that arrive before the given time. It
// returns false if ctx is done first.
func (p *process) awaitSignal(ctx context.Context, after time.Time) bool {
	for {
		select {
		case s := <-p.signals:
			if s != syscall.SIGHUP && time.Now().After(after) {
				return true
			}
		case <-ctx.Done():
			return false
		}
	}
}
