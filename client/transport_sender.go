package client

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A sender sends the requests of one call. A verified call can need many, such as for a consistency
// proof or a key change, and the same rules apply to all of them. Every function that sends a request
// on behalf of a call therefore takes its sender, by convention as via. It is an immutable value.
type sender struct {
	d *dispatcher
	// local, if set, makes each request a stale read, so that the call does not need the leader.
	local *localRead
	// minEntries is the number of entries that a server must have applied to serve the requests.
	minEntries uint64
	// position, if set, makes each request fail with CodeHistoryChanged unless the ledger's history
	// contains it.
	position string
	// continued, if set, is what an earlier call has fixed for the list that the requests belong to.
	continued *continuation
	// trail, if set, learns what the responses say about a list.
	trail *trail
	// filter, if set, will drop some entries of a proven list, which therefore need no values.
	filter *recordFilter
	// omissions, if set, learns why a list may omit documents.
	omissions *omissions
	// attached, if set, replaces the request for one consistency proof.
	attached *attachedConsistency
	// isAfterWrite indicates that the checkpoint being accepted came with the receipt of a write.
	isAfterWrite bool
	// only, if set, is the index of the only endpoint to ask. It gets one attempt.
	only *uint32
	// lastsLong, if set, is that of each call without its own.
	lastsLong Code
}

// A localRead is a read that one replica serves without the leader.
type localRead struct {
	want   Consistency
	signed sign.Time // proves the age of the read; see checkpointAcceptor.startBoundedRead
}

// direct returns the sender of a call without further rules.
func (d *dispatcher) direct() sender { return sender{d: d} }

// isLocal reports whether the sender's requests are part of a local read.
func (via sender) isLocal() bool { return via.local != nil }

// locally returns a sender whose requests are part of a local read.
func (via sender) locally(read localRead) sender {
	via.local = &read
	return via
}

// throughLeader returns a sender whose requests are not part of a local read.
func (via sender) throughLeader() sender {
	via.local = nil
	return via
}

// withMinEntries returns a sender whose requests need a server that has applied that many entries.
// Only a replica in a local read, or an archive reader, can lack them.
func (via sender) withMinEntries(entries uint64) sender {
	via.minEntries = entries
	return via
}

// requiring returns a sender whose requests require a position. An empty one requires nothing.
func (via sender) requiring(at string) sender {
	via.position = at
	return via
}

// continuing returns the sender of a list that continues in a state, or in any state if size is 0. The
// list's history must have the anchor.
func (via sender) continuing(size uint64, anchor position.Position) sender {
	via.continued = &continuation{size: size, anchor: anchor}
	return via
}

// filteredBy returns the sender of a proven list that the caller filters by f and a key prefix. The
// list can yield the entries that those reject without their values and their erasures.
func (via sender) filteredBy(f *Filter, prefix string) sender {
	via.filter = &recordFilter{f, prefix}
	return via
}

// confinedTo returns a sender whose requests go to one endpoint.
func (via sender) confinedTo(at uint32) sender {
	via.only = &at
	return via
}

func (via sender) isConfined() bool { return via.only != nil }

// do sends a call like dispatcher.do, under the sender's rules.
func (via sender) do(ctx context.Context, r *call) (*response, error) {
	r.position = via.position
	r.trail = via.trail
	r.lastsLong = cmp.Or(r.lastsLong, via.lastsLong)
	if via.isConfined() {
		return via.d.doAt(ctx, *via.only, r)
	}
	if via.isLocal() {
		return via.doLocally(ctx, r)
	}
	return via.doCurrently(ctx, r)
}

// doCurrently sends a request that is not part of a local read. Only an archive reader can then lag, and
// it says how many entries it has. Its true response may contradict what another server has proven, so it
// must not reach that comparison.
func (via sender) doCurrently(ctx context.Context, r *call) (*response, error) {
	// The caller of a stale request handles a server that lags.
	if strings.Contains(r.target, "consistency=") {
		return via.d.do(ctx, r)
	}
	var needed tlog.Checkpoint
	if r.isCompared {
		needed = via.d.guard.verifiedPin()
		needed.Size = max(needed.Size, via.minEntries)
	}
	a, err := via.d.do(ctx, r)
	var reported string
	if rejection, isResponse := err.(*Error); isResponse && isNotFound(err) {
		reported = rejection.applied
	} else if err == nil {
		reported = a.header.Get(appliedHeader)
	}
	if reported == "" {
		return a, err
	}
	via.d.hasUsedArchive.Store(true)
	if size, isKnown := parseApplied(reported); isKnown && size < needed.Size {
		seen := tlog.Checkpoint{Origin: needed.Origin, Size: size}
		return nil, &RollbackError{Pinned: needed, Seen: seen, Err: errors.New("an archive reader has served a part of the call")}
	}
	return a, err
}

// appliedHeader has the last seq of a server that may lag.
const appliedHeader = "X-Scribe-Applied"

// parseApplied returns the number of entries that an appliedHeader reports.
func parseApplied(text string) (size uint64, isKnown bool) {
	lastSeq, err := strconv.ParseUint(text, 10, 63)
	return lastSeq + 1, err == nil
}

// doLocally sends a request as a stale read. If the server lacks entries that another server has
// returned, it repeats the request as a linearizable read.
func (via sender) doLocally(ctx context.Context, r *call) (*response, error) {
	path, params, hasParams := strings.Cut(r.target, "?")
	if strings.Contains(params, "consistency=") {
		// The request has chosen its own consistency, and its caller handles a server that lags.
		return via.d.do(ctx, r)
	}
	var q query
	via.local.want.addTo(&q)
	stale := *r
	stale.target = path + q.String()
	if hasParams {
		stale.target += "&" + params
	}
	a, err := via.d.do(ctx, &stale)
	lags := isNotFound(err) || IsCode(err, CodeNoRoute, CodeBadRequest)
	if err == nil && !r.unread {
		size, isKnown := parseApplied(a.header.Get(appliedHeader))
		lags = isKnown && size < via.minEntries
	}
	if lags {
		return via.doCurrently(ctx, r)
	}
	return a, err
}
