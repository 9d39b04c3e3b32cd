package membership

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// The evidence against node 3 is exactly this term's heartbeats since any member had contact with
// that instance.
func TestEvidence(t *testing.T) {
	const heartbeat = time.Second
	rapid.Check(t, func(t *rapid.T) {
		st := &raft.Status{ID: 1, Term: 1, Role: raft.Leader,
			Members: raft.Membership{Members: []raft.Member{{ID: 1, Instance: 1}, {ID: 2, Instance: 2}, {ID: 3, Instance: 3}}}}
		third := &st.Members.Members[2]
		var d Detector
		var now, want time.Duration
		tick := func(after time.Duration) {
			now += after
			if d.Tick(now, heartbeat, st); st.Role == raft.Leader {
				want += heartbeat
			}
		}
		reset := func() { tick(heartbeat); want = 0 }
		sendReport := func(from, instance uint64) {
			d.HandleReport(from, Report{Heard: []Contact{{ID: 3, Instance: instance}}})
		}
		reset()
		t.Repeat(map[string]func(*rapid.T){
			"ticks":      func(*rapid.T) { tick(heartbeat); tick(heartbeat) },
			"pause":      func(*rapid.T) { tick(time.Hour) },
			"elected":    func(*rapid.T) { st.Term, st.Role = st.Term+1, raft.Leader; reset() },
			"deposed":    func(*rapid.T) { st.Role = raft.Follower; reset() },
			"other data": func(*rapid.T) { third.Instance++; reset() },
			"heard":      func(*rapid.T) { d.NoteContact(3); want = 0 },
			"heard by 2": func(*rapid.T) { sendReport(2, third.Instance); want = 0 },
			"no witness": func(*rapid.T) { sendReport(9, third.Instance); sendReport(2, third.Instance-1) },
			"": func(t *rapid.T) {
				if got := d.Evidence(false).Missed[3]; got != want && (got != 0 || want >= missedReports*heartbeat) {
					t.Fatalf("missed for %v, want %v", got, want)
				}
			},
		})
	})
}

// Nodes 4 and 5 fall silent and return at slightly different times. Only a node that stays silent
// alone is replaced.
func TestPartitionedRegionIsNotReplaced(t *testing.T) {
	const heartbeat = 100 * time.Millisecond
	st := &raft.Status{ID: 1, Term: 1, Role: raft.Leader}
	for i, region := range []string{"eu", "eu", "eu", "us", "us"} {
		st.Members.Members = append(st.Members.Members, raft.Member{ID: uint64(i + 1), Instance: 1, Role: raft.Voter, Region: region})
	}
	var d Detector
	var now time.Duration
	for i, phase := range []struct {
		lasts    time.Duration
		contacts []uint64
		want     uint64
	}{
		{time.Second, []uint64{2, 3, 4, 5}, 0},
		{time.Second, []uint64{2, 3, 4}, 0},
		{time.Minute, []uint64{2, 3}, 0},
		{2 * time.Second, []uint64{2, 3, 4}, 0},
		{2 * time.Second, []uint64{2, 3, 4}, 5},
		{4 * time.Second, []uint64{4, 5}, 2},
	} {
		var gone uint64
		for end := now + phase.lasts; now < end && gone == 0; now += heartbeat {
			d.Tick(now, heartbeat, st)
			st.Peers = nil
			for _, id := range phase.contacts {
				d.NoteContact(id)
				st.Peers = append(st.Peers, raft.PeerStatus{ID: id, Active: true, Match: 1})
			}
			_, gone = Policy{ReplaceAfter: time.Second}.Replaced(st, d.Evidence(false))
		}
		if gone != phase.want {
			t.Fatalf("phase %d: node %d goes, want %d", i, gone, phase.want)
		}
	}
}

func TestReportRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := Report{Version: rapid.StringN(0, -1, maxVersionBytes).Draw(t, "version"), HasKeys: rapid.Bool().Draw(t, "keys"),
			IsDraining: rapid.Bool().Draw(t, "draining")}
		for _, v := range rapid.SliceOfN(rapid.Uint64(), 0, raft.MaxMembers).Draw(t, "contacts") {
			r.Heard = append(r.Heard, Contact{ID: v, Instance: ^v, Ago: time.Duration(v >> 8)})
		}
		if got, err := ParseReport(r.Encode()); err != nil || !reflect.DeepEqual(got, r) {
			t.Fatalf("%+v, %v", got, err)
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add(Report{Version: "v1", Heard: []Contact{{ID: 1, Instance: 2, Ago: 3}}}.Encode())
	f.Add(joinOf(7, "a:1").Encode())
	f.Add(Change{Op: Confirm}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := ParseReport(b); err == nil && !bytes.Equal(r.Encode(), b) {
			t.Errorf("%+v is encoded otherwise", r)
		}
		if c, err := ParseChange(b); err == nil && !isEncodingOf(c, b) {
			t.Errorf("%+v is encoded otherwise", c)
		}
	})
}

// isEncodingOf reports whether b encodes c. The earliest releases omit the final Keyed.
func isEncodingOf(c Change, b []byte) bool {
	encoded := c.Encode()
	return bytes.Equal(encoded, b) || (!c.Keyed && bytes.Equal(encoded[:len(encoded)-1], b))
}

func TestEveryChangeIsParsed(t *testing.T) {
	for op := Join; op <= SplitLeave; op++ {
		b := Change{Op: op, JoinRequest: nodeapi.JoinRequest{NodeID: 3, RaftAddr: "a:1"}}.Encode()
		got, err := ParseChange(b)
		if err != nil || !bytes.Equal(got.Encode(), b) {
			t.Errorf("op %d: %+v, %v", op, got, err)
		}
	}
}
