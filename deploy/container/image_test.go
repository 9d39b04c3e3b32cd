//go:build containers && linux

package container

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestImageAlone(t *testing.T) {
	e := newEngine(t)
	if e.User != "65532:65532" || !strings.Contains(read(t, e.root+"/etc/ssl/certs/ca-certificates.crt"), "BEGIN CERTIFICATE") {
		t.Errorf("the image runs as %q, or has no CA roots", e.User)
	}
	if got := sh(t, `cd "$1"; find . ! -uid 0 -o -perm /6022 | sort`, e.root); got != "./tmp\n./var/lib/scribe" {
		t.Errorf("others than root may write to:\n%s", got)
	}
	f := e.add("alone")
	f.probe = []string{"scribe-node", "health"}
	data := f.volume("/var/lib/scribe")
	f.connect()
	if _, err := output(f.command(e.Entrypoint...)); err == nil || !strings.Contains(err.Error(), "network.allow_unprotected") {
		t.Errorf("without settings: %v", err)
	}
	f.env = []string{"SCRIBE_NETWORK_ALLOW_UNPROTECTED=true"}
	f.start()
	testkit.AwaitSuccess(t, f.ready)
	t.Log(f.must("scribe-node --version"), f.must("scribe-node health"))
	sh(t, `"$1/usr/bin/scribe" --endpoint "http://$2:8001" put greeting hello`, e.root, f.ip)
	testkit.NoError(t, f.signal(syscall.SIGTERM))
	if err := f.ready(); err == nil || !strings.Contains(err.Error(), "exit status 1: scribe-node: nothing is listening") {
		t.Errorf("the health of a stopped node: %v", err)
	}
	f.start()
	testkit.AwaitSuccess(t, f.ready)
	f.must("scribe verify greeting")
	if owner := sh(t, `stat -c %u:%g "$1/data"`, data); owner != e.User {
		t.Errorf("the node wrote as %s", owner)
	}
}

type member struct {
	ID             int    `json:"node_id"`
	RaftAddr       string `json:"raft_addr"`
	Role           string
	Voter, Healthy bool
}

func (f *sandbox) members() []member {
	return decode[struct{ Members []member }](f.e.T, f.must("scribe members --json")).Members
}

// member returns the ledger's record of this container.
func (f *sandbox) member() member {
	for _, m := range f.members() {
		if m.RaftAddr == f.names[0]+":9001" {
			return m
		}
	}
	f.e.Fatalf("%s is not among %v", f.names[0], f.members())
	return member{}
}

// awaitLedger waits until the containers are the voters of one ledger, and each can prove the first
// one's write.
func (e *engine) awaitLedger() {
	e.Helper()
	for _, f := range e.folders {
		testkit.AwaitSuccess(e.T, f.ready)
	}
	testkit.AwaitSuccess(e.T, func() error {
		members := e.folders[0].members()
		for _, m := range members {
			if !m.Voter || !m.Healthy || len(members) != len(e.folders) {
				return fmt.Errorf("the members are %+v", members)
			}
		}
		return nil
	})
	key := fmt.Sprint("starts/", e.started)
	e.folders[0].must("scribe put " + key + " hello")
	for _, f := range e.folders {
		f.must("scribe verify " + key)
	}
}

// exercise forms a ledger and tiers it. It then restarts the leader, and finally every node, at new
// addresses.
func (e *engine) exercise(bucket string) {
	for _, f := range e.folders {
		f.start()
	}
	e.awaitLedger()
	first := e.folders[0]
	first.must("scribe put cold hello")
	first.must("scribe seal")
	e.Log(first.must("scribe tier"), "\n", first.must("scribe tier evict"))
	if sh(e.T, `find "$1" -type f -path '*segments*'`, bucket) == "" {
		e.Error("the bucket has no segment")
	}
	leader := first
	for _, f := range e.folders {
		if f.member().Role == "leader" {
			leader = f
		}
	}
	leader.stop(syscall.SIGKILL)
	leader.start()
	e.awaitLedger()
	for _, f := range e.folders {
		f.stop(syscall.SIGTERM)
	}
	for _, f := range e.folders {
		f.start()
	}
	e.awaitLedger()
	for _, f := range e.folders {
		f.must("scribe verify cold")
	}
	e.Log(first.must("scribe-node health"), "\n", first.must("scribe status"))
}
