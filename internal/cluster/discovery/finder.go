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

// FinderOptions configures a Finder. Self, Bound, Admit and Logger are required.
type FinderOptions struct {
	Self Card
	// Fenced supplies this node's Card.Fenced; nil means false. It is called without the lock and
	// must not call the Finder.
	Fenced func() bool
	// Bound is the raft port's listen address. A node on loopback sends and calls only on loopback.
	Bound netip.AddrPort

	Seeds     []string
	DNS       []string
	Broadcast bool
	Multicast netip.Addr // zero to disable
	Port      uint16     // UDP
	// More, if set, adds to the seeds and DNS results until the node is a member.
	More func(context.Context, *Listing)
	// Resolver resolves the names in DNS. The default is the system resolver.
	Resolver Resolver

	// Guard secures calls and beacons. The default is plain TCP and untagged beacons.
	Guard Guard
	// Admit adds a node that has requested to join.
	Admit func(ctx context.Context, r nodeapi.JoinRequest, authenticated bool) (nodeapi.JoinResult, error)
	// IsProtected reports whether this member's ledger has access keys, or returns an error if that
	// is not known yet. It is required together with Admit.
	IsProtected func() (bool, error)

	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Guard is the subset of certs.Members that discovery uses.
type Guard interface {
	DialAny(ctx context.Context, addr string) (net.Conn, error)
	Verify(id uint64, state tls.ConnectionState) error
	Keys(purpose string) [][]byte
}

// A Finder runs discovery for one process. It is safe for concurrent use.
type Finder struct {
	o       FinderOptions
	began   time.Time
	metrics *metrics
	stop    context.CancelFunc
	wg      sync.WaitGroup
	// These channels have capacity 1. They wake the call scheduler and Seek when the core changes.
	callWake, seekWake chan struct{}

	mu      sync.Mutex
	core    *Core
	beacons *Beacons
	member  bool
	logged  map[string]time.Time // by message, from a small fixed set
}

const (
	// Intervals at which the core is polled without a wakeup.
	seekTick   = 20 * time.Millisecond
	memberTick = time.Second
	// logPause is the minimum time between log lines with the same message.
	logPause = time.Minute
)

// StartFinder starts looking for other nodes.
func StartFinder(o FinderOptions) (*Finder, error) {
	if o.Resolver == nil {
		o.Resolver = net.DefaultResolver
	}
	ctx, stop := context.WithCancel(context.Background())
	f := &Finder{o: o, began: time.Now(), stop: stop, callWake: make(chan struct{}, 1), seekWake: make(chan struct{}, 1),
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
	f.wg.Go(func() { f.listLoop(ctx) })
	f.wg.Go(func() { f.callLoop(ctx) })
	return f, nil
}

// Close stops the Finder and waits for its goroutines.
func (f *Finder) Close() {
	f.stop()
	f.wg.Wait()
	f.metrics.Unregister()
}

// withLock runs use under the lock. It reads the time under the lock too, so that the state
// machines never see it decrease.
func (f *Finder) withLock(use func(now time.Duration)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	use(time.Since(f.began))
}

// updateAndWake is like withLock, and then wakes the goroutines that watch the core.
func (f *Finder) updateAndWake(change func(now time.Duration)) {
	f.withLock(change)
	for _, news := range []chan struct{}{f.callWake, f.seekWake} {
		select {
		case news <- struct{}{}:
		default:
		}
	}
}

// Joined records that the node is now a member.
func (f *Finder) Joined(cluster string, id, instance uint64) {
	f.updateAndWake(func(time.Duration) {
		f.member = true
		f.core.Joined(cluster, id, instance)
		f.beacons.Joined()
	})
}

// SuggestMember suggests the address of a member that was seen outside discovery.
func (f *Finder) SuggestMember(addr string) {
	f.updateAndWake(func(now time.Duration) { f.core.Suggest(now, addr, OfMember) })
}

func (f *Finder) isMember() (is bool) {
	f.withLock(func(time.Duration) { is = f.member })
	return is
}

func (f *Finder) isFenced() bool { return f.o.Fenced != nil && f.o.Fenced() }

func (f *Finder) rivalClusters() (rivals []Card) {
	if f.isFenced() {
		return nil
	}
	f.withLock(func(time.Duration) { rivals = f.core.Rivals() })
	return rivals
}

// Warning returns a message if another ledger with the same name is reachable, or "".
func (f *Finder) Warning() string {
	rivals := f.rivalClusters()
	if len(rivals) == 0 {
		return ""
	}
	return fmt.Sprintf("two ledgers have the name %s: the node at %s belongs to another cluster, %s. They are never merged; stop one, or "+
		"give it another cluster.name", f.o.Self.Name, rivals[0].Addr, rivals[0].Cluster)
}

// callLoop starts the calls that the core schedules.
func (f *Finder) callLoop(ctx context.Context) {
	for tick := seekTick; sleep(ctx, tick, f.callWake); {
		var due []string
		f.withLock(func(now time.Duration) { due = f.core.Due(now) })
		for _, addr := range due {
			f.wg.Go(func() { f.exchangeCards(ctx, addr) })
		}
		if warning := f.Warning(); warning != "" {
			f.logThrottled(slog.LevelError, "another ledger has the same cluster name", "detail", warning)
		}
		if f.isMember() {
			tick = memberTick
		}
	}
}

// sleep waits for d or a wakeup. It returns false if ctx is done.
func sleep(ctx context.Context, d time.Duration, news <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-news:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// logThrottled logs a constant message at most once per logPause.
func (f *Finder) logThrottled(level slog.Level, message string, args ...any) {
	var due bool
	f.withLock(func(time.Duration) {
		due = time.Since(f.logged[message]) >= logPause
		if due {
			f.logged[message] = time.Now()
		}
	})
	if due {
		f.o.Logger.Log(context.Background(), level, message, args...)
	}
}
