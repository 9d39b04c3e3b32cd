package ledger

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/vfs"
)

// The metadata tail of an evicted segment is about a third of the segment, mostly leaf hashes. On a
// disk that is short of space, a thin tail (package thintail) replaces it under the same name. That
// file keeps what opening the segment, looking up a key and proving other data need. Everything else
// is read from the store. This file decides which tails are thin, thin_write.go writes them, and
// thin_read.go reads them.

// minThinEntries is the size of the smallest segment whose thin tail is much smaller than its tail.
const minThinEntries = 2048

// idleTime is the time without an entry after which a ledger counts as idle.
const idleTime = time.Second

// A TileStore is a Cold that also has the leaf tiles of the ledger tree, as an archive does. Only a
// ledger with a TileStore has thin tails, because a segment stores its leaves in key order.
type TileStore interface {
	// ReadTile fills dst with the complete leaf tile of this index. It returns a *vfs.CorruptError if
	// the store lacks the tile. Any other error means that the store is currently unreadable.
	ReadTile(index uint64, dst []merkle.Hash) error
}

// errNotThinnable means that a segment must keep its whole tail for now.
var errNotThinnable = errors.New("ledger: the segment is too recent for a thin metadata tail")

// A thinning decides which segments of one state can have thin tails. The zero value allows none.
type thinning struct {
	// state is durable, or is about to be installed. Applying the log after it must not need the store.
	state *manifest.State
	// horizon is the time of the newest entry that may be in such a segment. It follows from entry times,
	// like the expiry of idempotency keys, so a wrong clock cannot advance it.
	horizon int64
	// minEntries is minThinEntries, unless a test has lowered it.
	minEntries uint64
}

func (s *segments) newThinning(state *manifest.State, policy DiskPolicy) thinning {
	_, hasTiles := s.opts.Cold.(TileStore)
	if !hasTiles || policy.HeadroomBytes == 0 || policy.CanThin == nil || !policy.CanThin(state.Members) {
		return thinning{}
	}
	minEntries := s.opts.thresholds.Value("ledger.minThinEntries", minThinEntries)
	return thinning{state: state, horizon: state.LastTime - s.opts.RecentAge.Microseconds(), minEntries: uint64(minEntries)}
}

// isLargeEnough reports whether g can have a thin tail once it is old enough.
func (x thinning) isLargeEnough(g *manifest.Segment) bool {
	return x.state != nil && g.Entries >= x.minEntries
}

// allows reports whether g's entry in the manifest permits a thin tail.
func (x thinning) allows(g *manifest.Segment) bool {
	if !x.isLargeEnough(g) {
		return false
	}
	// This spares the newest segment, and the leaves that Open reads.
	hasLaterTile := tileEnd(g.LastSeq) < x.state.TreeSize
	return hasLaterTile && g.LastTime <= x.horizon
}

// permits reports whether g, which t reads, may have a thin tail.
func (x thinning) permits(g *manifest.Segment, t *table) bool {
	return x.allows(g) && !t.HasUnexpiredKeys(x.state.LastTime)
}

// savings returns the space that a thin tail for g, which t reads, would free. It returns 0 if the tail
// is thin already or must stay whole.
func (x thinning) savings(g *manifest.Segment, t *table) uint64 {
	if t.thin != nil || !x.permits(g, t) {
		return 0
	}
	return t.Info().Bytes - t.MetaOffset() - t.ThinBytes()
}

// tileEnd returns the size of the ledger that completes the leaf tile of seq.
func tileEnd(seq uint64) uint64 { return (seq/merkle.TileWidth + 1) * merkle.TileWidth }

// DueThinnings returns the IDs of the segments to pass to Thin, oldest first. They are those that make
// up for the disk's CrowdedBytes, and those whose thin tails lack a tile for KeepRootAt. published is
// the size of the ledger in the archive, which must have the tiles of a thin segment.
func (l *Ledger) DueThinnings(usage DiskUsage, published uint64) (ids []string) {
	v, err := l.acquire()
	if err != nil {
		return nil
	}
	defer v.release()
	x := l.segments.newThinning(v.state, usage.policy)
	missing := usage.CrowdedBytes
	for i, t := range v.tables {
		if t.thin != nil && t.lacksKeptTile() {
			ids = append(ids, t.Info().ID)
		}
		if missing == 0 || !t.isCold() || tileEnd(t.last) > published || l.compactor.isReading(t) {
			continue
		}
		if savings := x.savings(&v.state.Segments[i], t); savings > 0 {
			ids = append(ids, t.Info().ID)
			missing = subClamped(missing, savings)
		}
	}
	return ids
}

