package signer

import (
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sign"
)

const (
	// cosignPause is the least time between two checkpoints that witnesses are sent, and latePause that until they are sent one again
	// that is published without some of them.
	cosignPause = time.Second
	latePause   = 10 * time.Second
)

// cosigning is the way of the newest signed checkpoint to witnesses and back. One is under way at a time.
type cosigning struct {
	result chan cosigned // capacity 1; nil while none is under way
	began  time.Time     // when the last one was sent
}

// cosigned is what came of it.
type cosigned struct {
	note   string
	enough bool
	err    error
}

// cosign has witnesses sign the newest checkpoint, and then has it shown. Without witnesses that is all there is to do: the member
// that led before may have had some.
func (d *Daemon) cosign(state *sign.State, now time.Time) (worked bool) {
	c := &d.cosigning
	if c.result != nil {
		select {
		case r := <-c.result:
			c.result = nil
			d.showCosigned(r, state, now)
			return true
		default:
			return false
		}
	}
	signed, pause := state.Newest, cosignPause
	if signed.Size <= state.Shown.Size {
		if d.opts.Cosign == nil || state.Shown.Note == "" {
			return false
		}
		signed, pause = state.Shown, latePause
	}
	if wait := pause - now.Sub(c.began); wait > 0 && !c.began.IsZero() {
		if d.pause == 0 || wait < d.pause {
			d.pause = wait
		}
		return false
	}
	result := make(chan cosigned, 1)
	c.result, c.began = result, now
	work := func() {
		r := cosigned{note: signed.Note, enough: true}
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

// showCosigned wants a checkpoint shown that enough witnesses have signed.
func (d *Daemon) showCosigned(r cosigned, state *sign.State, now time.Time) {
	if !r.enough {
		detail := "too few witnesses have signed"
		if r.err != nil {
			detail += ": " + r.err.Error()
		}
		d.fail(reasonWitness, detail, now)
		return
	}
	if r.note == state.Shown.Note {
		return
	}
	data, err := command.EncodeSigned(command.Signed{Shown: true, Note: r.note})
	if err != nil {
		d.fail(reasonWitness, err.Error(), now)
		return
	}
	if err := d.host.Propose(data); err != nil {
		d.fail(reasonLate, err.Error(), now)
	}
}
