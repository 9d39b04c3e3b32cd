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

	"github.com/scribe-ledger/scribe/internal/base/dial"
)

// Resolver is the subset of *net.Resolver that discovery uses.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
}

const (
	// Intervals between lookups of a name.
	seekLookups   = 500 * time.Millisecond
	memberLookups = 10 * time.Second
)

// listLoop periodically passes the seeds and DNS results to the core.
func (f *Finder) listLoop(ctx context.Context) {
	for pause := time.Duration(0); sleep(ctx, pause, nil); {
		listing, aliases := f.buildListing(ctx)
		pause = seekLookups
		if f.isMember() {
			pause = memberLookups
		} else if f.o.More != nil {
			f.o.More(ctx, &listing)
		}
		f.updateAndWake(func(now time.Duration) {
			f.core.List(now, listing)
			for _, addr := range aliases {
				f.core.Suggest(now, addr, OfNode)
			}
		})
	}
}

// records is the result of looking up one name.
type records struct {
	addrs []string
	// aliases are the AAAA records of a name that also has A records. They are called, but are
	// probably the same nodes.
	aliases []string
	err     error
}

// buildListing resolves all names. A name without records is treated as one node that is down,
// provided that at least one other name has records. A failed lookup could hide any number of
// nodes.
func (f *Finder) buildListing(ctx context.Context) (l Listing, aliases []string) {
	ctx, cancel := context.WithTimeout(ctx, dial.LookupTimeout)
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
		if r.err == nil || (errors.As(r.err, &dns) && dns.IsNotFound) {
			l.Unknown = append(l.Unknown, f.o.DNS[i])
		} else {
			l.Blind = fmt.Sprintf("DNS lookup failed (discovery.dns): %v", r.err)
		}
	}
	if len(answers) > 0 && len(l.Unknown) == len(answers) {
		l.Blind = "DNS has no address for " + strings.Join(l.Unknown, ", ") + " (discovery.dns), and an empty result is not enough to bootstrap a cluster"
	}
	return l, aliases
}

func (f *Finder) lookUp(ctx context.Context, name string) (r records) {
	if strings.HasPrefix(name, "_") {
		_, found, err := f.o.Resolver.LookupSRV(ctx, "", "", name)
		for _, srv := range found {
			// a single dot means that the service does not exist
			if host := strings.TrimSuffix(srv.Target, "."); host != "" {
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
	r.err = err
	if r.addrs == nil {
		r.addrs, r.aliases = r.aliases, nil
	}
	return r
}
