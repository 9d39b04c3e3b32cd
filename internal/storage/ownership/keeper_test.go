package ownership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A world is a store and the clock of all machines that use it.
type world struct {
	t        *testing.T
	now      time.Time
	store    *objstore.Mem
	sessions Session
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, now: time.Unix(1_800_000_000, 0)}
	w.store = objstore.NewMem(objstore.MemOptions{Now: w.clock})
	return w
}

func (w *world) clock() time.Time { return w.now }

// A member is the leader of a cluster. Its ledger is a string with one byte for each entry.
type member struct {
	cluster, ledgerID, entries string
	place                      string
	kind                       Kind
	disk                       *vfs.Mem
	isOutOfFiles               *bool // while it is true, no file can be opened
	sessions                   *Sessions
	replaced                   string // the cluster that it has replaced in a failover
	instance                   uint64
	others                     []uint64 // the instances of the other members
	*Keeper
}

// start starts a process with m's settings and disk.
func (w *world) start(m member) *member {
	m.sessions = cmp.Or(m.sessions, new(Sessions))
	if m.disk = cmp.Or(m.disk, vfs.NewMem()); m.disk.MkdirAll("data") != nil {
		w.t.Fatal("cannot create the data directory")
	}
	w.sessions++
	m.sessions.Add(w.sessions)
	rootAt := func(size uint64) (root merkle.Hash, err error) {
		if size > uint64(len(m.entries)) {
			return root, merkle.ErrRange
		}
		copy(root[:], m.entries[:size])
		return root, nil
	}
	fsys := vfs.NewInject(m.disk, func(op vfs.Op) vfs.Decision {
		if op.Kind == vfs.OpOpen && m.isOutOfFiles != nil && *m.isOutOfFiles {
			return vfs.Decision{Err: syscall.EMFILE}
		}
		return vfs.Decision{}
	})
	m.Keeper = NewKeeper(&Host{LedgerID: cmp.Or(m.ledgerID, "ledger"), ClusterID: m.cluster, NodeID: 1, Place: m.place,
		Session: w.sessions, Sessions: m.sessions, FS: fsys, Dir: "data", Now: w.clock, Logger: slog.New(slog.DiscardHandler),
		Role: func() Role { return Leading }, Instance: m.instance,
		Members: func() []uint64 { return append([]uint64{m.instance}, m.others...) }, RootAt: rootAt,
		Root: func() (uint64, merkle.Hash) {
			root, _ := rootAt(uint64(len(m.entries)))
			return uint64(len(m.entries)), root
		},
		HasReplaced: func(c string) bool { return c == m.replaced }, IsVoid: func(string) bool { return false },
		WithholdsValues: func() bool { return false },
		MissesErasures:  func() bool { return false },
	}, Options{Store: w.store, Kind: cmp.Or(m.kind, Keys), Admit: func(context.Context) (bool, error) { return false, nil }})
	return &m
}

// startFollower starts a follower of leader.
func (w *world) startFollower(leader *member, place string) *member {
	m := w.start(member{cluster: leader.cluster, entries: leader.entries, place: place, sessions: leader.sessions})
	m.host.Role = func() Role { return Following }
	return m
}

// run lets the members work for three leases.
func (w *world) run(members ...*member) {
	for range 48 {
		for _, m := range members {
			m.Step(w.t.Context())
		}
		w.now = w.now.Add(RetryPause)
	}
}

// verdict returns what m may do.
func (w *world) verdict(m *member) string {
	switch err := m.Check(w.t.Context()); {
	case IsWaiting(err):
		return "waits"
	case err != nil:
		return "reads"
	case m.CheckDelete(w.t.Context()) != nil:
		return "writes"
	}
	return "deletes"
}

var production = member{cluster: "a", entries: "xyz", place: "host:/data:1"}

