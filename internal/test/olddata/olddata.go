package olddata

import (
	"archive/tar"
	"compress/gzip"
	"embed"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

//go:embed testdata/*.tar.gz
var packed embed.FS

// A Set identifies the data of one ledger.
type Set struct {
	Level   int // the ledger's feature level, and the highest one that its programs supported
	Members int // 1 or 3
}

// Sets lists all sets, with the commit whose programs wrote each.
var Sets = []Set{
	{Level: 0, Members: 1},  // 866ec82
	{Level: 0, Members: 3},  // 866ec82
	{Level: 4, Members: 1},  // ed628fb
	{Level: 5, Members: 1},  // aeb3a48
	{Level: 7, Members: 1},  // 233f2cf
	{Level: 9, Members: 1},  // 45b4bd4
	{Level: 9, Members: 3},  // 45b4bd4
	{Level: 10, Members: 1}, // 3c7cb96
	{Level: 11, Members: 1}, // 7762133
}

// String returns the set's name, such as "cluster-9".
func (s Set) String() string {
	if s.Members == 1 {
		return fmt.Sprint("single-", s.Level)
	}
	return fmt.Sprint("cluster-", s.Level)
}

// RaftAddr returns the address that a cluster has recorded for member id. A test that listens there
// must call ReservePorts first. A single node can start at any address.
func (s Set) RaftAddr(id int) string { return fmt.Sprint("127.0.0.1:", 7100+10*s.Level+id) }

// InitialCluster returns the value of --initial-cluster with which a cluster was bootstrapped.
func (s Set) InitialCluster() string {
	var members []string
	for id := 1; id <= s.Members; id++ {
		members = append(members, fmt.Sprint(id, "=", s.RaftAddr(id)))
	}
	return strings.Join(members, ",")
}

// ReservePorts waits until no other test, in any process, uses a cluster's Raft addresses, and
// reserves them until the test ends. Call it before starting a node, so that the node stops first.
func (s Set) ReservePorts(t testing.TB) {
	t.Helper()
	deadline := time.Now().Add(5 * time.Minute)
	for {
		// No member has the id 0, so its port serves as the lock.
		lock, err := net.Listen("tcp", s.RaftAddr(0))
		if err == nil {
			t.Cleanup(func() { testkit.NoError(t, lock.Close()) })
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("reserve the ports of %s: %v", s, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// Unpack copies the set to a temporary directory of the test, and returns that directory.
func (s Set) Unpack(t testing.TB) string {
	t.Helper()
	file, err := packed.Open("testdata/" + s.String() + ".tar.gz")
	testkit.NoError(t, err)
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	testkit.NoError(t, err)

	dir := t.TempDir()
	files := tar.NewReader(unzipped)
	for {
		header, err := files.Next()
		if err == io.EOF {
			return dir
		}
		testkit.NoError(t, err)
		name := filepath.Join(dir, header.Name)
		if header.Typeflag == tar.TypeDir {
			testkit.NoError(t, os.MkdirAll(name, 0o700))
			continue
		}
		data, err := io.ReadAll(files)
		testkit.NoError(t, err)
		testkit.NoError(t, os.WriteFile(name, data, 0o600))
	}
}
