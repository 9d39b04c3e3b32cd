package node

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// exampleRequests returns encoded examples of the request kinds.
func exampleRequests() [][]byte {
	f := forwardBatch{term: 7, incarnation: 1 << 63, id: 3, commands: []forwardCommand{{remainingMillis: 0, data: []byte("a")}, {remainingMillis: 1500, data: nil}, {remainingMillis: 1, isProven: true, data: bytes.Repeat([]byte("x"), 300)}}}
	intro := introduction{instance: 9, raftAddr: "a:1", httpAddr: "a:2"}
	join := membership.Change{Op: membership.Join, Keyed: true, Incarnation: 6, Number: 2,
		JoinRequest: nodeapi.JoinRequest{NodeID: 4, RaftAddr: "d:1", HTTPAddr: "d:2", Learner: true}}
	transfer := membership.Change{Op: membership.Transfer, Incarnation: 7, Number: 3}
	members, _ := raft.NewMembership(raft.Member{ID: 1, Role: raft.Voter, RaftAddr: "a:1"}, raft.Member{ID: 2, Role: raft.Joining})
	report := rootReport{term: 4, segments: []tlog.Descriptor{{FirstSeq: 0, LastSeq: 9, Entries: 10, Root: merkle.Hash{1}}},
		checks: []ledger.RootCheck{{Size: 65536, Root: merkle.Hash{2}}}}
	speed := diskSpeed{isStalled: true, typical: 70 * time.Microsecond, peak: 3 * time.Second}
	view := leaderStatus{term: 3, last: 9, disk: memberDisk{isLow: true}, members: []raft.PeerStatus{{ID: 2, Match: 8, Active: true}, {ID: 3}},
		memberDisks: []memberDisk{{}, {true, speed}}, keyRevision: 7}
	disk := diskReport{term: 3, low: true, free: 1 << 40, reserve: 5, compactionBytes: 1 << 30, needsUploads: true, speed: speed}
	all := [][]byte{view.encode(), disk.encode(), f.append(nil), encodeForwardResponses(5, exampleResponses()), intro.encode(), join.Encode(), transfer.Encode(),
		report.encode(), (&rootReport{}).encode(),
		closeTimeMessage{isResponse: true, incarnation: 1, id: 2, micros: -3, term: 4, index: 5}.encode(),
		encodePulse(identity.MemberPulse{Instance: 9, Pulse: identity.Pulse{Series: 3, Count: 41}})}
	for _, err := range []error{nil, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "no"}, &nodeapi.Unavailable{Reason: nodeapi.DiskFull, Detail: "full"}, errNotLeader} {
		c := changeResponse{incarnation: 1, number: 2, err: err}
		if err == nil {
			c.members = members
		}
		all = append(all, c.encode())
	}
	return all
}

