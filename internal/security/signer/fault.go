package signer

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// reason is the metric label for the cause of a signing failure.
type reason string

const (
	reasonNoKey    reason = "no_key"    // the ledger has no key yet
	reasonNoSigner reason = "no_signer" // no reachable member holds the key
	reasonNoQuorum reason = "no_quorum" // too few members reported their roots
	reasonWitness  reason = "witness"   // witnesses have not cosigned
	reasonLate     reason = "late"      // timed out; the leader may know the cause
)

var reasons = [...]reason{reasonNoKey, reasonNoSigner, reasonNoQuorum, reasonWitness, reasonLate}

// A fault explains why signing is stalled. It is cleared when a newer checkpoint becomes servable
// or the epoch changes.
type fault struct {
	reason reason
	detail string
	since  time.Time // start of the first fault in an unbroken sequence
	epoch  epoch
}

// An epoch identifies the conditions that signing depends on. After a change of leader
// or key, callers wait for signatures again.
type epoch struct {
	term, leader, changes uint64
}

func (d *Daemon) currentEpoch() epoch {
	st := d.host.Status()
	e := epoch{term: st.Term, leader: st.Leader}
	if state := d.host.Ledger().Signing(); state != nil {
		e.changes = state.Changes
	}
	return e
}

// currentFault returns the fault of the current epoch, or nil.
func (d *Daemon) currentFault() *fault {
	if t := d.fault.Load(); t != nil && t.epoch == d.currentEpoch() {
		return t
	}
	return nil
}

func (t *fault) err() error { return fmt.Errorf("%w: %s", sign.ErrNoSigner, t.detail) }

// recordFault records why signing is stalled. Once faults have lasted for the signing timeout,
// callers fail immediately instead of waiting.
func (d *Daemon) recordFault(why reason, detail string, since time.Time) {
	if was := d.currentFault(); was != nil {
		if was.reason == why && was.detail == detail && !since.Before(was.since) {
			return
		}
		if was.since.Before(since) {
			since = was.since
		}
	}
	d.fault.Store(&fault{why, detail, since, d.currentEpoch()})
}

// progress is the signing progress that this node has observed.
type progress struct {
	newest     uint64    // size of the newest signed checkpoint
	shown      string    // note of the newest servable checkpoint
	changes    uint64    // number of key changes
	since      time.Time // since when no servable checkpoint has covered all entries, or zero
	observedAt time.Time
	epoch      epoch
	warned     bool // the current fault was logged
	foreign    bool // the warning about a foreign key was logged
}

// stallThreshold is how long signing may stall before a warning is logged.
const stallThreshold = 5 * time.Second

// observeProgress records signing progress since the last call and detects stalls.
func (d *Daemon) observeProgress(state *sign.State, size uint64, now time.Time) {
	w := &d.progress
	paused := now.Sub(w.observedAt) > stallThreshold/2 // the process was paused or idle
	w.observedAt = now
	// A new leader or key gets the full stallThreshold.
	if e := d.currentEpoch(); e != w.epoch {
		w.epoch, w.since = e, time.Time{}
	}
	// Warn once per stall. After a pause, the age of a fault does not show that signing still
	// fails.
	if t := d.currentFault(); t != nil && !w.warned && !paused && now.Sub(t.since) > stallThreshold {
		w.warned = true
		d.host.Logger.Warn("checkpoint signing is stalled; retrying, other operations are unaffected", "reason", t.detail)
	}
	if state == nil {
		return
	}

	// Inherited keys are not announced, because they sign no checkpoint until establishKey has kept
	// or replaced them.
	if state.Changes != w.changes && !state.Inherited(d.host.ClusterID) {
		w.changes = state.Changes
		d.host.Logger.Info("signing keys are active; clients verify checkpoints with these keys", "origin", state.Origin,
			"keys", d.activeVerifiers(state))
	}
	if state.Newest.Size != w.newest {
		w.newest = state.Newest.Size
		d.signedAt.Store(&now)
	}

	// Progress is a new checkpoint that clients can get. If cosignatures are required, a checkpoint
	// that is only signed does not count.
	shown := state.Shown
	if newer := d.servableCheckpoint(state, shown.Size+1); newer.Note != "" {
		shown = newer
	}
	if shown.Note != w.shown {
		w.shown, w.since = shown.Note, time.Time{}
		d.fault.Store(nil)
		if w.warned {
			w.warned = false
			d.host.Logger.Info("checkpoint signing resumed", "entries", shown.Size)
		}
	}

	// Time the wait of the entries that no such checkpoint covers. If this process was paused or
	// idle, the wait starts again, because that time does not show a stall of signing.
	switch {
	case size <= shown.Size:
		w.since = time.Time{}
	case w.since.IsZero() || paused:
		w.since = now
	case d.fault.Load() != nil && d.isReadyLeader(d.host.Status()): // the leader keeps its more specific fault
	case now.Sub(w.since) > stallThreshold:
		d.recordFault(reasonLate, "the newest entries are waiting for a signature; check the leader for the cause", w.since)
	}
	d.warnIfForeignKey(state)
}

// warnIfForeignKey logs once if the configured key is not a key of the ledger.
func (d *Daemon) warnIfForeignKey(state *sign.State) {
	if d.progress.foreign || len(d.opts.Keys) == 0 || state.Inherited(d.host.ClusterID) || d.host.AppliedTerm() != d.host.Status().Term {
		return
	}
	// every member then holds the former origin's key
	failedOver := state != nil && len(state.Successions) > 0
	if own, _ := d.localSigners(state); len(own) == 0 && !failedOver {
		d.progress.foreign = true
		d.host.Logger.Warn("ignoring configured signing key: not a key of this ledger; other members sign",
			"given", d.opts.Keys[0], "ledger", d.activeVerifiers(state))
	}
}
