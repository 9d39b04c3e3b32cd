package httpapi

import (
	"bytes"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
)

// readState enforces the consistency level of a read and records how fresh the data is.
type readState struct {
	req     *requestInfo
	auth    *authorization
	head    *headers
	backend *Backend

	age       clock.Staleness // age of the state that a stale read sees
	isCurrent bool            // the read has passed a barrier
	localOnly bool            // the read is served without contacting any other member

	hasAppliedSeq bool   // the read is stale, or that of an archive reader
	appliedSeq    uint64 // last seq that was applied before that read
}

// awaitConsistency waits until subsequent reads meet the consistency level that q requests, and
// include the position that the request requires. A linearizable read also waits for the writes up
// to each past time that q names.
func (rs *readState) awaitConsistency(q *query) error {
	return rs.awaitConsistencyAt(q, q.readTimes())
}

// awaitConsistencyAt is awaitConsistency for a read whose times are not in q.
func (rs *readState) awaitConsistencyAt(q *query, times []int64) error {
	if q.isProbe {
		return nil
	}
	if err := rs.awaitRequiredPosition(); err != nil {
		return err
	}
	want, err := q.parseConsistency()
	if err != nil {
		return err
	}
	if !want.stale {
		err := rs.passBarrier(times)
		rs.isCurrent = err == nil
		if err != nil || !rs.backend.isArchive() {
			return err
		}
		// A client may have a later proof from another server, and must not take this response for a lie.
		return rs.addAppliedHeader()
	}
	if err := rs.backend.Replica.CheckStaleReads(); err != nil {
		return err
	}
	rs.age, rs.localOnly = rs.backend.Replica.Staleness(), !want.bounded
	if want.bounded {
		if err := rs.enforceStaleness(want.maxStaleness); err != nil {
			return err
		}
	}
	rs.addStalenessHeader()
	return rs.addAppliedHeader()
}

// passBarrier waits until a read is linearizable, and until its result as of each past one of the
// times can no longer change.
func (rs *readState) passBarrier(times []int64) error {
	ctx := rs.req.deadlineContext()
	if len(times) == 0 {
		return rs.backend.Replica.Barrier(ctx)
	}
	for _, micros := range times {
		if err := rs.backend.Replica.BarrierAt(ctx, micros); err != nil {
			return err
		}
	}
	return nil
}

// addAppliedHeader reports the last applied seq for a read that can lag. It is called before the read, so
// the data is at least that recent.
func (rs *readState) addAppliedHeader() error {
	next := rs.backend.Reads.NextSeq()
	if next == 0 {
		return rs.checkAvailable()
	}
	rs.appliedSeq, rs.hasAppliedSeq = next-1, true
	rs.head.addUint("X-Scribe-Applied", rs.appliedSeq)
	return nil
}

// checkAvailable distinguishes an empty ledger from an unavailable one, for which every read fails.
func (rs *readState) checkAvailable() error {
	_, err := rs.backend.Reads.Exists([]byte{0})
	return err
}

// canLag reports whether the read can miss writes that were acknowledged before it began.
func (rs *readState) canLag() bool {
	return rs.localOnly || rs.backend.isArchive() || rs.age.AtMost > 0
}

// checkDecided returns an error if a local read of [start, end) could miss writes that this node
// served before it restarted.
func (rs *readState) checkDecided(start, end []byte) error {
	if !rs.localOnly {
		return nil
	}
	if !rs.auth.hasPrefixes() {
		return rs.backend.Replica.Undecided(start, end)
	}
	for _, own := range rs.auth.principal.Spans(access.Span{Start: start, End: end}) {
		if err := rs.backend.Replica.Undecided(own.Start, own.End); err != nil {
			return err
		}
	}
	return nil
}

// explainNotFound returns the error to send for a read that failed with err. It claims that a key
// or version is missing from the ledger only if this node can know that.
func (rs *readState) explainNotFound(key []byte, sel ledger.Selector, err error) error {
	p := classifyError(err, false)
	if p.status != http.StatusNotFound {
		return err
	}
	settled := (sel.Kind == ledger.BySeq || sel.Kind == ledger.AsOfSeq) && sel.Seq < rs.backend.Reads.NextSeq()
	if !settled {
		if unknown := rs.checkDecided(key, append(bytes.Clone(key), 0)); unknown != nil {
			return unknown
		}
	}
	switch {
	case p.hasSeq: // the deletion at that seq remains a fact
	case !settled && rs.canLag():
		p.detail = "version not found on this server, which may be behind the ledger"
	case !settled && sel.Kind == ledger.BySeq:
		p.detail = "the ledger has no entry with that seq yet"
	case sel.Kind == ledger.AsOfSeq:
		p.detail = "the key has no version at or before that seq"
	case sel.Kind == ledger.AsOfTime:
		p.detail = "the key has no version at or before that time"
	}
	return p
}
