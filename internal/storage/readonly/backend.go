package readonly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// Role is the role that Status reports.
const Role = "reader"

// readOnlyError returns the error for a request that would modify something.
func readOnlyError(what string) error {
	return &nodeapi.Unavailable{Reason: nodeapi.ReadOnly,
		Detail: "this server reads a ledger's archive in an object store, and " + what}
}

const (
	noWrites  = "accepts no writes; send them to a member of the cluster"
	noMembers = "belongs to no cluster; send the request to a member"
)

// readCurrent runs do on the current publication. It retries in two cases: a newer publication
// replaced and closed the current one, or the publication's segments are gone and a newer
// publication exists.
func readCurrent[T any](a *Archive, do func(*publication) (T, error)) (T, error) {
	for {
		e := a.current.Load()
		v, err := do(a.withGate(e))
		switch {
		case errors.Is(err, ledger.ErrClosed) && a.current.Load() != e:
			continue
		case a.refreshOnBadObject(e, err):
			continue
		case errors.Is(err, merkle.ErrRange) && a.current.Load() != e:
			// the checkpoint is newer than this publication
			continue
		}
		return v, err
	}
}

// WithGate is like Ledger.WithGate.
func (a *Archive) WithGate(gate quota.Gate) *Archive {
	return &Archive{archiveState: a.archiveState, gate: gate}
}

// withGate returns e, or a copy of it whose ledger has the archive's gate.
func (a *Archive) withGate(e *publication) *publication {
	if a.gate == nil {
		return e
	}
	if gated := a.gated.Load(); gated != nil && gated.isSameAs(e) {
		return gated
	}
	gated := *e
	gated.ledger = e.ledger.WithGate(a.gate)
	gated.prover = e.prover.Through(gated.ledger)
	a.gated.Store(&gated)
	return &gated
}

// refreshOnBadObject looks for a newer publication if a read of e hit a swept or corrupt object, and
// reports whether it found one. The cluster may have compacted segments, published the result and
// deleted the old objects before the next scheduled poll.
func (a *Archive) refreshOnBadObject(e *publication, err error) bool {
	if !errors.Is(err, objstore.ErrSwept) && !vfs.IsCorrupt(err) {
		return false
	}
	if a.current.Load().isSameAs(e) {
		ctx, cancel := context.WithTimeout(a.ctx, a.opts.ReadTimeout)
		defer cancel()
		if _, err := a.Refresh(ctx); err != nil && a.ctx.Err() == nil {
			a.opts.Logger.Warn("cannot serve the latest publication; still serving the previous one", "error", err)
		}
	}
	return !a.current.Load().isSameAs(e)
}

// iterator iterates over one publication. It cannot switch to a newer one, but its errors trigger a
// refresh for the next request.
type iterator struct {
	ledger.Iterator
	archive *Archive
	pub     *publication
}

// Err implements ledger.Iterator.
func (it *iterator) Err() error {
	err := it.Iterator.Err()
	it.archive.refreshOnBadObject(it.pub, err)
	return err
}

// Value implements ledger.Iterator.
func (it *iterator) Value() ([]byte, error) {
	value, err := it.Iterator.Value()
	it.archive.refreshOnBadObject(it.pub, err)
	return value, err
}

// openIterator is like readCurrent for operations that return an iterator.
func openIterator(a *Archive, begin func(*publication) (ledger.Iterator, error)) (ledger.Iterator, error) {
	return readCurrent(a, func(e *publication) (ledger.Iterator, error) {
		it, err := begin(e)
		if err != nil {
			return nil, err
		}
		return &iterator{it, a, e}, nil
	})
}

// NextSeq returns the published size.
func (a *Archive) NextSeq() uint64 { return a.current.Load().ledger.NextSeq() }

// Resized returns nil, so that a watch polls for a newer publication.
func (a *Archive) Resized() <-chan struct{} { return nil }

// Get is like Ledger.Get, as of the publication.
func (a *Archive) Get(key []byte, sel ledger.Selector) (*ledger.Entry, error) {
	return readCurrent(a, func(e *publication) (*ledger.Entry, error) { return e.ledger.Get(key, sel) })
}

// Peek is like Ledger.Peek, as of the publication.
func (a *Archive) Peek(key []byte, sel ledger.Selector) (*ledger.Entry, error) {
	return readCurrent(a, func(e *publication) (*ledger.Entry, error) { return e.ledger.Peek(key, sel) })
}

// IsStoreBusy is like Ledger.IsStoreBusy.
func (a *Archive) IsStoreBusy() bool { return a.ranges.IsBusy() }

// NeedsStore is like Ledger.NeedsStore, as of the publication.
func (a *Archive) NeedsStore(key []byte) bool {
	needs, _ := readCurrent(a, func(e *publication) (bool, error) { return e.ledger.NeedsStore(key), nil })
	return needs
}

