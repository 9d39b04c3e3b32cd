package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// makeLedger returns the data directory and entries of a killed node that has segments, a trimmed
// log and unsealed entries.
func makeLedger(t *testing.T) (dir string, entries []entry) {
	t.Helper()
	// Disable compaction, since an interrupted one leaves an unreferenced file.
	o := options{dir: filepath.Join(t.TempDir(), "data"), env: noCompaction()}
	s := start(t, o)
	for i := range 60 {
		value := fmt.Sprintf("value %d ", i)
		if i%3 > 0 {
			value += string(noise(40<<10, fmt.Sprint(i)))
		}
		s.do("PUT", fmt.Sprintf("/v1/kv/k%02d", i%25), []byte(value)).wantStatus(201)
	}
	s.seal()
	for i := range 12 {
		s.put(fmt.Sprintf("late%02d", i), fmt.Sprintf("late %d", i))
	}
	s.del("late03")
	entries = s.replay()
	if s.status().FirstIndex == 1 {
		t.Fatal("no log file was dropped")
	}
	s.kill()
	return o.dir, entries
}

// flipBit flips one bit of a file.
func flipBit(t *testing.T, name string, offset int64) {
	t.Helper()
	editFile(t, name, func(b []byte) []byte {
		b[offset] ^= 1 << (offset % 8)
		return b
	})
}

// outcome records how a node reacted to corruption: by failing to start, or with failed reads.
type outcome struct {
	startErr string
	corrupt  int
	rebuilt  bool // the node has rebuilt derived data
}

// readCorruptDir starts a node on a corrupt directory and reads every entry through every route.
// Each response must be correct or 500 corrupt: never wrong data, 404 or another error.
func readCorruptDir(t *testing.T, dir string, entries []entry) (out outcome) {
	t.Helper()
	s := launch(t, options{dir: dir, env: smallFiles()})
	up := make(chan struct{})
	go func() {
		defer close(up)
		for {
			_, grown := s.log.find("  Try:")
			if grown == nil {
				return
			}
			select {
			case <-grown:
			case <-s.done:
				return
			}
		}
	}()
	<-up
	if _, grown := s.log.find("  Try:"); grown != nil {
		if code := s.wait(); code != 1 {
			t.Fatalf("exit status %d:\n%s", code, s.log)
		}
		lines := strings.Split(strings.TrimSpace(s.log.String()), "\n")
		out.startErr = lines[len(lines)-1]
		return out
	}
	s.awaitReady()
	defer s.kill()
	// ok reports whether the response should be checked. It counts corruption errors.
	ok := func(a *response) bool {
		t.Helper()
		if a.status == 500 {
			p := a.wantProblem(500, "corrupt")
			if !strings.Contains(p.Detail, "offset") {
				t.Errorf("%s: no offset in %q", a.what, p.Detail)
			}
			out.corrupt++
			return false
		}
		a.wantStatus(200)
		return true
	}
	newest := make(map[string]*entry)
	for i := range entries {
		e := &entries[i]
		if e.Op == "segment" {
			continue
		}
		key := e.key(t)
		newest[key] = e
		if e.Op == "put" {
			if a := s.get(fmt.Sprintf("/v1/kv/%s?seq=%d", key, e.Seq)); ok(a) {
				a.wantBody(e.value(t))
			}
		}
		if a := s.get(fmt.Sprintf("/verify/%s?seq=%d", key, e.Seq)); ok(a) {
			var p proof
			a.decode(&p)
			p.check(t, e)
		}
	}
	live := 0
	for key, e := range newest {
		if e.Op == "put" {
			live++
			if a := s.get("/v1/kv/" + key); ok(a) {
				a.wantBody(e.value(t))
			}
		}
		if a := s.get("/v1/history/" + key); ok(a) {
			var l list
			a.decode(&l)
			want := countMatching(entries, func(e *entry) bool { return e.key(t) == key })
			if len(l.Entries) != want {
				t.Fatalf("%d versions of %s, not %d", len(l.Entries), key, want)
			}
		}
	}
	for _, query := range []string{"", "?reverse=1"} {
		if a := s.get("/v1/range" + query); ok(a) {
			var l list
			a.decode(&l)
			if len(l.Entries) != live {
				t.Fatalf("%d keys in a range, not %d", len(l.Entries), live)
			}
			for i := range l.Entries {
				e := &l.Entries[i]
				if e.value(t) != newest[e.key(t)].value(t) {
					t.Fatalf("key %s has the wrong value", e.key(t))
				}
			}
		}
	}
	for from := range entries {
		if a := s.get(fmt.Sprintf("/v1/entries?limit=1&from=%d", from)); ok(a) {
			var l list
			a.decode(&l)
			if !bytes.Equal(l.Entries[0].record(t), entries[from].record(t)) {
				t.Fatalf("entry %d differs", from)
			}
		}
	}
	// A stream in progress is aborted at the corruption, and everything before that is correct.
	resp, err := s.try(plainClient(), "GET", "/v1/entries", nil, "Accept", "application/x-ndjson")
	switch {
	case err != nil:
		out.corrupt++
	case ok(resp):
		d := json.NewDecoder(bytes.NewReader(resp.body))
		for i := range entries {
			var e entry
			if err := d.Decode(&e); err != nil || !bytes.Equal(e.record(t), entries[i].record(t)) {
				t.Fatalf("line %d: %v", i, err)
			}
		}
	}
	out.rebuilt = strings.Contains(s.log.String(), "has been rebuilt")
	return out
}

