package regions

import (
	"bytes"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

func TestLagOfARegionThatIsCutOff(t *testing.T) {
	c := newCluster(t, nil, "a", "a", "b", "b")
	want := func(when string, lag nodeapi.RegionLag) {
		t.Helper()
		c.run(10 * time.Second)
		if got := c.view(c.leader).List[1].Lag; *got != lag {
			t.Fatalf("%s: %+v, want %+v", when, *got, lag)
		}
	}
	want("idle", nodeapi.RegionLag{})
	c.nodes[3].cut = true
	c.write(7)
	want("one member has all", nodeapi.RegionLag{})
	c.nodes[4].cut = true
	want("cut off and idle", nodeapi.RegionLag{})
	c.write(100)
	want("cut off", nodeapi.RegionLag{Entries: 1, Bytes: 100, Seconds: 10})
	if got := c.view(4).List[1].Lag; got != nil {
		t.Errorf("a member without updates reports %+v", got)
	}
	c.restart(2)
	c.run(10 * time.Second)
	c.elect(2)
	c.write(50)
	want("under a leader that has started since", nodeapi.RegionLag{Entries: 2, Bytes: 150, Seconds: 30})
	if got := c.view(1).List[1]; got.Checkpoint.AgeSeconds < c.now.Seconds() || got.Lag.Bytes != 150 {
		t.Errorf("a follower reports %+v and %+v at %v", got.Checkpoint, got.Lag, c.now)
	}
	c.restart(1)
	c.elect(1)
	want("no member has the history", nodeapi.RegionLag{AtLeast: true})
	c.write(5)
	want("since then", nodeapi.RegionLag{Entries: 1, Bytes: 5, Seconds: 10, AtLeast: true})
	c.nodes[3].cut = false
	want("back", nodeapi.RegionLag{})
}

func TestHistoryIsBoundedAndPrecise(t *testing.T) {
	var h history
	at := []time.Duration{0} // by index
	for i := 1; i <= 100_000; i++ {
		at = append(at, at[i-1]+time.Duration(1+i%7*i%1000)*time.Millisecond)
		h.add([]raft.Entry{{Index: uint64(i), Data: make([]byte, 10)}}, at[i])
	}
	last := uint64(len(at) - 1)
	for i := range last {
		l, age := h.lagBetween(i, last, at[last]), at[last]-at[i+1]
		if len(h.runs) > maxRuns || l.atLeast || (l.age-age).Abs() > grain+age/precision || l.bytes/10 != last-i {
			t.Fatalf("after %d, with %d runs: got %+v, want age %v", i, len(h.runs), l, age)
		}
	}
	if h.add([]raft.Entry{{Index: last + 2}}, at[last]); !h.lagBetween(last, last+2, at[last]).atLeast {
		t.Error("a gap goes unnoticed")
	}
}

func TestNoticesAreLoggedOnce(t *testing.T) {
	for _, x := range []struct{ regions, preferred, ofSecond, want string }{
		{"a a a", "", "", ""},
		{"a b c", "a x", "a x", ""},
		{"a b b", "", "", `region b holds a majority of the votes \(2 of 3\).*`},
		{"a a b c", "", "", "region a holds half.*"},
		{"a b c", "x a", "x a", "regions.preferred names x,.*"},
		{"a b c", "a", "b", "regions.preferred differs between the leader and node 2:.*"},
	} {
		c := newCluster(t, strings.Fields(x.preferred), strings.Fields(x.regions)...)
		c.restart(2, strings.Fields(x.ofSecond)...)
		c.run(time.Minute)
		if got := strings.Join(c.nodes[3].logged, "\n"); !regexp.MustCompile("^" + x.want + "$").MatchString(got) {
			t.Errorf("%+v: %s", x, got)
		}
	}
}

func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		number, flag := func() uint64 { return rapid.Uint64().Draw(t, "number") }, func() bool { return rapid.Bool().Draw(t, "flag") }
		age := func() time.Duration { return time.Duration(number() >> 3) }
		n := note{number(), number(), uint8(number()), flag(), flag(), Checkpoint{flag(), number(), age()}}
		if got, err := parseNote(n.encode()); err != nil || got != n {
			t.Fatalf("%+v, %v", got, err)
		}
		s := survey{term: number(), commit: number(), held: age()}
		for range number() % (raft.MaxMembers + 1) {
			s.rows = append(s.rows, row{number(), number(), number(), lag{number(), number(), age(), flag()}, flag(), n.checkpoint})
		}
		if got, err := parseSurvey(s.encode()); err != nil || !reflect.DeepEqual(got, s) {
			t.Fatalf("%+v, %v", got, err)
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add(note{term: 1, fit: true}.encode())
	f.Add(survey{term: 1, rows: []row{{id: 1}}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if n, err := parseNote(b); err == nil && !bytes.Equal(n.encode(), b) {
			t.Errorf("%+v is encoded otherwise", n)
		}
		if s, err := parseSurvey(b); err == nil && !bytes.Equal(s.encode(), b) {
			t.Errorf("%+v is encoded otherwise", s)
		}
	})
}
