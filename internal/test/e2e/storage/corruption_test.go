package storage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// outcome records how a node reacted to corruption: by failing to start, or with failed reads.
type outcome struct {
	startErr string
	corrupt  int
	rebuilt  bool // the node has rebuilt derived data
}

// readCorruptDir starts a node on a corrupt directory and reads every entry through every route.
// Each response must be correct or 500 corrupt: never wrong data, 404 or another error.
func readCorruptDir(t *testing.T, dir string, entries []e2e.Entry) (out outcome) {
	t.Helper()
	// A compaction could replace the corrupt file before it is read.
	s := e2e.Launch(t, e2e.Options{Dir: dir, Env: e2e.NoCompaction()})
	up := make(chan struct{})
	go func() {
		defer close(up)
		for {
			_, grown := s.Log.Find("  Try:")
			if grown == nil {
				return
			}
			select {
			case <-grown:
			case <-s.Done:
				return
			}
		}
	}()
	<-up
	if _, grown := s.Log.Find("  Try:"); grown != nil {
		if code := s.Wait(); code != 1 {
			t.Fatalf("exit status %d:\n%s", code, s.Log)
		}
		lines := strings.Split(strings.TrimSpace(s.Log.String()), "\n")
		out.startErr = lines[len(lines)-1]
		return out
	}
	s.AwaitReady()
	defer s.Kill()
	// ok reports whether the response should be checked. It counts corruption errors.
	ok := func(a *e2e.Response) bool {
		t.Helper()
		if a.Status == 500 {
			p := a.WantProblem(500, "corrupt")
			if !strings.Contains(p.Detail, "offset") {
				t.Errorf("%s: no offset in %q", a.What, p.Detail)
			}
			out.corrupt++
			return false
		}
		a.WantStatus(200)
		return true
	}
	newest := make(map[string]*e2e.Entry)
	for i := range entries {
		e := &entries[i]
		if e.Op == "segment" {
			continue
		}
		key := e.DecodedKey(t)
		newest[key] = e
		if e.Op == "put" {
			if a := s.Get(fmt.Sprintf("/v1/kv/%s?seq=%d", key, e.Seq)); ok(a) {
				a.WantBody(e.DecodedValue(t))
			}
		}
		if a := s.Get(fmt.Sprintf("/verify/%s?seq=%d", key, e.Seq)); ok(a) {
			var p e2e.Proof
			a.Decode(&p)
			p.Check(t, e)
		}
	}
	live := 0
	for key, e := range newest {
		if e.Op == "put" {
			live++
			if a := s.Get("/v1/kv/" + key); ok(a) {
				a.WantBody(e.DecodedValue(t))
			}
		}
		if a := s.Get("/v1/history/" + key); ok(a) {
			var l e2e.List
			a.Decode(&l)
			want := e2e.CountMatching(entries, func(e *e2e.Entry) bool { return e.DecodedKey(t) == key })
			if len(l.Entries) != want {
				t.Fatalf("%d versions of %s, not %d", len(l.Entries), key, want)
			}
		}
	}
	for _, query := range []string{"", "?reverse=1"} {
		if a := s.Get("/v1/range" + query); ok(a) {
			var l e2e.List
			a.Decode(&l)
			if len(l.Entries) != live {
				t.Fatalf("%d keys in a range, not %d", len(l.Entries), live)
			}
			for i := range l.Entries {
				e := &l.Entries[i]
				if e.DecodedValue(t) != newest[e.DecodedKey(t)].DecodedValue(t) {
					t.Fatalf("key %s has the wrong value", e.DecodedKey(t))
				}
			}
		}
	}
	for from := range entries {
		if a := s.Get(fmt.Sprintf("/v1/entries?limit=1&from=%d", from)); ok(a) {
			var l e2e.List
			a.Decode(&l)
			if !bytes.Equal(l.Entries[0].Record(t), entries[from].Record(t)) {
				t.Fatalf("entry %d differs", from)
			}
		}
	}
	// A stream in progress is aborted at the corruption, and everything before that is correct.
	resp, err := s.Try(e2e.PlainClient(), "GET", "/v1/entries", nil, "Accept", "application/x-ndjson")
	switch {
	case err != nil:
		out.corrupt++
	case ok(resp):
		d := json.NewDecoder(bytes.NewReader(resp.Body))
		for i := range entries {
			var e e2e.Entry
			if err := d.Decode(&e); err != nil || !bytes.Equal(e.Record(t), entries[i].Record(t)) {
				t.Fatalf("line %d: %v", i, err)
			}
		}
	}
	out.rebuilt = strings.Contains(s.Log.String(), "has been rebuilt")
	return out
}

// TestFlippedBitInSegment flips bits throughout a segment file.
func TestFlippedBitInSegment(t *testing.T) {
	dir, entries := e2e.MakeLedger(t)
	rnd := rand.New(rand.NewPCG(7, 7))
	segments := e2e.GlobFiles(t, dir, "segments/*")
	size := e2e.FileSize(segments[0])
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
		if e2e.RaceEnabled && i%4 > 0 {
			continue
		}
		corrupted := e2e.CopyDir(t, dir)
		name := e2e.GlobFiles(t, corrupted, "segments/*")[0]
		e2e.FlipBit(t, name, offset)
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
	dir, _ := e2e.MakeLedger(t)
	rnd := rand.New(rand.NewPCG(8, 8))
	for i, name := range e2e.GlobFiles(t, dir, "wal/0*.log") {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		used := lastUsed(b) - 1024
		if used < 1024 {
			continue
		}
		for _, offset := range []int{rnd.IntN(128), 128 + rnd.IntN(200), used / 3, used / 2, used * 2 / 3, rnd.IntN(used), used} {
			corrupted := e2e.CopyDir(t, dir)
			file := e2e.GlobFiles(t, corrupted, "wal/0*.log")[i]
			e2e.FlipBit(t, file, int64(offset))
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
	dir, entries := e2e.MakeLedger(t)
	names := e2e.GlobFiles(t, dir, "wal/0*.log")
	name := filepath.Base(names[len(names)-1])
	for what, tail := range map[string]func(used []byte) []byte{
		"noise":                func([]byte) []byte { return e2e.Noise(300, "tail") },
		"a length of 4 GiB":    func([]byte) []byte { return bytes.Repeat([]byte{0xff}, 16) },
		"a record from before": func(used []byte) []byte { return bytes.Clone(used[128:][:4096]) },
		"half a record":        func(used []byte) []byte { return bytes.Clone(used[len(used)-200:][:100]) },
		"a distant page":       func([]byte) []byte { return append(make([]byte, 8192), e2e.Noise(100, "page")...) },
	} {
		torn := e2e.CopyDir(t, dir)
		e2e.EditFile(t, filepath.Join(torn, "wal", name), func(b []byte) []byte {
			end := lastUsed(b)
			copy(b[end:], tail(b[:end]))
			return b
		})
		got := readCorruptDir(t, torn, entries)
		if got.startErr != "" || got.corrupt != 0 {
			t.Fatalf("%s: startup error %q, %d corruption errors", what, got.startErr, got.corrupt)
		}
		// The node can append after the truncation.
		s := e2e.Start(t, e2e.Options{Dir: torn, Env: e2e.SmallFiles()})
		r := s.Put("after", what)
		s.Kill()
		s = e2e.Start(t, e2e.Options{Dir: torn, Env: e2e.SmallFiles()})
		s.Get("/v1/kv/after").WantStatus(200).WantHeader("X-Scribe-Seq", fmt.Sprint(r.Seq))
		s.Replay()
		s.Kill()
	}
}