func TestWhoMayChangeTheStore(t *testing.T) {
	here, elsewhere := production.place, "other:/data:1"
	for name, c := range map[string]struct {
		member
		// What the member may do after production has been running, has crashed, or has stopped.
		running, crashed, stopped string
	}{
		"restore":              {member{cluster: "b", entries: "x"}, "reads", "writes", "writes"},
		"copy":                 {member{cluster: "a", entries: "xyz", place: elsewhere}, "reads", "writes", "writes"},
		"copy at another path": {member{cluster: "a", entries: "xyz", place: "host:/copy:1"}, "reads", "writes", "writes"},
		"older copy":           {member{cluster: "a", entries: "xy", place: elsewhere}, "reads", "reads", "reads"},
		"older image":          {member{cluster: "a", entries: "xy", place: here}, "reads", "reads", "reads"},
		"diverged image":       {member{cluster: "a", entries: "xyq", place: here}, "reads", "reads", "reads"},
		"reboot or image":      {member{cluster: "a", entries: "xyz", place: here}, "reads", "deletes", "deletes"},
		"new inode":            {member{cluster: "a", entries: "xyz", place: "host:/data:2"}, "reads", "deletes", "deletes"},
		"failed over":          {member{cluster: "b", replaced: "a"}, "reads", "writes", "writes"},
		"another ledger":       {member{cluster: "b", ledgerID: "other"}, "reads", "reads", "reads"},
		"another use":          {member{cluster: "a", entries: "xyz", place: here, kind: Archive}, "reads", "reads", "reads"},
	} {
		for state, want := range map[string]string{"running": c.running, "crashed": c.crashed, "stopped": c.stopped} {
			w := newWorld(t)
			first := w.start(production)
			w.run(first)
			second := w.start(c.member)
			switch state {
			case "running":
				w.run(first, second)
			case "stopped":
				if err := first.Release(t.Context(), true); err != nil {
					t.Fatal(err)
				}
				fallthrough
			default:
				w.run(second)
			}
			if got := w.verdict(second); got != want {
				t.Errorf("%s, production %s: it %s, want that it %s", name, state, got, want)
			}
			if got := w.verdict(first); state != "stopped" && (got == "deletes") != (want == "reads") {
				t.Errorf("%s, production %s: production %s while the other %s", name, state, got, want)
			}
		}
	}
}

func TestTakeoverWaitsForTheLease(t *testing.T) {
	w := newWorld(t)
	first := w.start(production)
	w.run(first)
	second := w.start(member{cluster: "b"})
	for _, step := range []struct {
		after time.Duration
		want  string
	}{{0, "waits"}, {first.lease() - 1, "waits"}, {1, "writes"}} {
		if w.now = w.now.Add(step.after); w.verdict(second) != step.want {
			t.Fatalf("it %s, want that it %s", w.verdict(second), step.want)
		}
	}
	takenAt := w.now
	w.run(second)
	if !second.Keeps(takenAt) || second.Keeps(w.now) {
		t.Errorf("keeps an earlier object: %t; a later one: %t", second.Keeps(takenAt), second.Keeps(w.now))
	}
	if w.run(first); w.verdict(first) != "reads" {
		t.Error("the former owner took the store back without a command")
	}
}

func TestRestartedOwnerWinsAgainstALaterRehearsal(t *testing.T) {
	w := newWorld(t)
	crashed := w.start(production)
	w.run(crashed)

	// Production restarts first, but needs longer for its election.
	restarted, role := w.start(member{cluster: "a", entries: "xyz", place: production.place, disk: crashed.disk}), Isolated
	restarted.host.Role = func() Role { return role }
	w.verdict(restarted)
	w.now = w.now.Add(RetryPause)
	rehearsal := w.start(member{cluster: "b", entries: "xyz"})
	w.verdict(rehearsal)
	w.now = w.now.Add(time.Second)
	role = Leading

	w.run(rehearsal, restarted)
	if owner, other := w.verdict(restarted), w.verdict(rehearsal); owner != "deletes" || other != "reads" {
		t.Errorf("production %s, and the rehearsal %s", owner, other)
	}
}

