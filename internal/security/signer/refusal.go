package signer

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// reason is why nothing is signed, for the metrics.
type reason string

const (
	reasonNoKey    reason = "no_key"    // the ledger has none yet
	reasonNoSigner reason = "no_signer" // no member within reach has it
	reasonNoQuorum reason = "no_quorum" // too few members have told their roots
	reasonWitness  reason = "witness"   // witnesses have not signed
	reasonLate     reason = "late"      // nobody here knows; the leader may
)

var reasons = [...]reason{reasonNoKey, reasonNoSigner, reasonNoQuorum, reasonWitness, reasonLate}

// trouble says why nothing is signed now. It ends when a newer checkpoint is shown, and with its epoch.
type trouble struct {
	reason reason
	detail string
	since  time.Time // of the first trouble, if another one took its place
	epoch  epoch
}

// epoch is what signing depends on. With a new leader, level or key a signature is worth waiting for again.
type epoch struct {
	term, leader, changes uint64
	level                 uint16
}

func (d *Daemon) epoch() epoch {
	st := d.host.Status()
	e := epoch{term: st.Term, leader: st.Leader, level: st.Members.Level}
	if state := d.host.Ledger().Signing(); state != nil {
		e.changes = state.Changes
	}
	return e
}

// troubled returns why nothing is signed now; nil while all is well.
func (d *Daemon) troubled() *trouble {
	if t := d.trouble.Load(); t != nil && t.epoch == d.epoch() {
		return t
	}
	return nil
}

func (t *trouble) err() error { return fmt.Errorf("%w: %s", sign.ErrNoSigner, t.detail) }

// fail notes why nothing is signed. Callers wait for no longer than Options.Patience after the first trouble, and not at all from then on.
func (d *Daemon) fail(why reason, detail string, since time.Time) {
	if was := d.troubled(); was != nil {
		if was.reason == why && was.detail == detail && !since.Before(was.since) {
			return
		}
		if was.since.Before(since) {
			since = was.since
		}
	}
	d.trouble.Store(&trouble{why, detail, since, d.epoch()})
}

// watch is what this node has seen of the signatures.
type watch struct {
	newest  uint64    // size of the newest signed checkpoint
	shown   string    // the newest one that is shown
	changes uint64    // of the keys
	since   time.Time // since when there are entries that none that is shown covers; zero while there are none
	looked  time.Time
	epoch   epoch
	warned  bool // of the trouble
	foreign bool // it was said that this node's own keys are none of the ledger's
}

// overdue is how long something may be wrong before the log says so.
const overdue = 5 * time.Second

// look takes note of what was signed since it last looked, and of what was not.
func (d *Daemon) look(state *sign.State, size uint64, now time.Time) {
	w := &d.watch
	stood := now.Sub(w.looked) > overdue/2 // the process did, or there was nothing to do
	w.looked = now
	if e := d.epoch(); e != w.epoch {
		w.epoch, w.since = e, time.Time{}
	}
	if t := d.troubled(); t != nil && !w.warned && !stood && now.Sub(t.since) > overdue {
		w.warned = true
		d.host.Logger.Warn("checkpoints are not signed now; it is tried again, and all else goes on", "reason", t.detail)
	}
	if state == nil {
		return
	}
	if state.Changes != w.changes {
		w.changes = state.Changes
		d.host.Logger.Info("the ledger's checkpoints are signed; clients verify them with these keys", "origin", state.Origin,
			"keys", d.verifiers(state))
	}
	if state.Newest.Size != w.newest {
		w.newest = state.Newest.Size
		d.signedAt.Store(&now)
	}
	shown := state.Shown
	if newer := d.visible(state, shown.Size+1); newer.Note != "" {
		shown = newer
	}
	if shown.Note != w.shown {
		w.shown, w.since = shown.Note, time.Time{}
		d.trouble.Store(nil)
		if w.warned {
			w.warned = false
			d.host.Logger.Info("checkpoints are signed again", "entries", shown.Size)
		}
	}
	switch {
	case size <= shown.Size:
		w.since = time.Time{}
	case w.since.IsZero() || stood:
		w.since = now
	case d.trouble.Load() != nil && d.leads(d.host.Status()): // the leader keeps the reason that it knows
	case now.Sub(w.since) > overdue:
		d.fail(reasonLate, "the newest entries wait for a signature; the leader may know why", w.since)
	}
	d.lookAtKeys(state)
}

// lookAtKeys says so when this node was given a key that is none of the ledger's.
func (d *Daemon) lookAtKeys(state *sign.State) {
	if d.watch.foreign || len(d.opts.Keys) == 0 || state.Inherited(d.host.ClusterID) || d.host.AppliedTerm() != d.host.Status().Term {
		return
	}
	failedOver := state != nil && len(state.Successions) > 0 // then every member has the key of the former origin
	if own, _ := d.signers(state); len(own) == 0 && !failedOver {
		d.watch.foreign = true
		d.host.Logger.Warn("the key that this node was given is none of the ledger's, and is not used; members that have one sign",
			"given", d.opts.Keys[0], "ledger", d.verifiers(state))
	}
}
