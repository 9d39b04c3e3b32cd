package dial

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

// nextAddressDelay is the head start of each address of a name over the next (RFC 8305).
const nextAddressDelay = 300 * time.Millisecond

// A Dialer opens TCP connections. The zero value is ready for use.
type Dialer struct {
	// Timeout limits the time to connect, excluding the name lookup. Zero means no limit.
	Timeout time.Duration
	// KeepAlive is as in net.Dialer.
	KeepAlive time.Duration
}

// TCP connects to addr with the zero Dialer.
func TCP(ctx context.Context, addr string) (net.Conn, error) {
	return Dialer{}.DialContext(ctx, "tcp", addr)
}

// DialContext connects to addr. Its errors are *net.OpError with the operation "dial".
func (d Dialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return d.dialWith(ctx, &systemNames, network, addr)
}

func (d Dialer) dialWith(ctx context.Context, names *nameTable, network, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || !isName(host) {
		direct := net.Dialer{Timeout: d.Timeout, KeepAlive: d.KeepAlive}
		return direct.DialContext(ctx, network, addr)
	}
	l := names.startLookup(ctx, host)
	if l.previous != nil && l.isSlow(ctx) {
		conn, err := d.connect(ctx, network, l.previous, port)
		if err == nil {
			return conn, nil
		}
		// The name may have moved.
	}
	ips, err := l.wait(ctx)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return d.connect(ctx, network, ips, port)
}

func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return host != "" && err != nil
}

// connect returns the first connection that one of ips accepts, or else the first error. It tries the
// next address when one fails or is slow. ips must not be empty.
func (d Dialer) connect(ctx context.Context, network string, ips []net.IPAddr, port string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	direct := net.Dialer{KeepAlive: d.KeepAlive}
	if d.Timeout > 0 {
		direct.Deadline = time.Now().Add(d.Timeout)
	}
	type result struct {
		conn net.Conn
		err  error
	}
	results := make(chan result)
	returned := make(chan struct{})
	defer close(returned)
	try := func(ip net.IPAddr) {
		conn, err := direct.DialContext(ctx, network, net.JoinHostPort(ip.String(), port))
		select {
		case results <- result{conn, err}:
		case <-returned:
			if err == nil {
				_ = conn.Close() // Another address was faster.
			}
		}
	}
	var firstErr error
	untried := withEarlyFallback(ips)
	for failed := 0; failed < len(ips); {
		var nextIsDue <-chan time.Time
		if len(untried) > 0 {
			go try(untried[0])
			untried = untried[1:]
			nextIsDue = time.After(nextAddressDelay)
		}
		select {
		case r := <-results:
			if r.err == nil {
				return r.conn, nil
			}
			firstErr = cmp.Or(firstErr, r.err)
			failed++
		case <-nextIsDue:
		}
	}
	return nil, firstErr
}

// withEarlyFallback returns ips with the first address of the other IP version in second place,
// because often all addresses of one version are unreachable.
func withEarlyFallback(ips []net.IPAddr) []net.IPAddr {
	isV4 := func(ip net.IPAddr) bool { return ip.IP.To4() != nil }
	at := slices.IndexFunc(ips, func(ip net.IPAddr) bool { return isV4(ip) != isV4(ips[0]) })
	if at < 0 {
		return ips
	}
	return slices.Concat(ips[:1], ips[at:at+1], ips[1:at], ips[at+1:])
}
