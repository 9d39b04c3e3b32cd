package signer

import (
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sign"
)

const (
	// cosignInterval is the minimum time between checkpoints sent to witnesses. lateWitnessInterval
	// is the time before a checkpoint that was published without some cosignatures is sent again.
	cosignInterval      = time.Second
	lateWitnessInterval = 10 * time.Second
)

// cosignState tracks the request for cosignatures. At most one is in flight.
type cosignState struct {
	result chan cosignResult // capacity 1; nil if no request is in flight
	began  time.Time         // when the last request started
}

// cosignResult is the outcome of Options.Cosign.
type cosignResult struct {
	note   string
	enough bool
	err    error
}

// advanceCosigning collects cosignatures for the newest checkpoint and then publishes it. If no
// witnesses are configured, it only publishes the checkpoint. That is needed if the previous leader
// had witnesses configured.
func (d *Daemon) advanceCosigning(state *sign.State, now time.Time) (worked bool) {
	c := &d.cosigning
	if c.result != nil {
		select {
		case r := <-c.result:
			c.result = nil
			d.publishCosigned(r, state, now)
			return true
		default:
			return false
		}
	}
	signed, pause := state.Newest, cosignInterval
	if signed.Size <= state.Shown.Size {
		if d.opts.Cosign == nil || state.Shown.Size == 0 {
			return false
		}
		signed, pause = state.Shown, lateWitnessInterval
	}
	if wait := pause - now.Sub(c.began); wait > 0 && !c.began.IsZero() {
		if d.pause == 0 || wait < d.pause {
			d.pause = wait
		}
		return false
	}
	result := make(chan cosignResult, 1)
	c.result, c.began = result, now
	work := func() {
		r := cosignResult{note: signed.Note, enough: true}
		if d.opts.Cosign != nil {
			r.note, r.enough, r.err = d.opts.Cosign(d.ctx, signed)
		}
		result <- r
		d.Wake()
	}
	if d.host.Manual {
		work()
	} else {
		d.host.Go(work)
	}
	return true
}

// publishCosigned proposes to publish a checkpoint if enough witnesses have cosigned it.
func (d *Daemon) publishCosigned(r cosignResult, state *sign.State, now time.Time) {
	if !r.enough {
		detail := "too few witnesses have signed"
		if r.err != nil {
			detail += ": " + r.err.Error()
		}
		d.recordFault(reasonWitness, detail, now)
		return
	}
	if r.note == state.Shown.Note {
		return
	}
	data, err := command.EncodeSigned(command.Signed{Shown: true, Note: r.note})
	if err != nil {
		d.recordFault(reasonWitness, err.Error(), now)
		return
	}
	if err := d.host.Propose(data); err != nil {
		d.recordFault(reasonLate, err.Error(), now)
	}
}
