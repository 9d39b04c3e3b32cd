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

// serveHTTP has requests answered until the server is shut down. p.served tells when that has ended.
func (p *process) serveHTTP(l net.Listener) {
	opt := httpserver.Options{MaxConns: p.maxConnections(), StopListening: stopListening, Failed: refusals(p.logs.Logger, nil).note}
	if server := p.access.server; server != nil {
		opt.TLS, opt.Failed = server.Config(), refusals(p.logs.Logger, server.String).note
	}
	api := p.apiOptions()
	if api.Debug = p.logs.recent; api.Debug != nil {
		p.registry.MustRegister(api.Debug.Metric())
	}
	p.server = httpapi.New(api).Port(opt)
	go func() { p.served <- p.server.Serve(l) }()
	p.notifier = p.notifySystemd()
}

// stopListening has the kernel refuse new connections, unless some wait to be accepted: it would reset those. The listener's Close
// alone would leave the port open until a goroutine in Accept has woken.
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
	_ = raw.Control(func(fd uintptr) { // a listener that is closed has no backlog
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		if backlog = n > 0 || err != nil; !backlog {
			_ = unix.Shutdown(int(fd), unix.SHUT_RD) // not every system has that for listeners
		}
	})
	return !backlog
}

// maxConnections is limits.max_connections, or less where the process may not open so many files.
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
		say("the limit of open files allows fewer connections than limits.max_connections; for more, raise ulimit -n or LimitNOFILE",
			"open_files", files.Cur, "connections", most, "configured", want)
	}
	return min(want, most)
}

// connectionsWithin leaves a reserve for the node's own files, its members and its object store: a quarter of the descriptors but at
// least 512, or half of them where there are few.
func connectionsWithin(files int) int {
	return httpserver.SeatsFor(files - min(files/2, max(files/4, 512)))
}

// sameSignal is how long signals count as one when a drain begins: some senders signal both a process and its group.
const sameSignal = 20 * time.Millisecond

// drain sends clients elsewhere while all their requests are still answered, for http.drain_time or until another signal comes.
func (p *process) drain() {
	p.server.Drain()
	ctx, cancel := context.WithTimeout(context.Background(), p.config.HTTP.DrainTime)
	defer cancel()
	p.awaitSignal(ctx, time.Now().Add(sameSignal))
}

// awaitSignal says whether a signal to stop has come after a time, and before ctx has ended.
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
