package readonly

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// Role is what Status says of a server like this one.
const Role = "reader"

// refused is the error of all that changes something.
func refused(what string) error {
	return &nodeapi.Unavailable{Reason: nodeapi.ReadOnly,
		Detail: "this server reads a ledger's archive in an object store, and " + what}
}

const (
	noWrites  = "takes no writes; send them to a member of the cluster"
	noMembers = "belongs to no cluster; ask a member"
)

// read does with the current edition what reads its ledger. When another one has taken its place meanwhile, and it was
// closed, or when one can because this one's segments are gone, it does so again.
func read[T any](a *Archive, do func(*edition) (T, error)) (T, error) {
	for {
		e := a.current.Load()
		v, err := do(e)
		switch {
		case errors.Is(err, ledger.ErrClosed) && a.current.Load() != e:
			continue
		case a.outdated(e, err):
			continue
		case errors.Is(err, merkle.ErrRange) && a.current.Load() != e: // a newer checkpoint than this edition has
			continue
		}
		return v, err
	}
}

// outdated looks, when a read of an edition has met damage, for a newer one, and says whether there is one: the cluster
// may have merged segments, published that, and deleted their objects. The next look by the clock may be too late for it.
func (a *Archive) outdated(e *edition, err error) bool {
	if !errors.As(err, new(*vfs.CorruptError)) {
		return false
	}
	if a.current.Load() == e {
		ctx, cancel := context.WithTimeout(a.ctx, a.opts.ReadTimeout)
		defer cancel()
		if _, err := a.Refresh(ctx); err != nil && a.ctx.Err() == nil {
			a.opts.Logger.Warn("what is published now cannot be served; what was is served on", "error", err)
		}
	}
	return a.current.Load() != e
}

// iterator is one over an edition. What has begun cannot go on with a newer one, but what is asked for next begins there.
type iterator struct {
	ledger.Iterator
	archive *Archive
	edition *edition
}

// Err implements ledger.Iterator.
func (it *iterator) Err() error {
	err := it.Iterator.Err()
	it.archive.outdated(it.edition, err)
	return err
}

// Value implements ledger.Iterator.
func (it *iterator) Value() ([]byte, error) {
	value, err := it.Iterator.Value()
	it.archive.outdated(it.edition, err)
	return value, err
}

// iterate is read of what begins a list.
func iterate(a *Archive, begin func(*edition) (ledger.Iterator, error)) (ledger.Iterator, error) {
	return read(a, func(e *edition) (ledger.Iterator, error) {
		it, err := begin(e)
		if err != nil {
			return nil, err
		}
		return &iterator{it, a, e}, nil
	})
}

// NextSeq is the published size.
func (a *Archive) NextSeq() uint64 { return a.current.Load().ledger.NextSeq() }

// Get is Ledger.Get as of what is published.
func (a *Archive) Get(key []byte, sel ledger.Selector) (*ledger.Entry, error) {
	return read(a, func(e *edition) (*ledger.Entry, error) { return e.ledger.Get(key, sel) })
}

// Peek is Ledger.Peek as of what is published.
func (a *Archive) Peek(key []byte, sel ledger.Selector) (*ledger.Entry, error) {
	return read(a, func(e *edition) (*ledger.Entry, error) { return e.ledger.Peek(key, sel) })
}

// OpenValue is Ledger.OpenValue.
func (a *Archive) OpenValue(seq uint64) (ledger.Value, error) {
	return read(a, func(e *edition) (ledger.Value, error) { return e.ledger.OpenValue(seq) })
}

// History is Ledger.History as of what is published.
func (a *Archive) History(key []byte, before uint64, values bool) (ledger.Iterator, error) {
	return iterate(a, func(e *edition) (ledger.Iterator, error) { return e.ledger.History(key, before, values) })
}

// Exists is Ledger.Exists as of what is published.
func (a *Archive) Exists(key []byte) (bool, error) {
	return read(a, func(e *edition) (bool, error) { return e.ledger.Exists(key) })
}