func TestRehearsalNeedsACommand(t *testing.T) {
	w := newWorld(t)
	first, rehearsal := w.start(production), w.start(member{cluster: "b"})
	w.run(first, rehearsal)
	if err := first.Release(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	rehearsal = w.start(member{cluster: "b", disk: rehearsal.disk})
	if w.run(rehearsal); w.verdict(rehearsal) != "reads" {
		t.Fatal("a restarted rehearsal took the store of a stopped owner")
	}
	for discardFormer, want := range []string{"writes", "deletes"} {
		if err := rehearsal.Take(t.Context(), discardFormer == 1); err != nil || w.verdict(rehearsal) != want {
			t.Errorf("it %s, want that it %s: %v", w.verdict(rehearsal), want, err)
		}
	}
	if w.start(*rehearsal).watch.IsReader {
		t.Error("the owner's directory is still marked as a reader")
	}
}

// A member only reads the store while its mark is unreadable. Afterwards the mark decides.
func TestUnreadableMarkIsReadAgain(t *testing.T) {
	w := newWorld(t)
	owner, rehearsal := w.start(production), w.start(member{cluster: "b"})
	w.run(owner, rehearsal)
	for _, c := range []struct {
		*member
		want string
	}{{rehearsal, "reads"}, {owner, "deletes"}} {
		isOutOfFiles := true
		c.sessions, c.isOutOfFiles = nil, &isOutOfFiles
		rebooted := w.start(*c.member)
		if w.run(rebooted); w.verdict(rebooted) != "reads" {
			t.Errorf("without its mark, cluster %s %s", c.cluster, w.verdict(rebooted))
		}
		if got := fmt.Sprint(rebooted.Check(t.Context())); !strings.Contains(got, syscall.EMFILE.Error()) || strings.Contains(got, TakeAdvice) {
			t.Errorf("the error of cluster %s names another cause: %s", c.cluster, got)
		}
		isOutOfFiles = false
		if w.run(rebooted); w.verdict(rebooted) != c.want {
			t.Errorf("with its mark, cluster %s %s, want that it %s", c.cluster, w.verdict(rebooted), c.want)
		}
	}
}

func TestSuccessorsNeedNoLease(t *testing.T) {
	for _, c := range []struct {
		hasRestarted bool
		place, want  string
	}{{false, "replica", "deletes"}, {true, "replica", "writes"}, {true, "copy of the replica", "waits"}} {
		w := newWorld(t)
		first := w.start(production)
		replica := w.startFollower(first, "replica")
		w.run(first, replica)
		survivor := member{cluster: "b", replaced: "a", place: c.place, disk: replica.disk}
		if !c.hasRestarted {
			survivor.sessions = first.sessions
		}
		if got := w.verdict(w.start(survivor)); got != c.want || (w.verdict(first) == "reads") == (got == "waits") {
			t.Errorf("%+v: it %s and the former cluster %s", c, got, w.verdict(first))
		}
	}
}

// A replica does not learn during a partition that it was removed, but the record shows it.
func TestFailoverByARemovedMember(t *testing.T) {
	for _, isRemoved := range []bool{false, true} {
		w := newWorld(t)
		first := w.start(member{cluster: "a", instance: 1, others: []uint64{2}})
		if w.run(first); isRemoved {
			first.others = nil
		}
		w.run(first)
		replica := w.start(member{cluster: "b", replaced: "a", instance: 2, sessions: first.sessions})
		w.run(first, replica)
		owner, reader := replica, first
		if isRemoved {
			owner, reader = first, replica
		}
		if w.verdict(owner) != "deletes" || w.verdict(reader) != "reads" {
			t.Errorf("removed %v: production %s, and the replica %s", isRemoved, w.verdict(first), w.verdict(replica))
		}
		if w.run(replica); isRemoved && w.verdict(replica) != "writes" {
			t.Errorf("once production is absent, the removed replica %s, want that it writes", w.verdict(replica))
		}
	}
}

// The member that wrote the record does not return.
func TestAnyFormerMemberResumes(t *testing.T) {
	for place, want := range map[string]string{"second:/data:1": "deletes", "other:/data:1": "writes", production.place: "writes"} {
		w := newWorld(t)
		leader := w.start(production)
		follower := w.startFollower(leader, "second:/data:1")
		w.run(leader, follower)
		restarted := w.start(member{cluster: "a", entries: "xyz", place: place, disk: follower.disk})
		if w.run(restarted); w.verdict(restarted) != want {
			t.Errorf("at %s, it %s, want that it %s", place, w.verdict(restarted), want)
		}
	}
}

func TestWaitEndsByItself(t *testing.T) {
	w := newWorld(t)
	w.run(w.start(production))
	moved := w.start(member{cluster: "a", entries: "xyz", place: "other:/data:1"})
	w.run(moved)
	until := moved.KeptUntil(time.Time{})
	if left := until.Sub(w.now); left > FormerRetention || left < FormerRetention-time.Minute || !moved.KeptUntil(w.now).IsZero() {
		t.Fatalf("older objects are kept for %v, and new ones until %v", left, moved.KeptUntil(w.now))
	}
	w.now, moved.sessions = until.Add(-time.Minute), nil
	rebooted := w.start(*moved)
	if w.run(rebooted); w.verdict(rebooted) != "writes" || !rebooted.KeptUntil(time.Time{}).Equal(until) {
		t.Errorf("a reboot has changed the wait to %v", rebooted.KeptUntil(time.Time{}))
	}
	w.now = until
	if w.run(rebooted); w.verdict(rebooted) != "deletes" {
		t.Errorf("after the wait, it %s", w.verdict(rebooted))
	}
}

// The last member to stop need not be the one that has renewed the lease.
func TestStopRecordsTheRoot(t *testing.T) {
	w := newWorld(t)
	leader := w.start(member{cluster: "a", entries: "xyz", others: []uint64{2, 3}})
	follower := w.startFollower(leader, "second")
	w.run(leader, follower)
	follower.entries, follower.host.NodeID = "xyzw", 2
	follower.host.Role = func() Role { return Isolated }
	for _, m := range []*member{leader, follower} {
		if err := m.Release(t.Context(), m == follower); err != nil {
			t.Fatal(err)
		}
	}
	if got := w.verdict(w.start(member{cluster: "a", entries: "xyz"})); got != "reads" {
		t.Errorf("a copy from before the last write %s", got)
	}
	if got := w.verdict(w.start(member{cluster: "a", entries: "xyzw", place: "second", disk: follower.disk})); got != "deletes" {
		t.Errorf("immediately after its restart, the cluster %s", got)
	}
}

// A faultyStore counts requests, and can refuse writes or ignore their conditions.
type faultyStore struct {
	objstore.Store
	requests                         int
	refusesWrites, ignoresConditions bool
}

func (s *faultyStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	s.requests++
	return s.Store.Get(ctx, key, off, n)
}

func (s *faultyStore) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, o objstore.PutOptions) (objstore.Object, error) {
	if s.requests++; s.refusesWrites {
		return objstore.Object{}, objstore.ErrAccessDenied
	}
	if s.ignoresConditions {
		ifMatch = ""
	}
	return s.Store.Replace(ctx, key, body, ifMatch, o)
}

