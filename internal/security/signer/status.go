package signer

import (
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Status says how this node sees the ledger's signatures. Any goroutine may call it.
func (d *Daemon) Status() nodeapi.SigningStatus {
	now := d.host.Now()
	l := d.host.Ledger()
	state := l.Signing()
	out := nodeapi.SigningStatus{Entries: l.NextSeq()}
	if t := d.troubled(); t != nil && now.Sub(t.since) >= d.opts.Patience {
		out.Problem = t.detail
	}
	if state == nil {
		return out
	}
	own, _ := d.signers(state)
	out.HasKey = len(own) > 0
	out.Origin = state.Origin
	if !state.Inherited(d.host.ClusterID) {
		out.Keys = d.verifiers(state)
	}
	out.Signed, out.Shown = state.Newest.Size, state.Shown.Size
	if at := d.signedAt.Load(); at != nil {
		out.SignedAt = *at
	}
	return out
}

// HasKeys says whether this node has the private part of every key that signs for the ledger; false while there is none. Any
// goroutine may call it.
func (d *Daemon) HasKeys() (all bool) {
	if state := d.host.Ledger().Signing(); state != nil {
		_, all = d.signers(state)
	}
	return all
}

// LastSigned is the size of the newest signed checkpoint, and when this node learned of it; zero when it knows of none.
func (d *Daemon) LastSigned() (size uint64, at time.Time) {
	if state, at := d.host.Ledger().Signing(), d.signedAt.Load(); state != nil && at != nil {
		return state.Newest.Size, *at
	}
	return 0, time.Time{}
}
