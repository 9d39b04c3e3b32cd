package tier

import (
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// archiveState is the leader's view of the published archive.
type archiveState struct {
	due        bool            // a publication may be needed
	attempts   uint64          // publication attempts, successful or not
	term       uint64          // term in which known applies
	known      bool            // published was read from the store or written by this leader
	published  published       // newest published state known to this node
	candidate  *manifest.State // to publish once all its segments have objects; used only by the publish job
	checkAt    time.Time       // when the archive is next checked for lost objects
	tileCursor int             // for archive.TileRepair; used only by the publish job
	backoff
}

// published describes a published state of the archive.
type published struct {
	size     uint64 // tree size
	at       time.Time
	term     uint64          // term in which this leader published or read it
	manifest string          // manifest object name; empty if nothing is published
	objects  map[string]bool // segment object names
	level    uint16          // the feature level at the seal point
	keys     []byte          // the encoded access keys
	// windowParts holds the object names of a split idempotency window, which only a backup has.
	windowParts []string
}

func (t *Daemon) nextPublication(now time.Time) *task {
	a := &t.archive
	if !t.IsLeader() {
		a.known = false
		return nil
	}
	if term := t.host.Status().Term; a.term != term {
		// A new leader reads the archive immediately, because the archive may lack a revocation.
		a.term, a.known, a.due, a.backoff = term, false, true, backoff{}
	}
	if !a.due || t.running[jobPublish] > 0 || now.Before(a.until) {
		return nil
	}
	a.due = false
	was, known, candidate, term := a.published, a.known, a.candidate, a.term
	return &task{jobPublish, func(ctx context.Context) { t.runPublication(ctx, was, known, candidate, term) }}
}

// runPublication publishes the newest complete state and records the result.
func (t *Daemon) runPublication(ctx context.Context, was published, known bool, candidate *manifest.State, term uint64) {
	now, candidate, err := t.publishNewest(ctx, was, known, candidate)
	if err == nil && now.size > 0 && t.host.SignedTime != nil {
		t.publishTime(ctx, now.size)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	a := &t.archive
	a.candidate = candidate // even after an error
	a.attempts++
	if ctx.Err() != nil && err != nil {
		return
	}
	t.recordResult(jobPublish, err)
	if err != nil {
		a.due = true
		a.checkAt = time.Time{} // the check may be what failed, or may repair the cause
		d := a.recordFailure(t.host.Now(), err, t.rand.Float64())
		if isForeign(err) {
			t.fence(jobPublish, err)
			return
		}
		t.host.Logger.Warn("failed to publish archive; will retry", "error", err, "retry_in", d)
		return
	}
	a.backoff = backoff{}
	if now.size > was.size {
		t.host.Logger.Info("archive published", "size", now.size, "segments", len(now.objects))
	}
	if a.term == term {
		now.at = a.published.at
		if now.size != a.published.size || !known {
			now.at = t.host.TimeOfDay()
		}
		now.term = term
		a.published, a.known = now, true
		t.announced.Store(&now)
	}
}

// publishTime publishes a signed time so that readers can determine how stale the archive is. A
// failure blocks nothing else.
func (t *Daemon) publishTime(ctx context.Context, size uint64) {
	note, err := t.host.SignedTime(size)
	if note != "" {
		err = archive.PublishTime(ctx, t.opts.Store, note)
	}
	t.jobs.Record(signedTimeJob, t.host.Now(), err)
	if err != nil && ctx.Err() == nil {
		t.host.Logger.Warn("failed to publish signed time; will retry next round", "error", err)
	}
}

// publishNewest publishes at most one state, and returns the resulting published state and the next
// candidate. was is the published state known to this leader. If known is false, the published
// state is first read from the store.
func (t *Daemon) publishNewest(ctx context.Context, was published, known bool, candidate *manifest.State,
) (published, *manifest.State, error) {
	latest, err := t.checkOwnerRetrying(ctx)
	if err != nil {
		return was, candidate, err
	}
	hasChanged := !known || latest.Manifest != was.manifest
	if hasChanged {
		now, err := t.readPublished(ctx, latest)
		if err != nil {
			return was, candidate, err
		}
		was = now
	}
	isCheckDue := t.beginArchiveCheck(hasChanged)
	if isCheckDue {
		was, err = t.repairPublished(ctx, latest, was)
		if err != nil {
			return was, candidate, err
		}
	}
	state, candidate, err := t.selectStoredState(ctx, was, candidate, isCheckDue)
	if state == nil || err != nil {
		return was, candidate, err
	}
	note, err := t.host.Checkpoint(ctx, state.TreeSize)
	if err != nil {
		return was, candidate, err
	}
	state, err = t.withKeyChanges(state)
	if err != nil {
		return was, candidate, err
	}
	state, err = WithLevel(state)
	if err != nil {
		return was, candidate, err
	}
	p := archive.Publication{Identity: t.archiveIdentity(), Cluster: t.host.ClusterID, State: state, Checkpoint: []byte(note),
		Tree: t.host.Ledger(), Retry: t.retry}
	if t.host.Manual {
		p.Parallel = 1
	}
	err = archive.Publish(ctx, t.opts.Store, p)
	if errors.Is(err, archive.ErrBehind) { // another leader published first
		var now published
		if latest, err = t.checkOwnerRetrying(ctx); err == nil {
			now, err = t.readPublished(ctx, latest)
		}
		if err == nil {
			return now, candidate, nil
		}
	}
	if err != nil {
		return was, candidate, err
	}
	sum := sha256.Sum256(state.Encode())
	return newPublished(state, objstore.ManifestName(state.TreeSize, sum)), candidate, nil
}

// withKeyChanges adds the ledger's key changes to state. If the changes cannot be read, as when
// their segments are corrupt, the state is published without them.
func (t *Daemon) withKeyChanges(state *manifest.State) (*manifest.State, error) {
	out, err := WithKeyChanges(t.host.Ledger(), state)
	t.jobs.Record(keyChangesJob, t.host.Now(), err)
	if err != nil {
		t.host.Logger.Warn("failed to read key changes; publishing archive without them", "error", err)
		return archive.WithKeyChanges(state, nil)
	}
	return out, nil
}

// WithKeyChanges returns the state to publish, including the ledger's key changes if there are any.
func WithKeyChanges(l *ledger.Ledger, state *manifest.State) (*manifest.State, error) {
	if s := l.Signing(); s == nil || (s.Changes == 1 && s.Restored == "") {
		return state, nil
	}
	notes, err := l.KeyChanges()
	if err != nil {
		return nil, err
	}
	return archive.WithKeyChanges(state, notes)
}

// WithLevel returns the state to publish, including the feature level at its seal point.
func WithLevel(state *manifest.State) (*manifest.State, error) {
	return archive.WithLevel(state, levelOf(state))
}

// levelOf returns the feature level at the seal point of state.
func levelOf(state *manifest.State) uint16 {
	members, _ := raft.ParseMembership(state.Members) // a state without members has level 0
	return members.Level
}

// readPublished reads the state that `latest` references. A corrupt state is treated as empty, so
// the next publication replaces it.
func (t *Daemon) readPublished(ctx context.Context, latest archive.Latest) (published, error) {
	if latest.Version == 0 {
		return published{}, nil
	}
	p, err := archive.ReadVersion(ctx, t.opts.Store, latest)
	if vfs.IsCorrupt(err) {
		return published{manifest: latest.Manifest}, nil
	}
	if err != nil {
		return published{}, err
	}
	out := newPublished(p.State, p.Name)
	for _, part := range p.Window.Parts {
		out.windowParts = append(out.windowParts, part.Name())
	}
	return out, nil
}

// selectState returns the state to publish and the next candidate. The state to publish is the
// newest complete one, or nil if no complete state differs from the published state. A state is
// complete once all of its segments have objects. A candidate is kept until it is complete, because
// under load the newest state is never complete.
func (t *Daemon) selectState(was published, candidate *manifest.State) (state, next *manifest.State, err error) {
	newest := t.host.Ledger().Candidate()
	for _, c := range []*manifest.State{newest, candidate} {
		if c == nil {
			continue
		}
		state, compacted, err := t.host.Ledger().Archive(c)
		if err != nil {
			return nil, candidate, err
		}
		if c == candidate && compacted {
			candidate = nil
		}
		if state == nil || state.TreeSize < was.size {
			continue
		}
		if now := newPublished(state, ""); now.size > was.size || !maps.Equal(now.objects, was.objects) {
			return state, newest, nil
		}
	}
	if candidate == nil || candidate.TreeSize <= was.size {
		candidate = newest
	}
	return nil, candidate, nil
}

// newPublished describes s, whose manifest object has the given name.
func newPublished(s *manifest.State, name string) published {
	out := published{size: s.TreeSize, manifest: name, keys: s.Access, level: levelOf(s), objects: make(map[string]bool, len(s.Segments))}
	for i := range s.Segments {
		out.objects[s.Segments[i].Object.Name] = true
	}
	return out
}
