package recovery

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

func options(fsys vfs.FS) node.Options {
	return node.Options{FS: fsys, Dir: "data", NodeID: 1, RaftAddr: "a:1", Initial: []node.Founder{{NodeID: 1, RaftAddr: "a:1"}},
		WAL: wal.Options{FileBytes: 64 << 10}}
}

func put(key string) *command.Write {
	return &command.Write{Ops: []command.Op{{Op: tlog.OpPut, Key: []byte(key), Value: []byte(key)}}}
}

// lostKeys follow the three shared entries: one in a segment, one in the log, and one not known to
// be committed.
const lostKeys = "sealed logged unconfirmed"

// fenced creates the directory of a fenced member.
func fenced(t *testing.T) (*vfs.Mem, nodeapi.Status) {
	mem := vfs.NewMem()
	n, err := node.Open(options(mem))
	testkit.NoError(t, err)
	<-n.Ready()
	for _, key := range strings.Fields("a b c sealed logged") {
		_, err = n.Write(t.Context(), put(key))
		if testkit.NoError(t, err); key == "sealed" {
			_, err = n.Seal(t.Context())
			testkit.NoError(t, err)
		}
	}
	st := n.Status()
	st.Fenced = &identity.Failover{Former: st.ClusterID, Cluster: strings.Repeat("b", 32), Size: 3}
	st.Fenced.Root, err = n.Ledger().RootAt(3)
	testkit.NoError(t, errors.Join(err, n.Close()))

	id, err := identity.Read(mem, "data")
	testkit.NoError(t, err)
	id.Fenced = st.Fenced
	owner, err := id.LogOwner()
	testkit.NoError(t, errors.Join(err, id.Write(mem, "data")))
	log, err := wal.Open(wal.Options{FS: mem, Dir: "data/wal", Owner: owner, FileBytes: 64 << 10})
	testkit.NoError(t, err)
	data, err := command.EncodeWrite(put("unconfirmed"))
	testkit.NoError(t, err)
	testkit.NoError(t, log.Append(nil, []raft.Entry{{Index: log.LastIndex() + 1, Term: log.HardState().Term, Kind: raft.EntryNormal, Data: data}}))
	testkit.NoError(t, log.Close())
	return mem, st
}

func begin(t *testing.T, fsys vfs.FS, st nodeapi.Status, edit func(*RejoinOrder, *nodeapi.Status)) error {
	was, l, err := Replay(fsys, "data")
	testkit.NoError(t, err)
	defer l.Close()
	if was.Committed < 4 || was.Committed >= was.Entries {
		t.Errorf("%d of %d entries count as committed", was.Committed, was.Entries)
	}
	s := NewRejoinService(RejoinOptions{FS: fsys, Dir: "data", Ledger: l, Status: func() nodeapi.Status { return st },
		LogEnd: func() (uint64, uint64, raft.Membership, error) { return was.Last, was.LastTerm, was.Members, nil }})
	order := RejoinOrder{ClusterID: st.Fenced.Cluster, Instance: s.instance, From: 3, FromRoot: st.Fenced.Root.String(),
		Members: []identity.Member{{NodeID: 1, RaftAddr: "a:1"}, {NodeID: 2, RaftAddr: "b:1"}}}
	if edit != nil {
		edit(&order, &st)
	}
	body, err := json.Marshal(order)
	testkit.NoError(t, err)
	return s.Begin(t.Context(), body)
}

func wantTail(t *testing.T, fsys vfs.FS, dir string) {
	t.Helper()
	stored, err := OpenStoredLedger(fsys, dir, strings.Repeat("b", 32))
	testkit.NoError(t, err)
	defer stored.Close()
	in, err := stored.Source(t.Context(), *stored.From)
	testkit.NoError(t, err)
	defer in.Close()
	r, err := NewTailReader(in)
	testkit.NoError(t, err)
	var keys []string
	for e, err := r.Next(); err != io.EOF; e, err = r.Next() {
		if testkit.NoError(t, err); e.Op == tlog.OpPut {
			keys = append(keys, string(e.Value))
		}
	}
	if got := strings.Join(keys, " "); got != lostKeys || r.Committed >= r.Size {
		t.Fatalf("%s has the tail %q, with %d of %d entries committed", dir, got, r.Committed, r.Size)
	}
}