// PeekMany is like Ledger.PeekMany, as of the publication.
func (a *Archive) PeekMany(keys [][]byte, size uint64, isLate func() bool) ([]*ledger.Entry, error) {
	return readCurrent(a, func(e *publication) ([]*ledger.Entry, error) { return e.ledger.PeekMany(keys, size, isLate) })
}

// OpenValue is Ledger.OpenValue.
func (a *Archive) OpenValue(seq uint64) (ledger.Value, error) {
	return readCurrent(a, func(e *publication) (ledger.Value, error) { return e.ledger.OpenValue(seq) })
}

// History is like Ledger.History, as of the publication.
func (a *Archive) History(key []byte, before uint64, values bool) (ledger.Iterator, error) {
	return openIterator(a, func(e *publication) (ledger.Iterator, error) { return e.ledger.History(key, before, values) })
}

// Exists is like Ledger.Exists, as of the publication.
func (a *Archive) Exists(key []byte) (bool, error) {
	return readCurrent(a, func(e *publication) (bool, error) { return e.ledger.Exists(key) })
}

// Scan is Ledger.Scan.
func (a *Archive) Scan(opts ledger.ScanOptions) (ledger.Iterator, error) {
	return openIterator(a, func(e *publication) (ledger.Iterator, error) { return e.ledger.Scan(opts) })
}

// Entries is Ledger.Entries up to the published size.
func (a *Archive) Entries(o ledger.EntriesOptions) (ledger.Iterator, error) {
	return openIterator(a, func(e *publication) (ledger.Iterator, error) { return e.ledger.Entries(o) })
}

// Books returns the published books.
func (a *Archive) Books() *accounts.Table { return a.current.Load().ledger.Books() }

// Indexes returns the published indexes.
func (a *Archive) Indexes() *index.Table { return a.current.Load().ledger.Indexes() }

// QueryIndex is Ledger.QueryIndex.
func (a *Archive) QueryIndex(q ledger.IndexQuery) (ledger.IndexIterator, error) {
	return readCurrent(a, func(e *publication) (ledger.IndexIterator, error) {
		it, err := e.ledger.QueryIndex(q)
		if err != nil {
			return nil, err
		}
		return indexIterator{it, iterator{it, a, e}}, nil
	})
}

// indexIterator is like iterator for an index query.
type indexIterator struct {
	ledger.IndexIterator
	refreshing iterator
}

func (it indexIterator) Err() error             { return it.refreshing.Err() }
func (it indexIterator) Value() ([]byte, error) { return it.refreshing.Value() }

// SeqAtTime is Ledger.SeqAtTime.
func (a *Archive) SeqAtTime(t int64) (uint64, error) {
	return readCurrent(a, func(e *publication) (uint64, error) { return e.ledger.SeqAtTime(t) })
}

// Prove is like Prover.Prove. A nil cover selects the published checkpoint.
func (a *Archive) Prove(key []byte, sel ledger.Selector, cover prove.Cover) (*prove.Proof, error) {
	return readCurrent(a, func(e *publication) (*prove.Proof, error) {
		under := cover
		if under == nil {
			under = func(uint64) (sign.Signed, error) { return e.signedCheckpoint(), nil }
		}
		return e.prover.Prove(key, sel, under)
	})
}

// TileHashes is Ledger.TileHashes.
func (a *Archive) TileHashes(t merkle.Tile) ([]merkle.Hash, error) {
	return readCurrent(a, func(e *publication) ([]merkle.Hash, error) { return e.ledger.TileHashes(t) })
}

// AppendBundle is Ledger.AppendBundle.
func (a *Archive) AppendBundle(dst []byte, index uint64, width int) ([]byte, error) {
	return readCurrent(a, func(e *publication) ([]byte, error) { return e.ledger.AppendBundle(dst, index, width) })
}

// Signing returns the ledger's signing state, with the published checkpoint as the newest if it is
// signed.
func (a *Archive) Signing() *sign.State { return a.current.Load().signing }

// KeyChanges is like Ledger.KeyChanges, and includes changes between the last entry and the
// publication.
func (a *Archive) KeyChanges() ([]string, error) {
	return readCurrent(a, func(e *publication) ([]string, error) {
		notes, err := e.ledger.KeyChanges()
		return e.KeyChanges(notes), err
	})
}

// Covering returns the published checkpoint, signed or not.
func (a *Archive) Covering(_ context.Context, size uint64) (sign.Signed, error) {
	p := a.current.Load().signedCheckpoint()
	if size > p.Size {
		return sign.Signed{}, fmt.Errorf("%w: requested %d entries, but only %d are published", merkle.ErrRange, size, p.Size)
	}
	return p, nil
}

