package httpapi

import (
	"bytes"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
)

// readState enforces the consistency level of a read and records how fresh the data is.
type readState struct {
	req     *requestInfo
	auth    *authorization
	head    *headers
	backend readBackend

	age        clock.Staleness // age of the state that a stale read sees
	localOnly  bool            // the read is served without contacting any other member
	stale      bool            // the read is stale, and appliedSeq is set
	appliedSeq uint64          // last seq that was applied before the stale read
}

// readBackend is the part of Backend that readState uses.
type readBackend interface {
	EntryReader
	Synchronizer
	StatusReporter
	Signing() *sign.State
}

// barrier makes the reads that follow as fresh as the query asks.
func (rs *readState) awaitConsistency(q *query) error {
	want, err := q.consistency()
	if err != nil {
		return err
	}
	if !want.stale {
		return rs.backend.Barrier(rs.req.deadlineContext())
	}
	rs.age, rs.localOnly = rs.staleness(), !want.bounded
	if want.bounded {
		if err := rs.enforceStaleness(want.maxStaleness); err != nil {
			return err
		}
	}
	rs.addStalenessHeader()
	return rs.addAppliedHeader()
}

// applied tells how far the state is that a stale read is about to see. It is called before the read, so what is read is
// at least that far.
func (rs *readState) addAppliedHeader() error {
	next := rs.backend.NextSeq()
	if next == 0 {
		return rs.checkAvailable()
	}
	rs.appliedSeq, rs.stale = next-1, true
	rs.head.addUint("X-Scribe-Applied", rs.appliedSeq)
	return nil
}

// present tells an empty ledger from none at all, of which any read is an error.
func (rs *readState) checkAvailable() error {
	_, err := rs.backend.Exists([]byte{0})
	return err
}

// Archive is a Backend that knows only what its ledger has published.
type Archive interface{ Archived() }

// mayLag says whether a read may miss writes that were acknowledged before it began.
func (rs *readState) canLag() bool {
	_, archive := rs.backend.(Archive)
	return rs.localOnly || archive || rs.age.AtMost > 0
}

// undecided says that what a read finds between two keys may lack what this node answered with before it was started again.
func (rs *readState) checkDecided(start, end []byte) error {
	if !rs.localOnly {
		return nil
	}
	if !rs.auth.hasPrefixes() {
		return rs.backend.Undecided(start, end)
	}
	for _, own := range rs.auth.principal.Spans(access.Span{Start: start, End: end}) {
		if err := rs.backend.Undecided(own.Start, own.End); err != nil {
			return err
		}
	}
	return nil
}

// missing is the answer of a read that has failed with err: that a key or a version is not there is said only as far as it is known.
func (rs *readState) explainNotFound(key []byte, sel ledger.Selector, err error) error {
	p := classify(err, false)
	if p.status != http.StatusNotFound {
		return err
	}
	settled := (sel.Kind == ledger.BySeq || sel.Kind == ledger.AsOfSeq) && sel.Seq < rs.backend.NextSeq()
	if !settled {
		if unknown := rs.checkDecided(key, append(bytes.Clone(key), 0)); unknown != nil {
			return unknown
		}
	}
	switch {
	case p.hasSeq: // that the key was deleted then stays true
	case !settled && rs.canLag():
		p.detail = "the entries that are known here hold no such version; the ledger may be further"
	case !settled && sel.Kind == ledger.BySeq:
		p.detail = "the ledger has no entry with that seq yet"
	case sel.Kind == ledger.AsOfSeq:
		p.detail = "the key has no version at or before that seq"
	case sel.Kind == ledger.AsOfTime:
		p.detail = "the key has no version at or before that time"
	}
	return p
}
