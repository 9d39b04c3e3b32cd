package security

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func withReadLog(file string) []string {
	return append(e2e.SmallFiles(), "SCRIBE_ACCESS_READ_LOG_FILE="+file)
}

// awaitReaders waits until scribe readers lists exactly the requests with the given ids.
func awaitReaders(t *testing.T, s *e2e.Process, args []string, want ...string) {
	t.Helper()
	e2e.Eventually(t, func() string {
		code, out, stderr := e2e.Run(t, nil, "scribe", append([]string{"readers", "--json", "--endpoint", s.URL("")}, args...)...)
		var got []string
		for line := range strings.Lines(out) {
			var read struct {
				RequestID string `json:"request_id"`
				All       bool
			}
			testkit.NoError(t, json.Unmarshal([]byte(line), &read))
			if read.All {
				read.RequestID = "backup"
			}
			got = append(got, read.RequestID)
		}
		if code != 0 || !slices.Equal(got, want) {
			return fmt.Sprintf("exit status %d with %q, want %q\n%s", code, got, want, stderr)
		}
		return ""
	})
}

func getWithID(s *e2e.Process, key, id string) *e2e.Response {
	return s.Get("/v1/kv/"+key, "X-Request-Id", id)
}

func TestReadLogOnFullDisk(t *testing.T) {
	t.Parallel()
	disk := e2e.MountSmallDisk(t, "1m")
	file := disk.Outside("reads.log")
	s := e2e.Start(t, e2e.Options{Env: withReadLog(file)})
	awaitHealth := func(isFailing bool) {
		testkit.Await(t, "/health follows the disk", func() bool {
			return strings.Contains(string(s.Get("/health").WantStatus(200).Body), "read_log_unavailable") == isFailing
		})
	}
	s.Put("k", "v")
	disk.Fill(t)
	getWithID(s, "k", "queued").WantStatus(200)
	awaitHealth(true)
	getWithID(s, "k", "rejected").WantProblem(503, "read_log_unavailable")
	if n := s.Metric("scribe_read_log_rejected_total"); n != 1 {
		t.Errorf("%v rejections are counted", n)
	}
	s.Put("k", "written meanwhile")
	disk.Free(t)
	awaitHealth(false)
	getWithID(s, "k", "resumed").WantBody("written meanwhile")
	awaitReaders(t, s, []string{"k", file}, "queued", "resumed")
}

func TestReadLogAcrossRestore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, readerFile, backup := filepath.Join(dir, "reads.log"), filepath.Join(dir, "reader.log"), filepath.Join(dir, "backup")
	s := e2e.Start(t, e2e.Options{Env: withReadLog(file)})
	s.AwaitSigned()
	s.Put("kept", "v")
	getWithID(s, "kept", "before").WantStatus(200)
	s.CLI(0, "backup", backup)
	var lastLost uint64
	for range 10 {
		lastLost = s.Put("lost", "v").Seq
	}
	s.Get("/v1/history/lost?values=1").WantStatus(200)
	s.Stop()

	reader := e2e.Start(t, e2e.Options{Env: withReadLog(readerFile), Args: []string{"--read-only", "--bucket", backup}})
	getWithID(reader, "kept", "archive").WantStatus(200)
	reader.Stop()

	s = e2e.Start(t, e2e.Options{Env: withReadLog(file), Args: []string{"--restore-from", backup}})
	s.VerifierKeys() // waits for the new origin
	for seq := uint64(0); seq < lastLost; {
		seq = s.Put("reused", "v").Seq
	}
	getWithID(s, "reused", "after").WantStatus(200)
	awaitReaders(t, s, []string{"reused", file, readerFile}, "after")
	awaitReaders(t, s, []string{"kept", file, readerFile}, "before", "backup", "archive")

	// After a second restore, the ledger no longer lists its first origin.
	s.CLI(0, "backup", backup+"2")
	s.Stop()
	s = e2e.Start(t, e2e.Options{Env: e2e.SmallFiles(), Args: []string{"--restore-from", backup + "2"}})
	s.VerifierKeys()
	awaitReaders(t, s, []string{"kept", file}, "before", "backup", "backup")
	s.CLI(1, "readers", "kept", filepath.Join(dir, "absent"), file)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is not private: %v, %v", info, err)
	}
}

func TestReadLogOnFollower(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	fileOf := func(p *e2e.Peer) string { return filepath.Join(dir, fmt.Sprint(p.ID, ".log")) }
	c := e2e.NewCluster(t, e2e.ClusterOptions{})
	for _, p := range c.Nodes {
		p.Start(withReadLog(fileOf(p))...)
	}
	c.AwaitReady(c.Nodes...)
	follower := c.Except(c.Leader())[0]
	follower.AwaitSigned()
	follower.Put("k", "v")
	getWithID(follower.Process, "k", "follower").WantStatus(200)
	awaitReaders(t, follower.Process, []string{"k", fileOf(follower)}, "follower")
}