// Consistency is Ledger.Consistency.
func (a *Archive) Consistency(from, to uint64) (fromRoot, toRoot merkle.Hash, proof []merkle.Hash, err error) {
	_, err = readCurrent(a, func(e *publication) (struct{}, error) {
		fromRoot, toRoot, proof, err = e.ledger.Consistency(from, to)
		return struct{}{}, err
	})
	return fromRoot, toRoot, proof, err
}

// ConsistencyProof is Ledger.ConsistencyProof.
func (a *Archive) ConsistencyProof(from, to uint64) ([]merkle.Hash, error) {
	return readCurrent(a, func(e *publication) ([]merkle.Hash, error) { return e.ledger.ConsistencyProof(from, to) })
}

// Manifest returns the published manifest.
func (a *Archive) Manifest() ledger.ManifestInfo { return a.current.Load().ledger.Manifest() }

// Barrier returns immediately, because reads are as of the current publication.
func (a *Archive) Barrier(context.Context) error { return nil }

// BarrierAt returns immediately, like Barrier.
func (a *Archive) BarrierAt(context.Context, int64) error { return nil }

// CheckStaleReads returns nil, because every read of an archive can be stale.
func (a *Archive) CheckStaleReads() error { return nil }

// Undecided returns nil, because all published entries are committed.
func (a *Archive) Undecided(start, end []byte) error { return nil }

// Status describes the current publication. Warning explains why no newer one is served.
func (a *Archive) Status() nodeapi.Status {
	e := a.current.Load()
	s := nodeapi.Status{ClusterID: e.State.ClusterID, LedgerID: e.Identity.LedgerID, Role: Role, TreeSize: e.Checkpoint.Size, Root: e.Checkpoint.Root,
		CommitIndex: e.State.AppliedIndex, AppliedIndex: e.State.AppliedIndex, Ready: true}
	if err := a.subjects.KeyServiceProblem(); err != nil {
		s.Problems = []condition.Report{{Code: condition.MasterKeyUnavailable, Message: err.Error()}}
	}
	s.Problems = append(s.Problems, a.jobs.Reports()...)
	if t := a.failure.Load(); t != nil {
		s.WarningCode = condition.StoreUnavailable
		s.Warning = fmt.Sprintf("newer publications cannot be served, since %s: %v",
			t.since.UTC().Format(time.RFC3339), t.err)
	}
	if _, err := a.Access(); err != nil {
		s.Ready, s.WarningCode, s.Warning = false, condition.StoreUnavailable, cmp.Or(s.Warning, err.Error())
	}
	return s
}

// Generation returns 0, because a reader takes no part in a failover.
func (a *Archive) Generation() uint64 { return 0 }

// Role returns "", because a reader is no member.
func (a *Archive) Role() (role, clusterID string) { return "", "" }

// SigningStatus is empty, because a reader does not sign.
func (a *Archive) SigningStatus() nodeapi.SigningStatus { return nodeapi.SigningStatus{} }

// Clock compares the local clock with the archive's newest entry.
func (a *Archive) Clock() clock.Report {
	return clock.Alone(a.opts.Now(), time.UnixMicro(a.current.Load().State.LastTime))
}

// TierStatus describes the store, which holds all segments.
func (a *Archive) TierStatus() nodeapi.TierStatus {
	e := a.current.Load()
	s := nodeapi.TierStatus{Store: a.store.Name(), Usable: true, Published: e.Checkpoint.Size,
		ColdSegments: len(e.State.Segments)}
	for i := range e.State.Segments {
		s.ColdBytes += e.State.Segments[i].Object.Bytes
	}
	if t := a.failure.Load(); t != nil {
		s.Code, s.Problem = condition.Of(t.err, condition.StoreUnavailable), t.err.Error()
	}
	return s
}

// Access returns the published access keys. A revocation takes effect with the next refresh. Access
// returns a *nodeapi.Unavailable if that refresh is overdue by more than Options.OfflineGrace.
func (a *Archive) Access() (*access.Table, error) {
	keys := a.LastAccess()
	if !keys.Protected() || a.opts.Interval < 0 {
		return keys, nil
	}
	if age := a.opts.Now().Sub(*a.confirmed.Load()); age > a.opts.Interval+a.opts.OfflineGrace {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf(
			"this server has not read the archive for %s, so its access keys may be outdated", age.Round(time.Second))}
	}
	return keys, nil
}

// LastAccess returns the access keys of the current publication, however old it is.
func (a *Archive) LastAccess() *access.Table {
	if a.opts.Open {
		return nil
	}
	return a.current.Load().ledger.Access()
}

// ReservedPrefix returns the reserved prefix of the current publication, also with Options.Open.
func (a *Archive) ReservedPrefix() string { return a.current.Load().ledger.Access().Prefix() }

// AwaitLeader returns immediately.
func (a *Archive) AwaitLeader(context.Context) {}
