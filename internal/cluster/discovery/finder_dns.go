package discovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Resolver is what a *net.Resolver does for discovery.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
}

const (
	// The pauses between two lookups of a name.
	seekLookups   = 500 * time.Millisecond
	memberLookups = 10 * time.Second
	// lookupTimeout leaves the resolver time to turn to its second server.
	lookupTimeout = 12 * time.Second
)

// keepListing tells the core what seeds and DNS say, as that changes.
func (f *Finder) keepListing(ctx context.Context) {
	for pause := time.Duration(0); sleep(ctx, pause, nil); {
		listing, aliases := f.list(ctx)
		if pause = seekLookups; f.isMember() {
			pause = memberLookups
		} else if f.o.More != nil {
			f.o.More(ctx, &listing)
		}
		f.update(func(now time.Duration) {
			f.core.List(now, listing)
			for _, addr := range aliases {
				f.core.Suggest(now, addr, OfNode)
			}
		})
	}
}

// records are the answer for one name.
type records struct {
	addrs []string
	// aliases are the AAAA records of a name that has A records too. They are called, but are most likely the same nodes again.
	aliases []string
	err     error
}

// list looks all names up. A name without records counts as one node that is down, unless all are without. A lookup that fails
// may hide any number of nodes.
func (f *Finder) list(ctx context.Context) (l Listing, aliases []string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	answers := make([]records, len(f.o.DNS))
	var wg sync.WaitGroup
	for i, name := range f.o.DNS {
		wg.Go(func() { answers[i] = f.lookUp(ctx, name) })
	}
	wg.Wait()
	l.Addrs = slices.Clone(f.o.Seeds)
	for i, r := range answers {
		l.Addrs, aliases = append(l.Addrs, r.addrs...), append(aliases, r.aliases...)
		if len(r.addrs) > 0 {
			continue
		}
		f.metrics.failedLookups.Inc()
		var dns *net.DNSError
		if r.err == nil || errors.As(r.err, &dns) && dns.IsNotFound {
			l.Unknown = append(l.Unknown, f.o.DNS[i])
		} else {
			l.Blind = fmt.Sprintf("DNS does not say which nodes there are (discovery.dns): %v", r.err)
		}
	}
	if len(answers) > 0 && len(l.Unknown) == len(answers) {
		l.Blind = "DNS has no address for " + strings.Join(l.Unknown, ", ") + " (discovery.dns), and an empty answer founds nothing"
	}
	return l, aliases
}

func (f *Finder) lookUp(ctx context.Context, name string) (r records) {
	if strings.HasPrefix(name, "_") {
		_, found, err := f.o.Resolver.LookupSRV(ctx, "", "", name)
		for _, srv := range found {
			if host := strings.TrimSuffix(srv.Target, "."); host != "" { // a dot alone says that there is no such service
				r.addrs = append(r.addrs, net.JoinHostPort(host, strconv.Itoa(int(srv.Port))))
			}
		}
		r.err = err
		return r
	}
	host, port, err := net.SplitHostPort(name)
	if err != nil {
		host, port = name, strconv.Itoa(int(f.o.Bound.Port()))
	}
	ips, err := f.o.Resolver.LookupNetIP(ctx, "ip", host)
	for _, ip := range ips {
		if addr := net.JoinHostPort(ip.Unmap().String(), port); ip.Unmap().Is4() {
			r.addrs = append(r.addrs, addr)
		} else {
			r.aliases = append(r.aliases, addr)
		}
	}
	if r.err = err; r.addrs == nil {
		r.addrs, r.aliases = r.aliases, nil
	}
	return r
}