func TestFailedRenewals(t *testing.T) {
	w := newWorld(t)
	m, store := w.start(production), &faultyStore{Store: w.store}
	m.opts.Store = store
	w.run(m)
	renewedAt := m.State().wroteAt
	for store.refusesWrites = true; m.CheckRecent(t.Context()) == nil && w.now.Sub(renewedAt) < time.Minute; w.now = w.now.Add(RetryPause) {
		m.Step(t.Context())
	}
	if held := w.now.Sub(renewedAt); held < 2*m.opts.Period || held >= m.lease() || !IsStoreFailure(m.State().Err) {
		t.Errorf("it may write for %v of a lease of %v, and then reports %v", held, m.lease(), m.State().Err)
	}
	store.refusesWrites = false
	if w.run(m); m.State().Err != nil {
		t.Error(m.State().Err)
	}
}

// The owner cannot renew its lease while the store refuses writes.
func TestOutageEndsNoLease(t *testing.T) {
	w := newWorld(t)
	owner, store := w.start(production), &faultyStore{Store: w.store}
	owner.opts.Store = store
	w.run(owner)
	rehearsal := w.start(member{cluster: "b"})
	rehearsal.opts.Store, store.refusesWrites = store, true
	w.run(owner, rehearsal)
	store.refusesWrites = false
	if got := w.verdict(rehearsal); got != "waits" {
		t.Errorf("immediately after the outage, the rehearsal %s", got)
	}
	if w.run(rehearsal); w.verdict(rehearsal) != "writes" {
		t.Errorf("a lease after the outage, without an owner, it %s", w.verdict(rehearsal))
	}
}

func TestIdleRequests(t *testing.T) {
	for _, isTakenOver := range []bool{false, true} {
		w := newWorld(t)
		if isTakenOver {
			w.run(w.start(member{cluster: "former"}))
		}
		store, leader := &faultyStore{Store: w.store}, w.start(production)
		members := []*member{leader, w.startFollower(leader, "second"), w.startFollower(leader, "third")}
		for _, m := range members {
			m.opts.Store, m.opts.Period = store, MaxPeriod
		}
		for range 2 { // the first hour includes the start
			store.requests = 0
			for end := w.now.Add(time.Hour); w.now.Before(end); {
				w.run(members...)
			}
		}
		// A renewal every 6 seconds, and a read by each follower every minute.
		if store.requests > 600+2*60 || leader.lease() > 20*time.Second || leader.State().Record.KeepsFormer != isTakenOver {
			t.Errorf("taken over %t: %d requests in an hour, with a lease of %v", isTakenOver, store.requests, leader.lease())
		}
	}
}