// After power loss at any point, the tail is readable and a start yields either the fenced member
// or an empty new one.
func TestPowerCutAnywhere(t *testing.T) {
	mem, st := fenced(t)
	var crashes []*vfs.Mem
	draw := rand.New(rand.NewPCG(1, 2))
	crash := func() {
		crashes = append(crashes, mem.CrashClone(vfs.CrashOptions{}), mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: draw}))
	}
	watched := vfs.NewInject(mem, vfs.OnOp(func(op vfs.Op) {
		if op.Kind.Mutates() {
			crash()
		}
	}))
	testkit.NoError(t, begin(t, watched, st, nil))
	responded := len(crashes)
	aside, err := FinishRejoin(watched, "data", options(nil).WAL)
	testkit.NoError(t, err)
	crash()
	for i, disk := range crashes {
		wantTail(t, disk, "data")
		_, err := FinishRejoin(disk, "data", options(nil).WAL)
		testkit.NoError(t, err)
		wantTail(t, disk, "data")
		if cluster, _ := identity.ClusterOf(disk, "data"); cluster == st.ClusterID && i < responded {
			continue
		}
		wantTail(t, disk, aside)
		n, err := node.Open(options(disk))
		testkit.NoError(t, err)
		if now := n.Status(); now.ClusterID != st.Fenced.Cluster || now.LedgerID != st.LedgerID || now.TreeSize+now.LastIndex > 0 {
			t.Errorf("crash %d: %+v", i, now)
		}
		testkit.NoError(t, n.Close())
	}
}

func TestRejectedOrders(t *testing.T) {
	mem, st := fenced(t)
	for name, edit := range map[string]func(*RejoinOrder, *nodeapi.Status){
		"not fenced":       func(_ *RejoinOrder, st *nodeapi.Status) { st.Fenced = nil },
		"another cluster":  func(o *RejoinOrder, _ *nodeapi.Status) { o.ClusterID = strings.Repeat("c", 32) },
		"another instance": func(o *RejoinOrder, _ *nodeapi.Status) { o.Instance++ },
		"no common root":   func(o *RejoinOrder, _ *nodeapi.Status) { o.From++ },
		"no members":       func(o *RejoinOrder, _ *nodeapi.Status) { o.Members = nil },
	} {
		if err := begin(t, mem, st, edit); !errors.As(err, new(*nodeapi.ChangeError)) {
			t.Errorf("%s: %v", name, err)
		}
		if aside, err := FinishRejoin(mem, "data", wal.Options{}); aside != "" || err != nil {
			t.Fatalf("%s: the state is set aside: %v", name, err)
		}
	}
}

// TestRejoinAfterCompetingFailovers covers a member that one of two forced failovers has fenced.
func TestRejoinAfterCompetingFailovers(t *testing.T) {
	mem, st := fenced(t)
	rival := func(later time.Duration) func(*RejoinOrder, *nodeapi.Status) {
		return func(o *RejoinOrder, _ *nodeapi.Status) {
			o.ClusterID = strings.Repeat("c", 32)
			o.Failover = &identity.Failover{Former: st.ClusterID, Cluster: o.ClusterID, Time: st.Fenced.Time.Add(later), Head: 2, Size: 3}
		}
	}
	st.Fenced.Time = time.Unix(1e9, 0)
	if err := begin(t, mem, st, rival(-time.Second)); !errors.As(err, new(*nodeapi.ChangeError)) {
		t.Errorf("rejoin the cluster of the earlier failover: %v", err)
	}
	testkit.NoError(t, begin(t, mem, st, rival(time.Second)))
	_, err := FinishRejoin(mem, "data", wal.Options{})
	testkit.NoError(t, err)
	id, err := identity.Read(mem, "data")
	testkit.NoError(t, err)
	if id.ClusterID != strings.Repeat("c", 32) || id.Failover.Cluster != id.ClusterID || len(id.EarlierFailovers) != 0 {
		t.Errorf("the node has rejoined as %+v", id)
	}
}

func TestLostAgainGivesNoEarlierTail(t *testing.T) {
	mem, st := fenced(t)
	id, err := identity.Read(mem, "data")
	testkit.NoError(t, err)
	id.Fenced, id.Failover = nil, &identity.Failover{Former: strings.Repeat("e", 32), Cluster: id.ClusterID}
	testkit.NoError(t, errors.Join(id.Write(mem, "data"), mem.MkdirAll("data/tails")))
	testkit.NoError(t, vfs.WriteFileAtomic(mem, "data/tails", id.Failover.Former+tailSuffix, []byte("earlier")))
	stored, err := OpenStoredLedger(mem, "data", st.Fenced.Cluster)
	testkit.NoError(t, err)
	defer stored.Close()
	in, err := stored.Source(t.Context(), 3)
	testkit.NoError(t, err)
	defer in.Close()
	if h, err := CheckTail(in); err != nil || h.ClusterID != st.ClusterID {
		t.Errorf("%+v, %v", h, err)
	}
}

// A fenced member has seen its successor renew the owner record. Once it has joined that cluster,
// that observation must not keep it from owning the stores.
func TestFailbackForgetsOtherOwners(t *testing.T) {
	mem, st := fenced(t)
	mark := ownership.MarkPrefix + string(ownership.Archive)
	testkit.NoError(t, vfs.WriteFileAtomic(mem, "data", mark, []byte("mem\n")))
	testkit.NoError(t, begin(t, mem, st, nil))
	_, err := FinishRejoin(mem, "data", options(nil).WAL)
	testkit.NoError(t, err)
	if _, err := mem.Stat("data/" + mark); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s remains after the failback: %v", mark, err)
	}
}