// DueSealsForThinning returns a seal command if the ledger is idle, and a segment lacks nothing for a thin
// tail but a later time in the manifest. Only entries advance that time, so it stops while a full disk
// rejects writes. The record that follows each seal is such an entry, and a second seal puts its time into
// the manifest. now must be the time that the leader gives entries.
func (l *Ledger) DueSealsForThinning(usage DiskUsage, now time.Time) []MaintenanceCommand {
	if now.Sub(l.Time()) < idleTime {
		return nil
	}
	v, err := l.acquire()
	if err != nil {
		return nil
	}
	defer v.release()
	if len(v.sealed) > 0 || l.NextSeq() == v.active.First() {
		return nil // The manifest is about to change, or a seal would have no effect.
	}
	later := *v.state
	later.LastTime = now.UnixMicro()
	current, future := l.segments.newThinning(v.state, usage.policy), l.segments.newThinning(&later, usage.policy)
	for i, t := range v.tables {
		// The leader's own tail does not matter, because the full disk may be another member's.
		if g := &v.state.Segments[i]; future.permits(g, t) && !current.permits(g, t) {
			return sealCommands(v.active.First())
		}
	}
	return nil
}

// Thin replaces the metadata tail of an evicted segment, which DueThinnings has returned, with a thin
// one. It returns ErrNoSegment if the segment has been compacted. It is safe for concurrent use.
func (l *Ledger) Thin(ctx context.Context, id string) error {
	defer l.mover.beginMove(id)()
	g, t, err := l.mover.coldSegment(id)
	if t == nil {
		return err
	}
	if err := l.mover.replaceTail(ctx, g, t, true); err != nil {
		return fmt.Errorf("thin the metadata tail of segment %s: %w", id, err)
	}
	l.opts.Logger.Info("metadata tail thinned; proofs of the segment's entries read more from the object store", "segment", id)
	return nil
}

// A tailPlan says which tails of a state to download in their thin form.
type tailPlan struct {
	state  *manifest.State
	isThin map[uint64]bool // by first seq
}

// planTails plans the downloads of a new or restored member, whose disk may be too small for the whole
// tails of state. The oldest are thin, until the others leave the disk uncrowded.
func (s *segments) planTails(state *manifest.State) tailPlan {
	plan := tailPlan{state: state, isThin: make(map[uint64]bool)}
	if s.opts.DiskPolicy == nil || s.opts.Cold == nil {
		return plan
	}
	space, err := s.opts.FS.Space(s.opts.Dir)
	if err != nil {
		return plan
	}
	policy := s.opts.DiskPolicy(space.Total)
	x := s.newThinning(state, policy)
	available := subClamped(space.Free, policy.ReserveBytes+uncrowdedHeadrooms*policy.HeadroomBytes)
	var absent []*manifest.Segment
	var need uint64
	for i := range state.Segments {
		if g := &state.Segments[i]; x.state != nil && g.Object.Exists() && !s.dir.hasFileOf(infoOf(*g).ID) {
			absent = append(absent, g)
			need += g.Object.Bytes - g.Object.MetaOffset
		}
	}
	for _, g := range absent {
		if need > available && x.allows(g) {
			plan.isThin[g.FirstSeq] = true
			need = subClamped(need, g.Entries*merkle.HashSize) // The manifest shows only this part of the savings.
		}
	}
	return plan
}

// fetchPlanned is like fetchMeta, but downloads a thin tail if the plan asks for one, and the segment
// turns out to allow it.
func (s *segments) fetchPlanned(ctx context.Context, name string, g manifest.Segment, plan tailPlan) (*table, error) {
	if plan.isThin[g.FirstSeq] {
		t, err := s.fetchThin(ctx, name, g, plan.state, s.fetchTile)
		// A missing tile has not been published yet.
		if !errors.Is(err, errNotThinnable) && !vfs.IsCorrupt(err) {
			return t, err
		}
	}
	return s.fetchMeta(ctx, name, g)
}
