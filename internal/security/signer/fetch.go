package signer

import (
	"crypto/hpke"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// A member that lacks an active key requests it from all other members, and each holder decides
// whether to respond. A holder with TLS between members responds only through Host.SendSecret. A
// holder without TLS sends only generated keys, sealed to a key in the request.
//
// Every member sends requests, including members that will not get the key, because the requests
// also show a holder which members lack the key (see isSoleHolder).

const (
	// maxRequestInterval is the longest time between a member's requests for a key.
	maxRequestInterval = 2 * time.Second
	// requestLifetime is how long a request counts as evidence that its sender lacks the key.
	requestLifetime = 3 * maxRequestInterval
)

// fetchState tracks the key requests that this node sends and receives.
type fetchState struct {
	recipient hpke.PrivateKey // generated for the first request; never stored
	// changes and membersIndex identify the keys and the membership of the last request.
	changes, membersIndex uint64
	interval              time.Duration
	next                  time.Time // when to repeat the request

	received map[requestedKey]time.Time // recent requests for keys of unrecorded source
}

type requestedKey struct {
	by       uint64
	verifier string
}

// requestKeys asks the other members for the active keys that this node lacks.
func (d *Daemon) requestKeys(state *sign.State, st *raft.Status, now time.Time) (asked bool) {
	if d.opts.Sources == nil || state == nil || state.Inherited(d.host.ClusterID) || st.Removed {
		return false
	}
	missing := slices.DeleteFunc(d.activeVerifiers(state), func(v string) bool { return d.privateKey(v) != nil })
	if len(missing) == 0 {
		return false
	}
	f := &d.fetching
	if f.changes != state.Changes || f.membersIndex != st.MembersIndex { // a rotation or a promotion
		f.changes, f.membersIndex, f.interval, f.next = state.Changes, st.MembersIndex, 0, now
	}
	if !now.Before(f.next) {
		f.interval = min(max(2*f.interval, d.host.Heartbeat/2), maxRequestInterval)
		f.next = now.Add(f.interval)
		missing = slices.DeleteFunc(missing, func(v string) bool { return !d.canStore(v) })
		asked = d.sendKeyRequests(missing, st)
	}
	if wait := f.next.Sub(now); d.pause == 0 || wait < d.pause {
		d.pause = wait
	}
	return asked
}

func (d *Daemon) sendKeyRequests(verifiers []string, st *raft.Status) (asked bool) {
	f := &d.fetching
	if f.recipient == nil {
		key, err := newRecipientKey()
		if err != nil {
			d.host.Logger.Warn("cannot request the signing key; will retry", "error", err)
			return false
		}
		f.recipient = key
	}
	for _, m := range st.Members.Members {
		if m.ID == d.host.NodeID {
			continue
		}
		for _, v := range verifiers {
			request := keyMessage{kind: KindKeyRequest, recipient: f.recipient.PublicKey().Bytes(), verifier: v}
			asked = d.host.Send(m.ID, request.encode()) || asked
		}
	}
	return asked
}

// handleKeyRequest sends a key to the member that requested it, if that member may have it.
func (d *Daemon) handleKeyRequest(from uint64, request *keyMessage, now time.Time) {
	state, members := d.host.Ledger().Signing(), d.host.Status().Members
	member, isMember := members.Get(from)
	k := d.privateKey(request.verifier)
	if k == nil || !isMember || state.Inherited(d.host.ClusterID) || !slices.Contains(d.activeVerifiers(state), request.verifier) {
		return
	}
	if !d.opts.Plaintext {
		d.sendSecret(from, k)
		return
	}
	if d.opts.Sources.of(request.verifier) == sourceUnrecorded && d.isSoleHolder(requestedKey{from, request.verifier}, members, now) {
		if err := d.opts.Sources.record(request.verifier, sourceGenerated); err != nil {
			d.host.Logger.Warn("cannot record that the signing key was generated; not sharing it yet", "key", k, "error", err)
		}
	}
	mayReceive := slices.Contains(d.opts.Holders, from) || (len(d.opts.Holders) == 0 && !member.Role.IsNonVoting())
	if !mayReceive || d.opts.Sources.of(request.verifier) != sourceGenerated {
		return
	}
	sealed, err := sealKey(k, request.recipient, sealingContext(d.host.ClusterID, d.host.NodeID, from))
	if err != nil {
		d.host.Logger.Warn("cannot encrypt the signing key for a peer", "to", from, "error", err)
		return
	}
	if d.host.Send(from, (&keyMessage{kind: KindSealedKey, sealed: sealed}).encode()) {
		d.host.Logger.Info("sent encrypted signing key to peer", "to", from, "key", k)
	}
}

// isSoleHolder records a request and reports whether every other member has recently requested the
// same key.
//
// Older versions stored generated keys and keys received over TLS without distinguishing them, and
// a received key may have come from an operator. A received key has a second holder, its sender. A
// stored key that no other member holds is therefore taken to be generated.
func (d *Daemon) isSoleHolder(request requestedKey, members raft.Membership, now time.Time) bool {
	received := d.fetching.received
	maps.DeleteFunc(received, func(_ requestedKey, at time.Time) bool { return now.Sub(at) > requestLifetime })
	received[request] = now
	return !slices.ContainsFunc(members.Members, func(m raft.Member) bool {
		_, lacks := received[requestedKey{m.ID, request.verifier}]
		return m.ID != d.host.NodeID && !lacks
	})
}

// handleSealedKey decrypts and stores a key that this node has requested.
func (d *Daemon) handleSealedKey(from uint64, sealed []byte) {
	if d.fetching.recipient == nil {
		return
	}
	k, err := openKey(sealed, d.fetching.recipient, sealingContext(d.host.ClusterID, from, d.host.NodeID))
	if err != nil { // an earlier process may have requested it
		d.host.Logger.Warn("cannot decrypt signing key from peer; requesting it again", "from", from)
		return
	}
	d.handleKey(from, k, sourceGenerated)
}