// Scan is Ledger.Scan.
func (a *Archive) Scan(opts ledger.ScanOptions) (ledger.Iterator, error) {
	return iterate(a, func(e *edition) (ledger.Iterator, error) { return e.ledger.Scan(opts) })
}

// Entries is Ledger.Entries up to the published size.
func (a *Archive) Entries(from uint64, keysOnly bool) (ledger.Iterator, error) {
	return iterate(a, func(e *edition) (ledger.Iterator, error) { return e.ledger.Entries(from, keysOnly) })
}

// SeqAtTime is Ledger.SeqAtTime.
func (a *Archive) SeqAtTime(t int64) (uint64, error) {
	return read(a, func(e *edition) (uint64, error) { return e.ledger.SeqAtTime(t) })
}

// Prove is Ledger.Prove, without cover under the checkpoint that was published.
func (a *Archive) Prove(key []byte, sel ledger.Selector, cover ledger.Cover) (*ledger.Proof, error) {
	return read(a, func(e *edition) (*ledger.Proof, error) {
		under := cover
		if under == nil {
			under = func(uint64) (sign.Signed, error) { return e.published(), nil }
		}
		return e.ledger.Prove(key, sel, under)
	})
}

// TileHashes is Ledger.TileHashes.
func (a *Archive) TileHashes(t merkle.Tile) ([]merkle.Hash, error) {
	return read(a, func(e *edition) ([]merkle.Hash, error) { return e.ledger.TileHashes(t) })
}

// AppendBundle is Ledger.AppendBundle.
func (a *Archive) AppendBundle(dst []byte, index uint64, width int) ([]byte, error) {
	return read(a, func(e *edition) ([]byte, error) { return e.ledger.AppendBundle(dst, index, width) })
}

// Signing is what was known of the ledger's signatures, with what is published for the newest checkpoint if that is signed.
func (a *Archive) Signing() *sign.State { return a.current.Load().signing }

// KeyChanges is Ledger.KeyChanges, with those that came between the last entry and the publication.
func (a *Archive) KeyChanges() ([]string, error) {
	return read(a, func(e *edition) ([]string, error) {
		notes, err := e.ledger.KeyChanges()
		return e.KeyChanges(notes), err
	})
}

// Covering returns the checkpoint that was published, whether it is signed or not.
func (a *Archive) Covering(_ context.Context, size uint64) (sign.Signed, error) {
	p := a.current.Load().published()
	if size > p.Size {
		return sign.Signed{}, fmt.Errorf("%w: %d of %d entries", merkle.ErrRange, size, p.Size)
	}
	return p, nil
}

// Consistency is Ledger.Consistency.
func (a *Archive) Consistency(from, to uint64) (fromRoot, toRoot merkle.Hash, proof []merkle.Hash, err error) {
	_, err = read(a, func(e *edition) (struct{}, error) {
		fromRoot, toRoot, proof, err = e.ledger.Consistency(from, to)
		return struct{}{}, err
	})
	return fromRoot, toRoot, proof, err
}

// Manifest is what is published.
func (a *Archive) Manifest() ledger.ManifestInfo { return a.current.Load().ledger.Manifest() }

// Archived marks a backend that knows only what its ledger has published.
func (a *Archive) Archived() {}

// Barrier has nothing to wait for: reads are as of the publication that is served.
func (a *Archive) Barrier(context.Context) error { return nil }

// Undecided has nothing to doubt: what is published is committed.
func (a *Archive) Undecided(start, end []byte) error { return nil }

// Status says what is served, and in Warning why nothing newer is.
func (a *Archive) Status() nodeapi.Status {
	e := a.current.Load()
	s := nodeapi.Status{ClusterID: e.State.ClusterID, Role: Role, TreeSize: e.Checkpoint.Size, Root: e.Checkpoint.Root,
		CommitIndex: e.State.AppliedIndex, AppliedIndex: e.State.AppliedIndex, Ready: true}
	if t := a.trouble.Load(); t != nil {
		s.WarningCode = condition.StoreUnavailable
		s.Warning = fmt.Sprintf("newer publications cannot be served, since %s: %v",
			t.since.UTC().Format(time.RFC3339), t.err)
	}
	return s
}

