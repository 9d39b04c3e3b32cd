package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
)

// ForgeValue edits a value in the only segment of a data directory and keeps the checksums valid.
func ForgeValue(t *testing.T, dir, key string) (undo func()) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	names, err := filepath.Glob(filepath.Join(dir, "segments", "*.seg"))
	if len(names) != 1 {
		t.Fatalf("segments: %v, %v", names, err)
	}
	was, err := os.ReadFile(names[0])
	must(err)
	forged := bytes.Clone(was)
	_, err = audit.Forge(forged, []byte(key))
	must(err)
	must(os.WriteFile(names[0], forged, 0o600))
	return func() { must(os.WriteFile(names[0], was, 0o600)) }
}

// MakeLedger returns the data directory and entries of a killed node that has segments, a trimmed
// log and unsealed entries.
func MakeLedger(t *testing.T) (dir string, entries []Entry) {
	t.Helper()
	// Disable compaction, since an interrupted one leaves an unreferenced file.
	o := Options{Dir: filepath.Join(t.TempDir(), "data"), Env: NoCompaction()}
	s := Start(t, o)
	for i := range 60 {
		value := fmt.Sprintf("value %d ", i)
		if i%3 > 0 {
			value += string(Noise(40<<10, fmt.Sprint(i)))
		}
		s.Do("PUT", fmt.Sprintf("/v1/kv/k%02d", i%25), []byte(value)).WantStatus(201)
	}
	s.Seal()
	for i := range 12 {
		s.Put(fmt.Sprintf("late%02d", i), fmt.Sprintf("late %d", i))
	}
	s.Del("late03")
	entries = s.Replay()
	if s.Status().FirstIndex == 1 {
		t.Fatal("no log file was dropped")
	}
	s.Kill()
	return o.Dir, entries
}

// FlipBit flips one bit of a file.
func FlipBit(t *testing.T, name string, offset int64) {
	t.Helper()
	EditFile(t, name, func(b []byte) []byte {
		b[offset] ^= 1 << (offset % 8)
		return b
	})
}

// Finding is one item of the fsck report, as documented.
type Finding struct {
	Severity, Kind, File, Section, Problem, Lost, Do string
	Offset                                           int64
}

// ParseCorruptions returns the corruption findings in the output of fsck --json.
func ParseCorruptions(t *testing.T, code int, out, stderr string) (corruptions []Finding) {
	t.Helper()
	var report struct {
		Clean    bool
		Findings []Finding
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil || report.Clean != (code == 0) {
		t.Fatalf("exit %d, %v, %s, %s", code, err, out, stderr)
	}
	for _, f := range report.Findings {
		if f.Severity == "damage" {
			corruptions = append(corruptions, f)
		}
	}
	return corruptions
}

// corruptCopy is an element of `damaged` in /health.
type corruptCopy struct{ Segment, What, Problem string }

// CorruptCopies returns the corrupt copies that /health lists. healthy is false while the node is
// not serving, for example without a leader.
func (s *Process) CorruptCopies() (out []corruptCopy, healthy bool) {
	s.T.Helper()
	var h struct{ Damaged []corruptCopy }
	a := s.Get("/health")
	if err := json.Unmarshal(a.Body, &h); err != nil {
		s.T.Fatal(err)
	}
	return h.Damaged, a.Status == 200
}

// CorruptInPlace flips bits in a file that a process has open.
func CorruptInPlace(t *testing.T, name string, rnd *rand.Rand) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	size := FileSize(name)
	for range 16 {
		var b [1]byte
		at := rnd.Int64N(size)
		if _, err := f.ReadAt(b[:], at); err != nil {
			t.Fatal(err)
		}
		b[0] ^= 0x10
		if _, err := f.WriteAt(b[:], at); err != nil {
			t.Fatal(err)
		}
	}
}

// ReadThrough reads every key through a node by every route until all reads succeed. A read may
// fail meanwhile with 500 corrupt, 503 or a connection error, but never with a wrong value or 404.
func (c *Cluster) ReadThrough(p *Peer, values map[string]string) {
	c.T.Helper()
	client := NewHTTPClient(c.T)
	var mu sync.Mutex
	failed := make(map[string]int)
	var reading sync.WaitGroup
	for key, value := range values {
		for _, path := range []string{"/v1/kv/" + key, "/v1/kv/" + key + "?consistency=stale", "/v1/history/" + key + "?values=1",
			"/verify/" + key, "/v1/entries"} {
			reading.Go(func() {
				Eventually(c.T, func() string {
					a, _, err := p.Attempt(client, WaitTimeout, "GET", path, nil)
					switch {
					case err != nil:
					case a.Status == 200 && (!strings.HasPrefix(path, "/v1/kv/") || string(a.Body) == value):
						return ""
					case a.Status == 200 || a.Status == 404:
						c.T.Errorf("%s: status %d, %d bytes: %.100q", a.What, a.Status, len(a.Body), a.Body)
						return ""
					}
					what := "no answer"
					if err == nil {
						what = fmt.Sprintf("status %d", a.Status)
					}
					mu.Lock()
					defer mu.Unlock()
					failed[what]++
					return what
				})
			})
		}
	}
	reading.Wait()
	if len(failed) > 0 {
		c.T.Logf("reads that failed until they succeeded: %v", failed)
	}
}