func exampleResponses() []forwardResponse {
	return []forwardResponse{
		{id: 1, ordinal: 0, result: ledger.Result{Receipt: ledger.Receipt{FirstSeq: 4, Count: 2, Time: 5, LeafHash: merkle.Hash{6}, Replayed: true}}},
		{id: 1, ordinal: 1, result: ledger.Result{Err: &ledger.NotFoundError{Tombstone: true, Seq: 3, OpIndex: 1}}},
		{id: 2, ordinal: 0, result: ledger.Result{Err: &ledger.PreconditionError{Exists: true, Seq: 3, OpIndex: 2}}},
		{id: 4, ordinal: 0, result: ledger.Result{Err: &ledger.PreconditionError{IsCheck: true, Exists: true, Seq: 3, OpIndex: 2}}},
		{id: 4, ordinal: 2, result: ledger.Result{Err: &ledger.AddError{OpIndex: 1, Balance: command.Balance{Failure: command.NotZero}}}},
		{id: 4, ordinal: 1, result: ledger.Result{Err: ledger.ErrStaleLookups}},
		{id: 2, ordinal: 1, result: ledger.Result{Err: ledger.ErrIdempotencyMismatch}},
		{id: 3, ordinal: 0, result: ledger.Result{Err: ledger.ErrAnonymous}},
		{id: 3, ordinal: 1, result: ledger.Result{Err: ledger.ErrReserved}},
		{id: 3, ordinal: 2, result: ledger.Result{Err: ledger.ErrKeysChanged}},
		{id: 2, ordinal: 2, err: &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too much"}},
		{id: 2, ordinal: 3, err: errNotLeader},
	}
}

// reencode parses a request and encodes the result. It returns nil if the request is rejected.
func reencode(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	switch requestKind(b[0]) {
	case requestForward:
		if f, err := parseForwardBatch(b); err == nil {
			return f.append(nil)
		}
	case requestForwardResponses:
		if incarnation, responses, err := parseForwardResponses(b); err == nil {
			return encodeForwardResponses(incarnation, responses)
		}
	case requestPulse:
		if p, err := parsePulse(1, b); err == nil {
			return encodePulse(p)
		}
	case requestDiskReport:
		if r, err := parseDiskReport(b); err == nil {
			return r.encode()
		}
	case requestIntroduce:
		if i, err := parseIntroduction(b); err == nil {
			return i.encode()
		}
	case requestChange:
		if c, err := membership.ParseChange(b); err == nil {
			return c.Encode()
		}
	case requestChangeResponse:
		if c, err := parseChangeResponse(b); err == nil {
			return c.encode()
		}
	case requestClock:
		if m, err := parseClockMessage(b); err == nil {
			return m.encode()
		}
	case requestCloseTime:
		if m, err := parseCloseTimeMessage(b); err == nil {
			return m.encode()
		}
	case requestLeaderStatus:
		if o, err := parseLeaderStatus(b); err == nil {
			return o.encode()
		}
	case requestRoots:
		if r, err := parseRootReport(b); err == nil {
			return r.encode()
		}
	}
	return nil
}

// optionalSuffixes are the numbers of bytes that levels 2 and 9 added to the end of some example requests.
// These requests are also valid without them.
var optionalSuffixes = map[requestKind][]int{requestChange: {1}, requestLeaderStatus: {38, 46}}

// TestRequestsRoundTrip checks that parsing and encoding are inverses, and that truncated or
// extended requests are rejected.
func TestRequestsRoundTrip(t *testing.T) {
	for _, b := range exampleRequests() {
		if got := reencode(b); !bytes.Equal(got, b) {
			t.Errorf("%x was re-encoded as %x", b, got)
		}
		for n := range b {
			if reencode(b[:n]) != nil && !slices.Contains(optionalSuffixes[requestKind(b[0])], len(b)-n) {
				t.Errorf("the first %d of %d bytes of a request of kind %d are accepted", n, len(b), b[0])
			}
		}
		if reencode(append(bytes.Clone(b), 0)) != nil {
			t.Errorf("a request of kind %d is accepted with a byte after its end", b[0])
		}
	}
}

func TestResponsesRoundTrip(t *testing.T) {
	want := exampleResponses()
	incarnation, got, err := parseForwardResponses(encodeForwardResponses(3, want))
	if err != nil || incarnation != 3 || !reflect.DeepEqual(got, want) {
		t.Errorf("%d, %+v, %v", incarnation, got, err)
	}
}

// TestHostileCounts checks that a count that exceeds the payload causes no large allocation.
func TestHostileCounts(t *testing.T) {
	for _, b := range exampleRequests() {
		for at := 1; at+4 <= len(b); at++ {
			hostile := bytes.Clone(b)
			copy(hostile[at:], []byte{0xff, 0xff, 0xff, 0xff})
			if grown := testkit.Allocated(func() { reencode(hostile) }); grown > 64<<10 {
				t.Fatalf("a request of %d bytes and kind %d makes its parser allocate %d", len(hostile), b[0], grown)
			}
		}
	}
}

// FuzzRequests checks that no request makes a parser panic, and that every accepted request
// round-trips.
func FuzzRequests(f *testing.F) {
	for _, b := range exampleRequests() {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		once := reencode(bytes.Clone(b))
		if once == nil {
			return
		}
		if len(once) > 2*len(b)+maxDetailBytes {
			t.Fatalf("%d bytes become %d", len(b), len(once))
		}
		if again := reencode(bytes.Clone(once)); !bytes.Equal(again, once) {
			t.Fatalf("%x becomes %x", once, again)
		}
	})
}
