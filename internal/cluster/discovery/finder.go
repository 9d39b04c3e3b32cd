package discovery

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// FinderOptions say who the node is and where it looks. Self, Bound, Admit and Logger are required.
type FinderOptions struct {
	Self Card
	// Fenced gives Card.Fenced of this node; nil for never. It is called without a lock, and must not call the Finder.
	Fenced func() bool
	// Bound is where the raft port listens. A node on loopback sends and calls on loopback alone.
	Bound netip.AddrPort

	Seeds     []string
	DNS       []string
	Broadcast bool
	Multicast netip.Addr // zero for none
	Port      uint16     // UDP
	// More adds to what seeds and DNS list, until the node is a member. Default: nothing.
	More func(context.Context, *Listing)
	// Resolver looks up the names in DNS. Default: the system's.
	Resolver Resolver

	// Guard secures calls and beacons. Default: plain TCP, and beacons without tags.
	Guard Guard
	// Admit makes a node a member that has asked for it in a call.
	Admit func(ctx context.Context, r nodeapi.JoinRequest, authenticated bool) (nodeapi.JoinResult, error)

	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Guard is what certs.Members does for discovery.
type Guard interface {
	DialAny(ctx context.Context, addr string) (net.Conn, error)
	Verify(id uint64, state tls.ConnectionState) error
	Keys(purpose string) [][]byte
}

// Finder is the discovery of one process. It is safe for concurrent use.
type Finder struct {
	o       FinderOptions
	began   time.Time
	metrics *metrics
	stop    context.CancelFunc
	wg      sync.WaitGroup
	// These have capacity 1, and say that the core has news: for the goroutine that starts calls, and for Seek.
	callNews, seekNews chan struct{}

	mu      sync.Mutex
	core    *Core
	beacons *Beacons
	member  bool
	logged  map[string]time.Time // by message, of which there are a few
}

const (
	// The times between two looks at the core without news.
	seekTick   = 20 * time.Millisecond
	memberTick = time.Second
	// logPause is the time between two lines with the same message.
	logPause = time.Minute
)

// StartFinder begins to look for other nodes.
func StartFinder(o FinderOptions) (*Finder, error) {
	if o.Resolver == nil {
		o.Resolver = net.DefaultResolver
	}
	ctx, stop := context.WithCancel(context.Background())
	f := &Finder{o: o, began: time.Now(), stop: stop, callNews: make(chan struct{}, 1), seekNews: make(chan struct{}, 1),
		core: NewCore(o.Self), beacons: NewBeacons(o.Self.Name, o.Self.Addr, rand.Uint64), logged: map[string]time.Time{}}
	if o.Self.Cluster != "" {
		f.Joined(o.Self.Cluster, o.Self.NodeID, o.Self.Instance)
	}
	f.metrics = newMetrics(f)
	err := f.metrics.Register(o.Registerer)
	if err == nil {
		err = f.startBeacons(ctx)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	f.wg.Go(func() { f.keepListing(ctx) })
	f.wg.Go(func() { f.keepCalling(ctx) })
	return f, nil
}

// Close ends all that Start began.
func (f *Finder) Close() {
	f.stop()
	f.wg.Wait()
	f.metrics.Unregister()
}

// locked runs a function that uses the cores. The time is taken under the lock, so that it never goes back for them.
func (f *Finder) locked(use func(now time.Duration)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	use(time.Since(f.began))
}

// update is locked for a function that gives the core news.
func (f *Finder) update(change func(now time.Duration)) {
	f.locked(change)
	for _, news := range []chan struct{}{f.callNews, f.seekNews} {
		select {
		case news <- struct{}{}:
		default:
		}
	}
}

// Joined says that the node is a member from now on.
func (f *Finder) Joined(cluster string, id, instance uint64) {
	f.update(func(time.Duration) {
		f.member = true
		f.core.Joined(cluster, id, instance)
		f.beacons.Joined()
	})
}

// HeardMember suggests the address of a member that was heard in another way.
func (f *Finder) HeardMember(addr string) {
	f.update(func(now time.Duration) { f.core.Suggest(now, addr, OfMember) })
}

func (f *Finder) isMember() (is bool) {
	f.locked(func(time.Duration) { is = f.member })
	return is
}

func (f *Finder) fenced() bool { return f.o.Fenced != nil && f.o.Fenced() }

func (f *Finder) rivals() (rivals []Card) {
	if f.fenced() {
		return nil
	}
	f.locked(func(time.Duration) { rivals = f.core.Rivals() })
	return rivals
}

// Warning says that another ledger has the name of this one; empty when none is heard.
func (f *Finder) Warning() string {
	rivals := f.rivals()
	if len(rivals) == 0 {
		return ""
	}
	return fmt.Sprintf("two ledgers have the name %s: the node at %s belongs to another cluster, %s. They are never merged; stop one, or "+
		"give it another cluster.name", f.o.Self.Name, rivals[0].Addr, rivals[0].Cluster)
}

// keepCalling starts the calls that are due.
func (f *Finder) keepCalling(ctx context.Context) {
	for tick := seekTick; sleep(ctx, tick, f.callNews); {
		var due []string
		f.locked(func(now time.Duration) { due = f.core.Due(now) })
		for _, addr := range due {
			f.wg.Go(func() { f.exchangeCards(ctx, addr) })
		}
		if warning := f.Warning(); warning != "" {
			f.logRarely(slog.LevelError, "another ledger has the name of this one", "detail", warning)
		}
		if f.isMember() {
			tick = memberTick
		}
	}
}

// sleep waits for a time or for news; false: ctx has ended.
func sleep(ctx context.Context, d time.Duration, news <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-news:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// logRarely logs a constant message unless it was logged lately.
func (f *Finder) logRarely(level slog.Level, message string, args ...any) {
	var due bool
	f.locked(func(time.Duration) {
		if due = time.Since(f.logged[message]) >= logPause; due {
			f.logged[message] = time.Now()
		}
	})
	if due {
		f.o.Logger.Log(context.Background(), level, message, args...)
	}
}
