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

// Replica is a Backend that may know how old its state is.
type Replica interface {
	Staleness() clock.Staleness
	// SignedTime returns the newest signed time that a checkpoint of size entries covers.
	SignedTime(size uint64) clock.SignedTime
}

const (
	leaderPatience = 700 * time.Millisecond // how long a replica that is too old for a read waits for the leader
	cutOffAge      = 3 * time.Second        // from this age on it refuses at once
)

func (rs *readState) staleness() clock.Staleness {
	if r, ok := rs.backend.(Replica); ok {
		return r.Staleness()
	}
	return clock.Staleness{}
}

// keep sees to it that the state is no older than bound.
func (rs *readState) enforceStaleness(bound time.Duration) error {
	if !rs.age.Measured { // without signed times a node can only ask, and then its state is not old at all
		return rs.backend.Barrier(rs.req.deadlineContext())
	}
	if rs.age.Within(bound) {
		return nil
	}
	if _, archive := rs.backend.(Archive); !archive && rs.age.AtMost < cutOffAge {
		wait, cancel := rs.req.shortWaitContext()
		defer cancel()
		if rs.backend.Barrier(wait) == nil {
			rs.age = clock.Staleness{Measured: true, Known: true}
			return nil
		}
	}
	return tooOld("state", rs.age, bound)
}

func tooOld(what string, age clock.Staleness, bound time.Duration) error {
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf(
		"this node's %s is %v, and max_staleness is %v; ask another node, or allow more", what, age, bound)}
}

func (rs *readState) addStalenessHeader() {
	if rs.age.Known {
		rs.head.buf = strconv.AppendFloat(rs.head.buf, rs.age.Seconds(), 'f', 3, 64)
		rs.head.end("X-Scribe-Staleness")
	}
}

// dated returns a checkpoint with a signed time that keeps max_staleness: the given one, or one that is signed for this request. The time
// goes into the answer's headers.
func (rs *readState) withSignedTime(q *query, under sign.Signed) (sign.Signed, error) {
	want, err := q.consistency()
	r, ok := rs.backend.(Replica)
	if err != nil || !ok {
		return under, err
	}
	t := r.SignedTime(under.Size)
	if want.bounded && rs.age.Measured && !t.Age.Within(want.maxStaleness) {
		newest := r.SignedTime(math.MaxUint64)
		if !newest.Age.Within(want.maxStaleness) {
			return under, tooOld("signed time", newest.Age, want.maxStaleness)
		}
		wait, cancel := rs.req.shortWaitContext()
		defer cancel()
		if under, err = rs.backend.Covering(wait, newest.Size); err != nil {
			return under, tooOld("signed checkpoint", t.Age, want.maxStaleness)
		}
		t = newest
	}
	if t.Note != "" {
		rs.head.add("X-Scribe-Signed-Time", base64.StdEncoding.EncodeToString([]byte(t.Note)))
	}
	return under, nil
}

// proofHeaders gives the answer with a version its portable proof and a signed time, if the query asks for them.
func (h kvHandler) addProofHeaders(c *call, q *query, key []byte, seq uint64) error {
	if wanted, err := q.flag("proof"); err != nil || !wanted {
		return err
	}
	under, err := c.read.checkpointFor(seq)
	if err == nil {
		under, err = c.read.withSignedTime(q, under)
	}
	if err != nil {
		return err
	}
	text, err := h.portableProof(key, seq, func(uint64) (sign.Signed, error) { return under, nil })
	if err == nil {
		c.resp.head.add("X-Scribe-Proof", base64.StdEncoding.EncodeToString([]byte(text)))
	}
	return err
}

// takesAnyExtent says that the client reads the entries behind a proof's segments itself, so that nothing need be sealed: as_of=0.
func (rs *readState) acceptsAnyExtent(q *query) bool {
	size, given, _ := q.number("as_of")
	return given && size == 0 && rs.age.Measured
}
