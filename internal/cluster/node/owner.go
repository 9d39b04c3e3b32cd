package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
)

// storeOwners holds this member's keepers for the stores that other clusters can reach. It is safe
// for concurrent use.
type storeOwners struct {
	host          *ownership.Host
	archive, keys *ownership.Keeper // nil without such a store
	all           []*ownership.Keeper
	tier          *tier.Daemon // nil without an archive

	ctx    context.Context // canceled when the node stops
	cancel context.CancelFunc
	// isFirstStart is set if the ledger was created or restored by this process.
	isFirstStart atomic.Bool
	// isLast is set if this node is stopping, and no quorum of voters remains.
	isLast atomic.Bool
}

// openOwners creates the keepers. It runs after the tier daemon is created.
func (n *Node) openOwners() {
	o, s := &n.opts, &storeOwners{tier: n.tier}
	n.owners = s
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.host = &ownership.Host{
		LedgerID: n.LedgerID(), ClusterID: n.ClusterID(), NodeID: o.NodeID, Instance: n.Instance(), Sessions: o.Sessions,
		Place: o.Location.Host, FS: o.FS, Dir: o.Dir, Now: o.Now, Logger: o.Logger, IsManual: o.Manual, Role: n.ownerRole,
		Members: func() (instances []uint64) {
			for _, m := range n.status.Load().Members.Members {
				if m.ID == o.NodeID {
					// The first record can precede this member's introduction, which records its instance.
					m.Instance = cmp.Or(m.Instance, n.Instance())
				}
				instances = append(instances, m.Instance)
			}
			return instances
		},
		Root:   func() (uint64, merkle.Hash) { return n.ledger.Root() },
		RootAt: func(size uint64) (merkle.Hash, error) { return n.ledger.KeepRootAt(size) },
		HasReplaced: func(cluster string) bool {
			f := n.identity.Record.Failover
			return f != nil && f.Cluster == n.ClusterID() && n.identity.DescendsFrom(cluster)
		},
		IsVoid:          func(cluster string) bool { return n.failover.IsVoidCluster(cluster) },
		WithholdsValues: n.WithholdsValues,
		MissesErasures:  n.missesErasures,
	}
	period := ownership.MaxPeriod
	if t := o.Tier; t != nil && t.Interval > 0 {
		period = t.Interval
	}
	if t := o.Tier; t != nil && !t.Private && !t.Backup {
		s.archive = ownership.NewKeeper(s.host, ownership.Options{Store: t.Store, Kind: ownership.Archive, Period: period,
			Admit: n.tier.Admit, OnAcquired: n.tier.Reopen, Declaration: n.ownDeclaration,
			OnRead: func(r *ownership.Record) { n.failover.HandleOwnerRecord(n.findFencingRestore(r)) }})
		s.all, n.tierHost.Ownership = append(s.all, s.archive), s.archive
	}
	if k := o.KeyStore; k != nil && !k.IsPrivate {
		s.keys = ownership.NewKeeper(s.host, ownership.Options{Store: k.Objects, Kind: ownership.Keys, Period: period,
			Admit: n.admitKeyStore})
		s.all = append(s.all, s.keys)
	}
	if len(s.all) > 0 {
		s.host.Session = ownership.Session(n.rand.Uint64() | 1)
		o.Sessions.Add(s.host.Session)
	}
}

// ownerRole implements ownership.Host.Role.
func (n *Node) ownerRole() ownership.Role {
	st := n.status.Load()
	isCurrent := n.applied.term.Load() == st.Term && !n.level.isBelowFloor()
	switch {
	case st.Leader == 0, st.Removed, n.rebuilding.Load(), n.failover.Halted():
		return ownership.Isolated
	case !isCurrent && st.Role == raft.Leader:
		return ownership.Elected
	case !isCurrent:
		return ownership.Isolated
	case st.Role == raft.Leader:
		return ownership.Leading
	}
	return ownership.Following
}

