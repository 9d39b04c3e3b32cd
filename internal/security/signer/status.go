package signer

import (
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Status returns this node's view of signing. It is safe for concurrent use.
func (d *Daemon) Status() nodeapi.SigningStatus {
	now := d.host.Now()
	l := d.host.Ledger()
	state := l.Signing()
	out := nodeapi.SigningStatus{Entries: l.NextSeq()}
	if t := d.currentFault(); t != nil && now.Sub(t.since) >= d.opts.Timeout {
		out.Problem = t.detail
	}
	if state == nil {
		return out
	}
	own, _ := d.localSigners(state)
	out.HasKey = len(own) > 0
	out.Origin = state.Origin
	if !state.Inherited(d.host.ClusterID) {
		out.Keys = d.activeVerifiers(state)
	}
	out.Signed, out.Shown = state.Newest.Size, state.Shown.Size
	if at := d.signedAt.Load(); at != nil {
		out.SignedAt = *at
	}
	return out
}

// HasNewestKey reports whether this node holds the ledger's newest signing key. That key alone is
// enough to sign, and it is the only key without an expiry. It is safe for concurrent use.
func (d *Daemon) HasNewestKey() bool {
	state := d.host.Ledger().Signing()
	return state != nil && d.privateKey(state.Keys[0].Verifier) != nil
}

// LastSigned returns the size of the newest signed checkpoint and when this node learned of it, or
// zero values if there is none.
func (d *Daemon) LastSigned() (size uint64, at time.Time) {
	if state, at := d.host.Ledger().Signing(), d.signedAt.Load(); state != nil && at != nil {
		return state.Newest.Size, *at
	}
	return 0, time.Time{}
}
