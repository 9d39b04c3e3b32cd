package dial

import (
	"context"
	"errors"
	"maps"
	"net"
	"sync"
	"time"
)

const (
	// LookupTimeout limits a name lookup. A resolver waits 5 s for a dead name server, once for each
	// search domain that it tries.
	LookupTimeout = 20 * time.Second
	// slowLookup is the time after which a dial tries the name's previous addresses.
	slowLookup = 200 * time.Millisecond
	// maxAddressAge is how long the addresses of a lookup can be used during a slow one.
	maxAddressAge = 5 * time.Minute
)

// systemNames is shared by all dialers, because most live for only one connection.
var systemNames = nameTable{resolve: func(ctx context.Context, host string) ([]net.IPAddr, error) {
	return net.DefaultResolver.LookupIPAddr(ctx, host)
}}

// A nameTable holds the lookups in flight and their recent results.
type nameTable struct {
	resolve func(ctx context.Context, host string) ([]net.IPAddr, error)

	mu    sync.Mutex
	names map[string]*name // by host
}

type name struct {
	inFlight *lookup // may be nil
	ips      []net.IPAddr
	foundAt  time.Time
}

// A lookup resolves one name, for all dials that need it meanwhile.
type lookup struct {
	host     string
	began    time.Time
	previous []net.IPAddr // the name's recent addresses; may be nil

	done chan struct{}
	ips  []net.IPAddr // valid once done is closed; not empty if err is nil
	err  error
}

// startLookup returns the lookup of host that is in flight, or starts one with the values of ctx.
func (t *nameTable) startLookup(ctx context.Context, host string) *lookup {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := t.names[host]; n != nil && n.inFlight != nil {
		return n.inFlight
	}
	maps.DeleteFunc(t.names, func(_ string, n *name) bool {
		return n.inFlight == nil && time.Since(n.foundAt) > maxAddressAge
	})
	if t.names == nil {
		t.names = map[string]*name{}
	}
	n := t.names[host]
	if n == nil {
		n = new(name)
		t.names[host] = n
	}
	n.inFlight = &lookup{host: host, began: time.Now(), previous: n.ips, done: make(chan struct{})}
	go t.runLookup(context.WithoutCancel(ctx), n, n.inFlight)
	return n.inFlight
}

func (t *nameTable) runLookup(ctx context.Context, n *name, l *lookup) {
	defer close(l.done)
	ctx, cancel := context.WithTimeout(ctx, LookupTimeout)
	defer cancel()
	l.ips, l.err = t.resolve(ctx, l.host)
	if l.err == nil && len(l.ips) == 0 {
		l.err = &net.DNSError{Err: "no such host", Name: l.host, IsNotFound: true}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	n.inFlight = nil
	dnsErr, isDNSErr := errors.AsType[*net.DNSError](l.err)
	switch {
	case l.err == nil:
		n.ips, n.foundAt = l.ips, time.Now()
	case isDNSErr && dnsErr.IsNotFound:
		// The name was withdrawn, so its addresses may now belong to another server.
		n.ips = nil
	}
}

// isSlow reports whether the lookup takes longer than slowLookup. It waits until that is known.
func (l *lookup) isSlow(ctx context.Context) bool {
	defer PauseTimeouts(ctx)()
	select {
	case <-time.After(slowLookup - time.Since(l.began)):
		return true
	case <-l.done:
	case <-ctx.Done():
	}
	return false
}

// wait returns the result of the lookup, unless ctx ends first.
func (l *lookup) wait(ctx context.Context) ([]net.IPAddr, error) {
	defer PauseTimeouts(ctx)()
	select {
	case <-l.done:
		return l.ips, l.err
	case <-ctx.Done():
		err := ctx.Err()
		return nil, &net.DNSError{UnwrapErr: err, Err: err.Error(), Name: l.host, IsTimeout: errors.Is(err, context.DeadlineExceeded)}
	}
}