// SigningStatus is empty: a reader shows what others have signed.
func (a *Archive) SigningStatus() nodeapi.SigningStatus { return nodeapi.SigningStatus{} }

// Clock compares this machine's clock with the newest entry of the archive.
func (a *Archive) Clock() clock.Report {
	return clock.Alone(a.opts.Now(), time.UnixMicro(a.current.Load().State.LastTime))
}

// TierStatus says where the archive is. All of it is in the store.
func (a *Archive) TierStatus() nodeapi.TierStatus {
	e := a.current.Load()
	s := nodeapi.TierStatus{Store: a.store.Name(), Usable: true, Published: e.Checkpoint.Size,
		ColdSegments: len(e.State.Segments)}
	for i := range e.State.Segments {
		s.ColdBytes += e.State.Segments[i].Object.Bytes
	}
	if t := a.trouble.Load(); t != nil {
		s.Code, s.Problem = condition.Of(t.err, condition.StoreUnavailable), t.err.Error()
	}
	return s
}

// Tier is refused.
func (a *Archive) Tier(context.Context, bool) (nodeapi.TierResult, error) {
	return nodeapi.TierResult{}, refused(noMembers)
}

// Scrub is refused.
func (a *Archive) Scrub(context.Context) (nodeapi.ScrubResult, error) {
	return nodeapi.ScrubResult{}, refused(noMembers)
}

// Write is refused, as is all that follows.
func (a *Archive) Write(context.Context, *ledger.Command) (ledger.Receipt, error) {
	return ledger.Receipt{}, refused(noWrites)
}

// Seal is refused.
func (a *Archive) Seal(context.Context) (nodeapi.SealResult, error) {
	return nodeapi.SealResult{}, refused(noWrites)
}

// Compact is refused.
func (a *Archive) Compact(context.Context, bool) (nodeapi.CompactResult, error) {
	return nodeapi.CompactResult{}, refused(noWrites)
}

// Join is refused.
func (a *Archive) Join(context.Context, nodeapi.JoinRequest) (nodeapi.JoinResult, error) {
	return nodeapi.JoinResult{}, refused(noMembers)
}

// Leave is refused.
func (a *Archive) Leave(context.Context, uint64) error { return refused(noMembers) }

// Promote is refused.
func (a *Archive) Promote(context.Context, uint64) error { return refused(noMembers) }

// Demote is refused.
func (a *Archive) Demote(context.Context, uint64) error { return refused(noMembers) }

// ConfirmUpgrade is refused.
func (a *Archive) ConfirmUpgrade(context.Context) error { return refused(noMembers) }

// Transfer is refused.
func (a *Archive) Transfer(context.Context, uint64) error { return refused(noMembers) }

// Access returns the keys as of what is published: a key that was revoked ends here with the next publication.
func (a *Archive) Access() (*access.Table, error) {
	if a.opts.Open {
		return nil, nil
	}
	return a.current.Load().ledger.Access(), nil
}

// AwaitLeader has nobody to wait for.
func (a *Archive) AwaitLeader(context.Context) {}

// WriteAll is refused.
func (a *Archive) WriteAll(_ context.Context, cmds []*ledger.Command) []ledger.Result {
	return slices.Repeat([]ledger.Result{{Err: refused(noWrites)}}, len(cmds))
}

// ChangeKeys is refused.
func (a *Archive) ChangeKeys(context.Context, string, func(*access.Table) (access.Change, error)) error {
	return refused(noWrites)
}

// ReplaceKey is refused.
func (a *Archive) ReplaceKey(context.Context, string, nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error) {
	return nodeapi.ReplacedKey{}, refused(noWrites)
}

// Record is refused.
func (a *Archive) Record(context.Context, string, string, []byte) error { return refused(noWrites) }