// TestFlippedBitInSegment flips bits throughout a segment file.
func TestFlippedBitInSegment(t *testing.T) {
	dir, entries := makeLedger(t)
	rnd := rand.New(rand.NewPCG(7, 7))
	segments := globFiles(t, dir, "segments/*")
	size := fileSize(segments[0])
	// Sample the data blocks evenly and the metadata at the end of the file more densely.
	var offsets []int64
	for i := range int64(8) {
		offsets = append(offsets, size*i/8+rnd.Int64N(size/8))
	}
	for back := int64(1); back < 4<<10 && back < size; back = back*3/2 + rnd.Int64N(9) + 1 {
		offsets = append(offsets, size-back)
	}
	rejections := 0
	for i, offset := range offsets {
		if raceEnabled && i%4 > 0 {
			continue
		}
		corrupted := copyDir(t, dir)
		name := globFiles(t, corrupted, "segments/*")[0]
		flipBit(t, name, offset)
		got := readCorruptDir(t, corrupted, entries)
		if got.startErr != "" {
			rejections++
			if !strings.Contains(got.startErr, filepath.Base(name)) || !strings.Contains(got.startErr, "offset") {
				t.Errorf("offset %d: the startup error has no location: %s", offset, got.startErr)
			}
		} else if got.corrupt == 0 && !got.rebuilt {
			t.Errorf("offset %d of %d: corruption neither detected nor repaired", offset, size)
		}
		if t.Failed() {
			t.FailNow()
		}
	}
	t.Logf("%d flips in %d bytes: %d failures to start", len(offsets), size, rejections)
}

// lastUsed returns the end of the data in a preallocated log file, rounded up to the record
// alignment.
func lastUsed(b []byte) int {
	return (len(bytes.TrimRight(b, "\x00")) + 7) &^ 7
}

// TestFlippedBitInLog flips bits throughout the log files, except in the last batch. The node must
// fail to start and report the location.
func TestFlippedBitInLog(t *testing.T) {
	dir, _ := makeLedger(t)
	rnd := rand.New(rand.NewPCG(8, 8))
	for i, name := range globFiles(t, dir, "wal/0*.log") {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		used := lastUsed(b) - 1024
		if used < 1024 {
			continue
		}
		for _, offset := range []int{rnd.IntN(128), 128 + rnd.IntN(200), used / 3, used / 2, used * 2 / 3, rnd.IntN(used), used} {
			corrupted := copyDir(t, dir)
			file := globFiles(t, corrupted, "wal/0*.log")[i]
			flipBit(t, file, int64(offset))
			got := readCorruptDir(t, corrupted, nil)
			if !strings.Contains(got.startErr, filepath.Base(file)) || !strings.Contains(got.startErr, "offset") {
				t.Fatalf("%s, offset %d of %d: %q", filepath.Base(file), offset, used, got.startErr)
			}
		}
	}
}

// TestTornTail checks that the remains of an incomplete write are truncated and that all
// acknowledged entries survive.
func TestTornTail(t *testing.T) {
	dir, entries := makeLedger(t)
	names := globFiles(t, dir, "wal/0*.log")
	name := filepath.Base(names[len(names)-1])
	for what, tail := range map[string]func(used []byte) []byte{
		"noise":                func([]byte) []byte { return noise(300, "tail") },
		"a length of 4 GiB":    func([]byte) []byte { return bytes.Repeat([]byte{0xff}, 16) },
		"a record from before": func(used []byte) []byte { return bytes.Clone(used[128:][:4096]) },
		"half a record":        func(used []byte) []byte { return bytes.Clone(used[len(used)-200:][:100]) },
		"a distant page":       func([]byte) []byte { return append(make([]byte, 8192), noise(100, "page")...) },
	} {
		torn := copyDir(t, dir)
		editFile(t, filepath.Join(torn, "wal", name), func(b []byte) []byte {
			end := lastUsed(b)
			copy(b[end:], tail(b[:end]))
			return b
		})
		got := readCorruptDir(t, torn, entries)
		if got.startErr != "" || got.corrupt != 0 {
			t.Fatalf("%s: startup error %q, %d corruption errors", what, got.startErr, got.corrupt)
		}
		// The node can append after the truncation.
		s := start(t, options{dir: torn, env: smallFiles()})
		r := s.put("after", what)
		s.kill()
		s = start(t, options{dir: torn, env: smallFiles()})
		s.get("/v1/kv/after").wantStatus(200).wantHeader("X-Scribe-Seq", fmt.Sprint(r.Seq))
		s.replay()
		s.kill()
	}
}
