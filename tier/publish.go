package tier

import (
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A publisher publishes the newest state whose segments all have objects. On a follower it only knows
// the size of the archive, which the leader announces.
type publisher struct {
	*env
	owner   *ownerChecker
	refills *refiller
	// revokedThrough returns the size that the archive must reach for a revocation, or 0. It does not
	// require mu.
	revokedThrough func() uint64

	// announced is the state that this node published as leader. The value that it points to is
	// immutable.
	announced atomic.Pointer[published]

	due        bool            // a publication may be needed
	attempts   uint64          // publication attempts, successful or not
	term       uint64          // term in which known applies
	known      bool            // published was read from the store or written by this leader
	published  published       // newest published state known to this node
	candidate  *manifest.State // to publish once all its segments have objects; belongs to a running task
	checkAt    time.Time       // when the archive is next checked for lost objects
	tileCursor int             // for archive.TileRepair; belongs to a running task
	backoff
}

// published describes a published state of the archive.
type published struct {
	size     uint64 // tree size
	at       time.Time
	term     uint64          // term in which this leader published or read it
	manifest string          // manifest object name; empty if nothing is published
	digest   manifestDigest  // of that object
	objects  map[string]bool // segment object names
	level    uint16          // the feature level at the seal point
	keys     []byte          // the encoded access keys
	// windowParts holds the object names of a split idempotency window, which only a backup has.
	windowParts []string
}

// A manifestDigest is what `latest` says about the content of its manifest.
type manifestDigest struct {
	bytes  uint64
	sha256 merkle.Hash
}

func digestIn(latest archive.Latest) manifestDigest {
	return manifestDigest{latest.ManifestBytes, latest.ManifestSHA256}
}

// A publicationInForce identifies the newest publication, for a job that deletes what it does not
// reference.
type publicationInForce struct {
	isKnown  bool // this node has read or written it in the current term
	manifest string
}

func (j *publisher) publicationInForce() publicationInForce {
	return publicationInForce{isKnown: j.known, manifest: j.published.manifest}
}

// schedule makes the next step look for a state to publish.
func (j *publisher) schedule() { j.due = true }

// retryNow is like schedule, but does not wait after a failure. It does nothing during a publication.
func (j *publisher) retryNow() {
	if j.running[jobPublish] == 0 {
		j.due, j.until = true, time.Time{}
	}
}

// endBackoff forgets the failures so far.
func (j *publisher) endBackoff() { j.backoff = backoff{} }

// forgetPublished makes the next publication read the published state from the store.
func (j *publisher) forgetPublished() { j.known = false }

// startedAttempts returns the number of publications that have finished or are running.
func (j *publisher) startedAttempts() uint64 { return j.attempts + uint64(j.running[jobPublish]) }

// preferState makes sealed the next state to publish, unless a publication is running.
func (j *publisher) preferState(sealed *manifest.State) {
	if j.running[jobPublish] == 0 {
		j.candidate = sealed
	}
}

// scheduleIfComplete is like schedule if a larger state has all its objects, and no publication is
// running.
func (j *publisher) scheduleIfComplete() {
	if j.running[jobPublish] > 0 {
		return
	}
	state, next, _ := j.selectState(j.published, j.candidate) // the next round reports an error
	if state == nil {
		j.candidate = next
	} else if state.TreeSize > j.published.size {
		j.due = true
	}
}

// learnFromLeader records the size of the archive that the leader has reported.
func (j *publisher) learnFromLeader(size uint64, at time.Time) {
	j.published = published{size: size, at: at}
}

// next returns a publication if one is due.
func (j *publisher) next(now time.Time) *task {
	if !j.isLeader() {
		j.known = false
		return nil
	}
	if term := j.host.Status().Term; j.term != term {
		// A new leader reads the archive immediately, because the archive may lack a revocation.
		j.term, j.known, j.due, j.backoff = term, false, true, backoff{}
	}
	if !j.due || j.running[jobPublish] > 0 || now.Before(j.until) {
		return nil
	}
	j.due = false
	was, known, candidate, term := j.published, j.known, j.candidate, j.term
	return &task{jobPublish, func(ctx context.Context) { j.runPublication(ctx, was, known, candidate, term) }}
}

// runPublication publishes the newest complete state and records the result.
func (j *publisher) runPublication(ctx context.Context, was published, known bool, candidate *manifest.State, term uint64) {
	now, candidate, err := j.publishNewest(ctx, was, known, candidate)
	if err == nil && now.size > 0 && j.host.SignedTime != nil {
		j.publishTime(ctx, now.size)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.candidate = candidate // even after an error
	j.attempts++
	if ctx.Err() != nil && err != nil {
		return
	}
	j.recordResult(jobPublish, err)
	if err != nil {
		j.due = true
		j.checkAt = time.Time{} // the check may be what failed, or may repair the cause
		d := j.recordFailure(j.host.Now(), err, j.rand.Float64())
		if isForeign(err) {
			j.owner.fence(jobPublish, err)
			return
		}
		j.host.Logger.Warn("failed to publish archive; will retry", "error", err, "retry_in", d)
		return
	}
	j.backoff = backoff{}
	if now.size > was.size {
		j.host.Logger.Info("archive published", "size", now.size, "segments", len(now.objects))
	}
	if j.term == term {
		now.at = j.published.at
		if now.size != j.published.size || !known {
			now.at = j.host.TimeOfDay()
		}
		now.term = term
		j.published, j.known = now, true
		j.announced.Store(&now)
	}
}

// publishTime publishes a signed time so that readers can determine how stale the archive is. A
// failure blocks nothing else.
func (j *publisher) publishTime(ctx context.Context, size uint64) {
	note, err := j.host.SignedTime(size)
	if note != "" {
		err = archive.PublishTime(ctx, j.opts.Store, note)
	}
	j.jobs.Record(signedTimeJob, j.host.Now(), err)
	if err != nil && ctx.Err() == nil {
		j.host.Logger.Warn("failed to publish signed time; will retry next round", "error", err)
	}
}

// publishNewest publishes at most one state, and returns the resulting published state and the next
// candidate. was is the published state known to this leader. If known is false, the published
// state is first read from the store.
func (j *publisher) publishNewest(ctx context.Context, was published, known bool, candidate *manifest.State,
) (published, *manifest.State, error) {
	// Only the owner of the store may publish. The check also reads which state is published.
	latest, err := j.owner.checkRetrying(ctx)
	if err != nil {
		return was, candidate, err
	}
	latest, err = j.repairDigest(ctx, latest, was)
	if err != nil {
		return was, candidate, err
	}
	hasChanged := !known || latest.Manifest != was.manifest
	if hasChanged {
		now, err := j.readPublished(ctx, latest)
		if err != nil {
			return was, candidate, err
		}
		was = now
	}

	// The store can lose objects of the state that is already published. That state is checked
	// periodically, and whenever this leader first sees it.
	isCheckDue := j.beginArchiveCheck(hasChanged)
	if isCheckDue {
		was, err = j.repairPublished(ctx, latest, was)
		if err != nil {
			return was, candidate, err
		}
	}

	// A state that names an object which the store lacks is not published. The one exception lets a
	// revocation pass a gap that the published state already has (see canPublish).
	state, candidate, err := j.selectStoredState(ctx, was, candidate, isCheckDue)
	if state == nil || err != nil {
		return was, candidate, err
	}
	note, err := j.host.Checkpoint(ctx, state.TreeSize)
	if err != nil {
		return was, candidate, err
	}
	state, err = j.withKeyChanges(state)
	if err != nil {
		return was, candidate, err
	}
	state, err = WithLevel(state)
	if err != nil {
		return was, candidate, err
	}

	p := archive.Publication{Identity: j.archiveIdentity(), Cluster: j.host.ClusterID, State: state, Checkpoint: []byte(note),
		Tree: j.host.Ledger(), Retry: j.retry}
	if j.host.Manual {
		p.Parallel = 1
	}
	err = archive.Publish(ctx, j.opts.Store, p)
	if errors.Is(err, archive.ErrBehind) { // another leader published first
		var now published
		if latest, err = j.owner.checkRetrying(ctx); err == nil {
			now, err = j.readPublished(ctx, latest)
		}
		if err == nil {
			return now, candidate, nil
		}
	}
	if err != nil {
		return was, candidate, err
	}

	encoded := state.Encode()
	digest := manifestDigest{uint64(len(encoded)), sha256.Sum256(encoded)}
	now := newPublished(state, objstore.ManifestName(state.TreeSize, digest.sha256))
	now.digest = digest
	return now, candidate, nil
}

// withKeyChanges adds the ledger's key changes to state. If the changes cannot be read, as when
// their segments are corrupt, the state is published without them. It does not require mu.
func (j *publisher) withKeyChanges(state *manifest.State) (*manifest.State, error) {
	out, err := WithKeyChanges(j.host.Ledger(), state)
	j.jobs.Record(keyChangesJob, j.host.Now(), err)
	if err != nil {
		j.host.Logger.Warn("failed to read key changes; publishing archive without them", "error", err)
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
func (j *publisher) readPublished(ctx context.Context, latest archive.Latest) (published, error) {
	if latest.Version == 0 {
		return published{}, nil
	}
	p, err := archive.ReadVersion(ctx, j.opts.Store, latest)
	if vfs.IsCorrupt(err) {
		return published{manifest: latest.Manifest}, nil
	}
	if err != nil {
		return published{}, err
	}
	out := newPublished(p.State, p.Name)
	out.digest = digestIn(latest)
	for _, part := range p.Window.Parts {
		out.windowParts = append(out.windowParts, part.Name())
	}
	return out, nil
}

// selectState returns the state to publish and the next candidate. The state to publish is the
// newest complete one, or nil if no complete state differs from the published state. A state is
// complete once all of its segments have objects. A candidate is kept until it is complete, because
// under load the newest state is never complete. selectState does not require mu.
func (j *publisher) selectState(was published, candidate *manifest.State) (state, next *manifest.State, err error) {
	newest := j.host.Ledger().Candidate()
	for _, c := range []*manifest.State{newest, candidate} {
		if c == nil {
			continue
		}
		state, compacted, err := j.host.Ledger().Archive(c)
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
