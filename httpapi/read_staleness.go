package httpapi

import (
	"encoding/base64"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

const (
	// how long a replica that is too stale for a read waits for the leader
	leaderWaitTimeout = 700 * time.Millisecond
	partitionedAge    = 3 * time.Second // at this age and above, it rejects the read without waiting
)

// enforceStaleness ensures that the node's state is no older than bound, and returns an error if it
// cannot.
func (rs *readState) enforceStaleness(bound time.Duration) error {
	if !rs.age.Measured { // without signed times, fall back to a linearizable read
		return rs.backend.Replica.Barrier(rs.req.deadlineContext())
	}
	if rs.age.Within(bound) {
		return nil
	}
	if !rs.backend.isArchive() && rs.age.AtMost < partitionedAge {
		wait, cancel := rs.req.shortWaitContext()
		defer cancel()
		if rs.backend.Replica.Barrier(wait) == nil {
			rs.age = clock.Staleness{Measured: true, Known: true}
			return nil
		}
	}
	return tooStale("state", rs.age, bound)
}

func tooStale(what string, age clock.Staleness, bound time.Duration) error {
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf(
		"this node's %s is %v, and max_staleness is %v; use another node, or raise max_staleness", what, age, bound)}
}

func (rs *readState) addStalenessHeader() {
	if rs.age.Known {
		rs.head.buf = strconv.AppendFloat(rs.head.buf, rs.age.Seconds(), 'f', 3, 64)
		rs.head.endValue("X-Scribe-Staleness")
	}
}

// withSignedTime returns a checkpoint whose signed time satisfies max_staleness. If the given
// checkpoint's time does not, a new checkpoint is signed for this request. withSignedTime adds the
// signed time to the response headers.
func (rs *readState) withSignedTime(q *query, under sign.Signed) (sign.Signed, error) {
	want, err := q.parseConsistency()
	if err != nil {
		return under, err
	}
	t := rs.backend.Replica.SignedTime(under.Size)
	if want.bounded && rs.age.Measured && !t.Age.Within(want.maxStaleness) {
		newest := rs.backend.Replica.SignedTime(math.MaxUint64)
		if !newest.Age.Within(want.maxStaleness) {
			return under, tooStale("signed time", newest.Age, want.maxStaleness)
		}
		wait, cancel := rs.req.shortWaitContext()
		defer cancel()
		if under, err = rs.backend.Replica.Covering(wait, newest.Size); err != nil {
			return under, tooStale("signed checkpoint", t.Age, want.maxStaleness)
		}
		t = newest
	}
	if t.Note != "" {
		rs.head.add("X-Scribe-Signed-Time", base64.StdEncoding.EncodeToString([]byte(t.Note)))
	}
	return under, nil
}

// addProofHeaders adds the version's portable proof and a signed time to the response, if q
// requests them.
func (h kvHandler) addProofHeaders(c *call, q *query, key []byte, seq uint64) error {
	if wanted, err := q.getBool("proof"); err != nil || !wanted {
		return err
	}
	under, err := c.read.awaitCheckpoint(seq) // a portable proof is always signed
	if err != nil {
		return err
	}
	under, err = c.read.withSignedTime(q, under)
	if err != nil {
		return err
	}
	text, err := portableProof(h.backend.Proofs, key, seq, func(uint64) (sign.Signed, error) { return under, nil })
	if err != nil {
		return err
	}
	c.resp.head.add("X-Scribe-Proof", base64.StdEncoding.EncodeToString([]byte(text)))
	return nil
}

// acceptsAnyExtent reports whether the query has as_of=0. Such a client reads the entries after the
// proof's segments itself, so nothing needs to be sealed.
func (rs *readState) acceptsAnyExtent(q *query) bool {
	size, given, _ := q.getUint("as_of")
	return given && size == 0 && rs.age.Measured
}
