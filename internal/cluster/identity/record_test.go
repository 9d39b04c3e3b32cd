package identity

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	first  = "00000000000000000000000000000001"
	second = "00000000000000000000000000000002"
)

// newDir returns a file system with an empty directory d.
func newDir(t testing.TB) *vfs.Mem {
	t.Helper()
	fsys := vfs.NewMem()
	if err := fsys.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	return fsys
}

func put(t testing.TB, fsys vfs.FS, name, text string) {
	t.Helper()
	if err := vfs.WriteFileAtomic(fsys, "d", name, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

// TestFormat pins the file's encoding, which earlier versions wrote and later ones must read.
func TestFormat(t *testing.T) {
	const text = `{
  "format": 2,
  "node_id": 7,
  "cluster_id": "00000000000000000000000000000002",
  "ledger_id": "00000000000000000000000000000001",
  "restored": {
    "version": 3,
    "manifest_sha256": "0100000000000000000000000000000000000000000000000000000000000000"
  },
  "instance": "00000000000000ff",
  "founding_members": [
    {
      "node_id": 7,
      "raft_addr": "a:1",
      "http_addr": "a:2"
    }
  ],
  "contacts": [
    {
      "node_id": 8,
      "raft_addr": "b:1",
      "http_addr": ""
    }
  ],
  "recovered": {
    "former_clusters": [
      "00000000000000000000000000000001"
    ],
    "members": [
      {
        "node_id": 7,
        "raft_addr": "c:1",
        "was": "a:1"
      }
    ],
    "entry": {
      "index": 5,
      "term": 4,
      "members": "AQI="
    }
  }
}
`
	r := &Record{Format: 2, NodeID: 7, ClusterID: second, FirstCluster: first, Restored: &Publication{3, merkle.Hash{1}}, Instance: 255,
		Founding: []Member{{7, "a:1", "a:2"}}, Contacts: []Member{{NodeID: 8, RaftAddr: "b:1"}}, Recovered: &Recovered{
			Former: []string{first}, Members: []MovedMember{{7, "c:1", "a:1"}}, Entry: &MembersEntry{5, 4, []byte{1, 2}}}}
	fsys := newDir(t)
	if err := r.Write(fsys, "d"); err != nil {
		t.Fatal(err)
	}
	if b, err := vfs.ReadFile(fsys, "d/IDENTITY", 1<<20); err != nil || string(b) != text {
		t.Errorf("%v\n%s", err, b)
	}
	if got, err := Read(fsys, "d"); err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("%+v, %v; want %+v", got, err, r)
	}
}

// A directory from a newer binary is rejected as such, whatever its fields, and not reported as
// corrupt.
func TestNewerFormatIsRejected(t *testing.T) {
	fsys := newDir(t)
	for text, future := range map[string]bool{
		`{"format": 99, "node_id": 1, "moon": "full"}`: true,
		`{"format": 1, "node_id": 1, "moon": "full"}`:  false,
		`{"format": "new", "node_id": 1}`:              false,
		`{"format": 99, "node_id": 1, "moon": "full`:   false,
	} {
		put(t, fsys, FileName, text)
		_, err := Read(fsys, "d")
		var rejected *RefusedError
		var corrupt *vfs.CorruptError
		if errors.As(err, &rejected) != future || errors.As(err, &corrupt) == future {
			t.Errorf("%s: %v", text, err)
		}
		if future && !strings.Contains(err.Error(), "start the version that wrote it") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// The instance IDs in FOUNDING apply only to the cluster that was agreed on.
func TestAgreementMustMatchCluster(t *testing.T) {
	fsys := newDir(t)
	plan := bootstrap.NewPlan([]bootstrap.InitialMember{{NodeID: 1, RaftAddr: "a:1"}, {NodeID: 2, RaftAddr: "b:1"}}, [32]byte{})
	agreed := []uint64{5, 6}
	if err := bootstrap.WriteRecord(fsys, "d", plan, bootstrap.State{Instance: 5, Agreed: agreed}); err != nil {
		t.Fatal(err)
	}
	for cluster, want := range map[string]uint64{plan.Cluster(agreed).String(): 6, first: 0} {
		r := &Record{NodeID: 1, ClusterID: cluster, Founding: []Member{{1, "a:1", ""}, {2, "b:1", ""}}}
		if err := r.ReadAgreed(fsys, "d"); err != nil {
			t.Fatal(err)
		}
		members, err := r.Membership()
		if m, _ := members.Get(2); err != nil || m.Instance != want || m.Role != raft.Voter {
			t.Errorf("cluster %s: %+v, %v", cluster, m, err)
		}
	}
}

// FuzzRead checks that any content is either rejected or survives a round trip.
func FuzzRead(f *testing.F) {
	f.Add([]byte(`{"format":1,"node_id":1,"cluster_id":"` + first + `","instance":"01","founding_members":[]}`))
	f.Add([]byte(`{"format":2,"node_id":1,"cluster_id":"` + second + `","instance":"01","founding_members":[],"recovered":{"former_clusters":["` +
		first + `"]}}`))
	f.Add([]byte(`{"format":2,"node_id":1,"cluster_id":"` + second + `","instance":"01","recovered":{"former_clusters":[]}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		fsys := newDir(t)
		put(t, fsys, FileName, string(b))
		r, err := Read(fsys, "d")
		if err != nil {
			return
		}
		_, _ = r.LogCluster(), r.Listed()
		if r.Instance == 0 {
			return // from a version without instance IDs; one is assigned before the next write
		}
		if err := r.Write(fsys, "d"); err != nil {
			t.Fatal(err)
		}
		if again, err := Read(fsys, "d"); err != nil || again.NodeID != r.NodeID || again.LedgerID() != r.LedgerID() {
			t.Errorf("%+v, %v; was %+v", again, err, r)
		}
	})
}