// admitKeyStore implements ownership.Options.Admit for the key store. Keys that a restored ledger
// finds there may be those of a cluster with an older version, which writes no record.
func (n *Node) admitKeyStore(ctx context.Context) (hasFormer bool, err error) {
	isRestored := n.LedgerID() != n.ClusterID()
	switch isEmpty, err := n.subjects.IsStoreEmpty(ctx); {
	case err != nil || isEmpty:
		return false, err
	case n.ledger.Erasure().Revision == 0 && !isRestored:
		role := n.ownerRole()
		mayBeBehind := role == ownership.Isolated || role == ownership.Elected
		return false, &ownership.Error{IsWaiting: mayBeBehind, Message: fmt.Sprintf(
			"the key store %s holds the keys of another ledger; %s", n.owners.keys.StoreName(), ownership.TakeAdvice)}
	}
	err = n.subjects.CheckMaster(ctx)
	if errors.Is(err, subject.ErrNoMaster) {
		err = ownership.LockedError{Err: err}
	}
	return isRestored && n.owners.isFirstStart.Load(), err
}

// keeperTask returns the task that checks the owner record of a store when a check is due. On the
// leader, that also acquires or renews the record. keeper returns nil without such a store.
func keeperTask(name string, keeper func(*Node) *ownership.Keeper) task {
	return task{
		name: name,
		failures: failureRoute{
			jobs:  func(n *Node) []condition.Report { return keeper(n).FailingJobs() },
			codes: []condition.Code{condition.StoreUnavailable, condition.KeyStoreUnavailable},
		},
		step: func(d Driver) (bool, error) {
			return d.runStatefulStep(func() bool { return keeper(d.n).Step(d.n.owners.ctx) })
		},
		isNeeded: func(n *Node) bool { return keeper(n) != nil },
		pause: func(n *Node) time.Duration {
			return min(max(keeper(n).Wait(), time.Millisecond), ownership.MinPeriod) // the role may change
		},
	}
}

// release records a clean stop in the stores.
func (s *storeOwners) release() {
	for _, k := range s.all {
		if err := k.Release(context.Background(), s.isLast.Load()); err != nil {
			s.host.Logger.Warn("cannot record the stop in the store", "store", k.StoreName(), "error", err)
		}
	}
}

// status returns the owner of each store.
func (s *storeOwners) status() (out []nodeapi.StoreOwner) {
	for _, k := range s.all {
		state := k.State()
		o := nodeapi.StoreOwner{Kind: string(k.Kind()), Store: k.StoreName(), Cluster: state.Record.Cluster,
			Owned: state.Err == nil, KeepsFormer: state.Record.KeepsFormer, KeptUntil: k.KeptUntil(time.Time{}).UTC()}
		if k == s.archive {
			surplus, isFenced := s.tier.Fence()
			o.IsReader, o.SurplusFrom, o.SurplusEntries = isFenced, surplus.FirstSeq, surplus.Entries
		} else if rejected, ok := errors.AsType[*ownership.Error](state.Err); ok {
			o.IsReader = !rejected.IsWaiting
		}
		if state.Err != nil {
			o.Problem = nodeapi.Line(state.Err.Error())
		}
		out = append(out, o)
	}
	return out
}

// isArchiveUndecided reports whether this member has waited longer than any restart takes to learn
// whether its cluster owns the archive.
func (s *storeOwners) isArchiveUndecided() bool {
	if s.archive == nil {
		return false
	}
	wait, ok := errors.AsType[*ownership.Error](s.archive.State().Err)
	return ok && wait.IsWaiting && wait.IsProblem()
}

// failures reports each store whose record cannot be read or renewed.
func (s *storeOwners) failures() (out []condition.Report) {
	for _, k := range s.all {
		code := condition.StoreUnavailable
		if k == s.keys {
			code = condition.KeyStoreUnavailable
		}
		if err := k.State().Err; ownership.IsStoreFailure(err) {
			out = append(out, condition.Report{Code: code, Message: nodeapi.Line(fmt.Sprintf("cannot use the %s: %v", k.Kind().Noun(), err))})
		}
	}
	return out
}

// collectors returns the metrics of the stores.
func (s *storeOwners) collectors() (out []prometheus.Collector) {
	for _, k := range s.all {
		out = append(out, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_store_owned",
			Help: "1 while this node's cluster owns the store: archive or keys.", ConstLabels: prometheus.Labels{"store": string(k.Kind())}},
			func() float64 {
				if k.State().Err == nil {
					return 1
				}
				return 0
			}))
	}
	return out
}
