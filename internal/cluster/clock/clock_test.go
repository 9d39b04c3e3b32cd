package clock

import (
	"testing"
	"time"
)

const (
	day   = 24 * time.Hour
	unset = -1_800_000_000 * time.Second
)

// at returns a reading whose wall clock is off by wrong.
func at(elapsed, wrong time.Duration) Reading {
	return Reading{elapsed, time.Unix(1_800_000_000, 0).Add(elapsed + wrong)}
}

// surveyed returns a survey of voters 1, 2, ... whose clocks have the given offsets.
func surveyed(others ...time.Duration) *Survey {
	s := new(Survey)
	var peers []Peer
	for i, wrong := range others {
		peers = append(peers, Peer{uint64(i + 1), true})
		s.SetPeers(peers)
		s.AddSample(uint64(i+1), 0, at(0, wrong).Wall, at(0, 0))
	}
	return s
}

func TestVerdicts(t *testing.T) {
	type clocks = []time.Duration // the local clock is first
	for name, c := range map[string]struct {
		clocks       clocks
		newest, want time.Duration
		fault        Fault
	}{
		"alone":                 {clocks{day}, 0, day, None},
		"alone, set back":       {clocks{0}, day, 0, Ahead},
		"alone in 1970":         {clocks{unset}, -day, -day, Unset},
		"near the others":       {clocks{time.Second, 0, 0}, 0, time.Second, None},
		"ahead of two":          {clocks{day, 0, 0}, 0, 0, Outvoted},
		"behind two":            {clocks{-day, 0, 0}, 0, 0, Outvoted},
		"another is wrong":      {clocks{0, day, 0}, 0, 0, None},
		"two take the earlier":  {clocks{day, 0}, 0, 0, Disputed},
		"the ledger refutes it": {clocks{0, -day}, 0, 0, Disputed},
		"all differ":            {clocks{day, 0, -day}, 0, 0, Disputed},
		"two others in 1970":    {clocks{0, unset, unset}, unset, 0, None},
		"only another is set":   {clocks{unset, unset, 0}, unset, 0, Outvoted},
	} {
		now, newest := at(time.Hour, c.clocks[0]), at(time.Hour, c.newest).Wall
		r := surveyed(c.clocks[1:]...).Verdict(now, newest).Report(now, newest)
		if !r.Now().Equal(at(time.Hour, c.want).Wall) || r.Fault() != c.fault || (r.Warning() == "") != (c.fault == None) {
			t.Errorf("%s: %+v: %q", name, r, r.Warning())
		}
	}
}

func TestSlowResponseIsNotSkew(t *testing.T) {
	for _, took := range []time.Duration{9 * time.Second, time.Hour} {
		s, now := surveyed(0), at(took, 0)
		s.AddSample(1, 0, at(0, 0).Wall, now)
		if r := s.Verdict(now, time.Time{}).Report(now, time.Time{}); r.Fault() != None {
			t.Errorf("%v: %s", took, r.Warning())
		}
	}
}

func TestSilentMembers(t *testing.T) {
	hour := func(s *Survey, inTouch bool) (asked, known int) {
		for d := time.Duration(0); d < time.Hour; d += time.Second {
			s.Poll(at(d, 0), inTouch, func(uint64) bool { asked++; return true })
		}
		return asked, s.Verdict(at(time.Hour, 0), time.Time{}).Others
	}
	if asked, known := hour(surveyed(0), true); asked > maxMissed+15 || known != 0 {
		t.Errorf("asked %d times, %d known", asked, known)
	}
	if _, known := hour(surveyed(0), false); known != 1 {
		t.Error("a member that is cut off forgets the others' clocks")
	}
}

func TestAgesAreBoundedAndNeverTooHigh(t *testing.T) {
	const entries = 100_000 // one per second
	var a Ages
	for seq := range uint64(entries) {
		a.Note(seq+1, time.Duration(seq)*time.Second)
	}
	if len(a.marks) > maxMarks {
		t.Errorf("%d marks", len(a.marks))
	}
	for seq := range uint64(entries) {
		want := time.Duration(entries-seq) * time.Second
		if got := a.Overdue(seq, time.Unix(0, 0), 0, at(entries*time.Second, 0)); got > want || got < want-want/precision {
			t.Fatalf("entry %d is %v old, want %v", seq, got, want)
		}
	}
}

func TestClockJumpIsSuspectUntilSampled(t *testing.T) {
	s, now := surveyed(0, 0), at(time.Second, day)
	s.Observe(at(0, 0))
	if !s.Observe(now) || s.Settled(now, time.Time{}) || !s.Settled(at(time.Second+SettleTimeout, day), time.Time{}) {
		t.Error("settle timeout does not start or does not expire")
	}
	if s.AddSample(1, now.Elapsed, now.Wall, now); !s.Settled(now, time.Time{}) {
		t.Error("a majority does not settle it")
	}
}

func TestInheritedAges(t *testing.T) {
	var a Ages
	a.Inherit(1)
	a.Note(1, 0)
	for written, want := range map[time.Duration]time.Duration{-day: 23 * time.Hour, 0: -time.Hour, day: 0} {
		if got := a.Overdue(0, at(0, written).Wall, time.Hour, at(0, 0)); got != want {
			t.Errorf("written at %v: overdue by %v", written, got)
		}
	}
}
