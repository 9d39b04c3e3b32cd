package raft

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func mustMembers(t testing.TB, members ...Member) Membership {
	t.Helper()
	m, err := NewMembership(members...)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// errOf returns only the error of a two-value call.
func errOf[T any](_ T, err error) error { return err }

func startNode(t testing.TB, members ...Member) *testNode {
	t.Helper()
	n, err := newTestNode(Config{ID: 1, ClusterID: testCluster, Seed: 1}, mustMembers(t, members...))
	testkit.NoError(t, err)
	return n
}

// run performs all pending work and returns the messages sent.
func (n *testNode) run(t testing.TB) []Message {
	t.Helper()
	var out []Message
	for n.core.HasReady() {
		rd, err := n.ready()
		testkit.NoError(t, err)
		msgs, err := n.sync(len(n.queue))
		testkit.NoError(t, err)
		out = append(append(out, rd.Messages...), msgs...)
		testkit.NoError(t, n.apply(n.lastDispatched()))
	}
	return out
}

func entries(first uint64, terms ...uint64) []Entry {
	var out []Entry
	for i, term := range terms {
		out = append(out, Entry{Index: first + uint64(i), Term: term, Kind: EntryNormal})
	}
	return out
}

// TestNewRejectsInconsistentState covers durable state that only corruption can produce. Continuing
// from it could lose entries.
func TestNewRejectsInconsistentState(t *testing.T) {
	disk := func(base Position, e ...Entry) *testDisk { return &testDisk{base: base, entries: e} }
	snap := func(index, term uint64) Snapshot { return Snapshot{Index: index, Term: term} }
	for name, c := range map[string]struct {
		disk *testDisk
		hard HardState
		snap Snapshot
		ok   bool
	}{
		"new":                      {disk(Position{}), HardState{}, Snapshot{}, true},
		"plain":                    {disk(Position{}, entries(1, 1, 2, 2)...), HardState{Term: 2, Commit: 3}, Snapshot{}, true},
		"commit hint lags":         {disk(Position{}, entries(1, 1, 2, 2)...), HardState{Term: 2}, snap(2, 2), true},
		"log begins at snapshot":   {disk(Position{4, 2}, entries(5, 2)...), HardState{Term: 2}, snap(4, 2), true},
		"log is all in snapshot":   {disk(Position{4, 2}), HardState{Term: 2}, snap(4, 2), true},
		"commit beyond the log":    {disk(Position{}, entries(1, 1)...), HardState{Term: 1, Commit: 2}, Snapshot{}, false},
		"gap after the snapshot":   {disk(Position{5, 2}, entries(6, 2)...), HardState{Term: 2}, snap(4, 2), false},
		"log ends before snapshot": {disk(Position{}, entries(1, 1)...), HardState{Term: 2}, snap(4, 2), false},
		"other term in snapshot":   {disk(Position{}, entries(1, 1, 1, 1)...), HardState{Term: 2}, snap(2, 2), false},
		"terms go back":            {disk(Position{}, entries(1, 3, 2)...), HardState{Term: 3}, Snapshot{}, false},
		"terms below snapshot's":   {disk(Position{4, 3}, entries(5, 2)...), HardState{Term: 3}, snap(4, 3), false},
		"entry of term 0":          {disk(Position{}, entries(1, 0)...), HardState{Term: 1}, Snapshot{}, false},
		"hard state is older":      {disk(Position{}, entries(1, 1, 2)...), HardState{Term: 1}, Snapshot{}, false},
		"hard state before snap":   {disk(Position{4, 2}), HardState{Term: 1}, snap(4, 2), false},
		"vote in term 0":           {disk(Position{}), HardState{Vote: 1}, Snapshot{}, false},
		"term out of range":        {disk(Position{}), HardState{Term: MaxTerm + 1}, Snapshot{}, false},
		"snapshot without a term":  {disk(Position{4, 0}), HardState{Term: 2}, Snapshot{Index: 4}, false},
		"index out of range": {disk(Position{MaxIndex, 1}, entries(MaxIndex+1, 1)...), HardState{Term: 2},
			snap(MaxIndex, 1), false},
	} {
		c.snap.Members = mustMembers(t, voters(1)...)
		_, err := New(Config{ID: 1, ClusterID: testCluster}, c.hard, c.snap, c.disk)
		if c.ok && err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if !c.ok && !errors.Is(err, ErrInvalidState) {
			t.Errorf("%s: got %v, want ErrInvalidState", name, err)
		}
	}
}

func TestNewRejectsBadConfig(t *testing.T) {
	good := Config{ID: 1, ClusterID: testCluster}
	for name, change := range map[string]func(*Config){
		"no id":               func(c *Config) { c.ID = 0 },
		"no cluster":          func(c *Config) { c.ClusterID = ClusterID{} },
		"slow heartbeat":      func(c *Config) { c.HeartbeatTicks = 10 },
		"negative heartbeat":  func(c *Config) { c.HeartbeatTicks = -1 },
		"negative election":   func(c *Config) { c.ElectionTicks = -1 },
		"empty timeout range": func(c *Config) { c.ElectionMaxTicks = 10 },
		"negative reads":      func(c *Config) { c.MaxPendingReads = -1 },
		"appends too large":   func(c *Config) { c.MaxAppendBytes = 17 << 20 },
		"overflowing timeout": func(c *Config) { c.ElectionTicks = 1 << 62 },
	} {
		cfg := good
		change(&cfg)
		if _, err := New(cfg, HardState{}, Snapshot{}, &testDisk{}); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	bad := Snapshot{Members: Membership{Members: []Member{{ID: 1, Role: Learner}}}}
	if _, err := New(good, HardState{}, bad, &testDisk{}); err == nil {
		t.Error("a membership without voters: accepted")
	}
}

func TestClusterIDText(t *testing.T) {
	id, err := ParseClusterID(testCluster.String())
	if err != nil || id != testCluster {
		t.Fatalf("%v, %v", id, err)
	}
	for _, s := range []string{"", "c1", testCluster.String() + "00", "zz" + testCluster.String()[2:]} {
		if _, err := ParseClusterID(s); err == nil {
			t.Errorf("%q: accepted", s)
		}
	}
}

// TestAdvanceRejectsFalseReports covers reports that would make the Core count work that was not
// done.
func TestAdvanceRejectsFalseReports(t *testing.T) {
	for name, p := range map[string]Progress{
		"Ready never dispatched": {Persisted: 100},
		"going back":             {Persisted: 1},
		"applied beyond commit":  {Applied: 100},
	} {
		n := startNode(t, voters(1)...)
		testkit.NoError(t, n.core.Tick())
		n.run(t)
		if err := n.core.Advance(p); !errors.Is(err, ErrInvalidState) {
			t.Errorf("%s: %v", name, err)
		}
		// The error is permanent.
		_, errPropose := n.core.Propose([][]byte{{1}})
		_, errReady := n.core.Ready()
		for _, err := range []error{
			errPropose, errReady, n.core.Tick(), n.core.ReadIndex(1), n.core.Campaign(), n.core.Step(Message{}),
			n.core.Advance(Progress{}), n.core.Compact(Snapshot{}),
		} {
			if !errors.Is(err, ErrInvalidState) {
				t.Errorf("%s: a later call returned %v", name, err)
			}
		}
	}
}

// TestLogReaderErrorIsPermanent checks that an unreadable committed entry stops the node instead of
// being skipped.
func TestLogReaderErrorIsPermanent(t *testing.T) {
	n := startNode(t, voters(1)...)
	testkit.NoError(t, n.core.Tick())
	n.run(t)
	testkit.NoError(t, n.crash(0))
	testkit.NoError(t, n.core.Campaign())
	n.disk.broken = errors.New("bad sector")
	var err error
	for err == nil && n.core.HasReady() {
		if _, err = n.ready(); err == nil {
			_, err = n.sync(len(n.queue))
		}
	}
	if !errors.Is(err, n.disk.broken) {
		t.Fatalf("got %v", err)
	}
	n.disk.broken = nil
	if _, again := n.core.Ready(); again != err {
		t.Fatalf("got %v, want %v once more", again, err)
	}
}

// checkInvalidState checks that err is an ErrInvalidState whose message contains want.
func checkInvalidState(t *testing.T, err error, want string) {
	t.Helper()
	if !errors.Is(err, ErrInvalidState) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want ErrInvalidState with %q", err, want)
	}
}

// A wrongReader changes the entries that a LogReader returns.
type wrongReader struct {
	LogReader
	change func([]Entry) []Entry
}

func (r wrongReader) Entries(lo, hi, maxBytes uint64) ([]Entry, error) {
	out, err := r.LogReader.Entries(lo, hi, maxBytes)
	return r.change(slices.Clone(out)), err
}

// TestWrongEntriesFromLogReaderAreNotApplied restarts a node with three committed entries on disk.
func TestWrongEntriesFromLogReaderAreNotApplied(t *testing.T) {
	for name, change := range map[string]func([]Entry) []Entry{
		"none":         func([]Entry) []Entry { return nil },
		"one too many": func(e []Entry) []Entry { return append(e, entries(4, 1)...) },
		"wrong first":  func(e []Entry) []Entry { e[0].Index = 2; return e },
		"a gap":        func(e []Entry) []Entry { return slices.Delete(e, 1, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			reader := wrongReader{&testDisk{entries: entries(1, 1, 1, 1)}, change}
			snap := Snapshot{Members: mustMembers(t, voters(1, 2, 3)...)}
			c, err := New(Config{ID: 1, ClusterID: testCluster}, HardState{Term: 1, Commit: 3}, snap, reader)
			testkit.NoError(t, err)
			checkInvalidState(t, errOf(c.Ready()), "the log reader returned the wrong entries")
		})
	}
}

// startNodeAt starts node 1 of two voters in the given term, with a snapshot at index.
func startNodeAt(t *testing.T, index, term uint64) *testNode {
	t.Helper()
	n := &testNode{
		cfg:  Config{ID: 1, ClusterID: testCluster},
		disk: &testDisk{base: Position{Index: index, Term: 1}, hard: HardState{Term: term}},
		snap: Snapshot{Index: index, Term: 1, Members: mustMembers(t, voters(1, 2)...)},
	}
	testkit.NoError(t, n.start())
	return n
}

// TestLimitsOfTermAndIndex checks that a node stops instead of creating a term or an entry that its
// peers, and its own next start, would reject.
func TestLimitsOfTermAndIndex(t *testing.T) {
	checkInvalidState(t, startNodeAt(t, 1, MaxTerm).core.Campaign(), "term or index limit reached")
	checkInvalidState(t, startNodeAt(t, MaxIndex, 1).core.Campaign(), "term or index limit reached")

	// The leader's first entry and the joint configuration take the last two indexes.
	n := startNodeAt(t, MaxIndex-2, 1)
	reply := func(kind MessageKind, index uint64) error {
		n.run(t)
		return n.core.Step(Message{Kind: kind, ClusterID: testCluster, From: 2, To: 1, Term: 2, Index: index})
	}
	testkit.NoError(t, n.core.Campaign())
	testkit.NoError(t, reply(MsgVoteReply, 0))
	testkit.NoError(t, reply(MsgAppendReply, MaxIndex-1))
	testkit.NoError(t, errOf(n.core.ProposeMembers(mustMembers(t, voters(1)...))))
	checkInvalidState(t, reply(MsgAppendReply, MaxIndex), "log index limit reached")
}

func TestCompactRejectsMismatchedTerm(t *testing.T) {
	n := establishedLeader(t)
	err := n.core.Compact(Snapshot{Index: 1, Term: 2, Members: n.snap.Members})
	checkInvalidState(t, err, "term 1 in the log and 2 in the snapshot")
}

func TestCompactRequiresAppliedEntry(t *testing.T) {
	n := startNode(t, voters(1)...)
	testkit.NoError(t, n.core.Tick())
	n.run(t)
	if err := n.core.Compact(Snapshot{Index: 2, Term: 1}); !errors.Is(err, ErrInvalidState) {
		t.Fatalf("got %v", err)
	}
}

func TestProposeAndReadNeedALeader(t *testing.T) {
	n := startNode(t, voters(1, 2, 3)...)
	append1 := Message{Kind: MsgAppend, ClusterID: testCluster, From: 3, To: 1, Term: 1}
	testkit.NoError(t, n.core.Step(append1))
	var notLeader *NotLeaderError
	_, err := n.core.Propose([][]byte{{1}})
	if !errors.As(err, &notLeader) || notLeader.Leader != 3 || !errors.Is(err, ErrNotLeader) {
		t.Fatalf("propose: %v", err)
	}
	n.core.becomeFollower(2, 0)
	if err := n.core.ReadIndex(1); !errors.As(err, &notLeader) || notLeader.Leader != 0 {
		t.Fatalf("read without a leader: %v", err)
	}
}

func TestProposeRejectsEmptyAndOversized(t *testing.T) {
	n := startNode(t, voters(1)...)
	testkit.NoError(t, n.core.Tick())
	n.run(t)
	if _, err := n.core.Propose(nil); err == nil {
		t.Error("no commands: accepted")
	}
	if _, err := n.core.Propose([][]byte{{1}, make([]byte, MaxEntryBytes+1)}); err == nil {
		t.Error("a command too large: accepted")
	}
	if s := n.core.Status(); s.Last != 1 {
		t.Errorf("something of them stayed: %+v", s)
	}
}

func TestPendingReadsAreBoundedAndNotForgotten(t *testing.T) {
	members := mustMembers(t, voters(1)...)
	n, err := newTestNode(Config{ID: 1, ClusterID: testCluster, MaxPendingReads: 2}, members)
	testkit.NoError(t, err)
	testkit.NoError(t, n.core.Tick())
	_, err = n.ready()
	testkit.NoError(t, err)
	_, err = n.sync(1)
	testkit.NoError(t, err)
	testkit.NoError(t, n.core.ReadIndex(1))
	testkit.NoError(t, n.core.ReadIndex(2))
	if err := n.core.ReadIndex(3); !errors.Is(err, ErrOverloaded) {
		t.Fatalf("third read: %v", err)
	}
	// Leadership ends before the no-op is durable, so pending reads must be reported as lost. (This
	// cannot happen to a sole voter, but can in a larger cluster.)
	n.core.becomeFollower(9, 0)
	n.run(t)
	if len(n.reads) != 2 || !n.reads[0].Lost || !n.reads[1].Lost {
		t.Fatalf("reads = %+v", n.reads)
	}
}

// TestTailReleasesDispatchedEntries checks that the tail's backing array does not keep dispatched
// commands alive.
func TestTailReleasesDispatchedEntries(t *testing.T) {
	n := startNode(t, voters(1)...)
	testkit.NoError(t, n.core.Tick())
	n.run(t)
	// dispatch in small batches, so that live and freed entries share the array
	n.core.cfg.MaxCommittedBytes = 2
	_, err := n.core.Propose([][]byte{{1}, {2}, {3}, {4}, {5}})
	testkit.NoError(t, err)
	_, err = n.ready()
	testkit.NoError(t, err)
	_, err = n.sync(1)
	testkit.NoError(t, err)
	for n.core.HasReady() {
		_, err = n.ready()
		testkit.NoError(t, err)
		held := 0
		for _, e := range n.core.log.tail[:cap(n.core.log.tail)] {
			if e.Data != nil {
				held++
			}
		}
		if live := len(n.core.log.liveEntries()); held != live {
			t.Fatalf("%d entries are live, %d are held", live, held)
		}
	}
}