func TestRenewalNoticesAHandover(t *testing.T) {
	for _, ignoresConditions := range []bool{false, true} {
		w := newWorld(t)
		first, second := w.start(production), w.start(member{cluster: "b"})
		first.opts.Store = &faultyStore{Store: w.store, ignoresConditions: ignoresConditions}
		w.run(first)
		if err := second.Take(t.Context(), false); err != nil {
			t.Fatal(err)
		}
		if w.run(first); first.State().Err == nil || w.verdict(second) != "writes" {
			t.Errorf("ignored conditions %t: the former owner has overwritten the record", ignoresConditions)
		}
	}
}

func TestOnlyTheOwnerRepairsTheRecord(t *testing.T) {
	w := newWorld(t)
	first, second := w.start(production), w.start(member{cluster: "b"})
	w.run(first)
	if _, err := w.store.Replace(t.Context(), objstore.OwnerName, objstore.BytesBody([]byte("{")), "", objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	w.run(second)
	if err := second.Check(t.Context()); !errors.As(err, new(*Error)) || !strings.Contains(err.Error(), "scribe store take") {
		t.Errorf("another cluster got %v", err)
	}
	if got := w.verdict(first); got != "deletes" {
		t.Errorf("the owner %s", got)
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(`{"format":1,"kind":"keys","ledger_id":"l","cluster":"c","session":"7","lease_ms":9223372036854775807}`))
	f.Add([]byte(`{"format":1,"kind":"backup","ledger_id":"l","cluster":"c","lease_ms":-9223372036854775807}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		s := objstore.NewMem(objstore.MemOptions{})
		if _, err := s.Put(t.Context(), objstore.OwnerName, objstore.BytesBody(content), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if r, err := Read(t.Context(), s); err == nil && (r.Cluster == "" || r.lease() < 0 || r.lease() > maxLease) {
			t.Errorf("accepted %+v", r)
		}
	})
}

// A retainingStore has a default retention.
type retainingStore struct {
	objstore.Store
	trims int
}

func (s *retainingStore) DeleteOldVersions(context.Context, string) error {
	s.trims++
	return objstore.ErrLocked
}

func TestRetainedVersionsAreReportedOnce(t *testing.T) {
	w := newWorld(t)
	m, store := w.start(member{cluster: "a"}), &retainingStore{Store: w.store}
	var log strings.Builder
	m.opts.Store, m.host.Logger = store, slog.New(slog.NewTextHandler(&log, nil))
	for range 3 * trimEvery {
		if w.now = w.now.Add(MaxPeriod); m.Check(t.Context()) != nil {
			t.Fatal(m.State().Err)
		}
	}
	if store.trims != 1 || strings.Count(log.String(), "default retention") != 1 {
		t.Errorf("%d attempts, and the log %q", store.trims, log.String())
	}
}

// A failingTrimmer cannot delete old versions while err is set.
type failingTrimmer struct {
	objstore.Store
	err error
}

func (s *failingTrimmer) DeleteOldVersions(context.Context, string) error { return s.err }

func TestFailingDeletionOfVersionsIsReported(t *testing.T) {
	w := newWorld(t)
	m, store := w.start(member{cluster: "a"}), &failingTrimmer{Store: w.store}
	m.opts.Store = store
	for _, store.err = range []error{objstore.ErrAccessDenied, nil} {
		for range 4 * trimEvery {
			w.now = w.now.Add(MaxPeriod)
			if err := m.Check(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if got := m.FailingJobs(); (len(got) > 0) != (store.err != nil) {
			t.Errorf("with the error %v, the reports are %v", store.err, got)
		}
	}
}

func TestNewFollowerWaitsForTheSession(t *testing.T) {
	w := newWorld(t)
	leader, follower := w.start(member{cluster: "a"}), w.start(member{cluster: "a"})
	follower.host.Role = func() Role { return Following }
	renewAndCheck := func() error {
		if err := leader.Take(t.Context(), false); err != nil {
			t.Fatal(err)
		}
		return follower.Check(t.Context())
	}
	for range 3 {
		if w.now = w.now.Add(RetryPause); !IsWaiting(renewAndCheck()) {
			t.Fatalf("before the session can have arrived: %v", follower.State().Err)
		}
	}
	for range 2 {
		w.now = w.now.Add(MaxPeriod)
		_ = renewAndCheck()
	}
	if err := follower.State().Err; err == nil || IsWaiting(err) {
		t.Errorf("the follower of a copy: %v", err)
	}
}
