package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// inspectLog returns the result of Inspect and the live entries derived from the visited records.
func inspectLog(t testing.TB, mem *vfs.Mem) (*Inspection, []raft.Entry) {
	t.Helper()
	before := contents(t, mem)
	var entries []raft.Entry
	in, err := Inspect(InspectOptions{FS: mem, Dir: testDir, Visit: func(r *Record) error {
		if r.Type != "entry" || r.Torn {
			return nil
		}
		for len(entries) > 0 && entries[len(entries)-1].Index >= r.Index {
			entries = entries[:len(entries)-1]
		}
		e := raft.Entry{Index: r.Index, Term: r.Term, Kind: r.Kind}
		if len(r.Data) > 0 {
			e.Data = slices.Clone(r.Data)
		}
		entries = append(entries, e)
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	if after := contents(t, mem); !slices.EqualFunc(before, after, func(a, b []byte) bool { return bytes.Equal(a, b) }) {
		t.Fatal("the inspection changed something")
	}
	return in, entries
}

// contents returns the names and contents of all files.
func contents(t testing.TB, mem *vfs.Mem) (all [][]byte) {
	t.Helper()
	names, err := mem.List(testDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		b, err := vfs.ReadFile(mem, testDir+"/"+name, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, []byte(name), b)
	}
	return all
}

// compareWithOpen checks that Inspect and Open agree on the same files.
func compareWithOpen(t testing.TB, mem *vfs.Mem) error {
	t.Helper()
	in, entries := inspectLog(t, mem)
	l, err := Open(Options{FS: crashAll(mem), Dir: testDir, Owner: testOwner, FileBytes: 4096})
	var corrupt *vfs.CorruptError
	if errors.As(err, &corrupt) {
		if len(in.Faults) == 0 {
			return fmt.Errorf("Open returned %w, but Inspect found no fault", err)
		}
		for _, f := range in.Faults {
			if f.File == corrupt.File && f.Offset == corrupt.Offset {
				return nil
			}
		}
		return fmt.Errorf("Open returned %w, but Inspect found %+v", err, in.Faults)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if len(in.Faults) > 0 {
		return fmt.Errorf("Open finds nothing, Inspect %+v", in.Faults)
	}
	if in.First != l.FirstIndex() || in.Last != l.LastIndex() || in.Hard != l.HardState() || in.Owner != l.Owner() {
		return fmt.Errorf("entries %d to %d, %+v, %v; Open has %d to %d, %+v, %v", in.First, in.Last, in.Hard, in.Owner,
			l.FirstIndex(), l.LastIndex(), l.HardState(), l.Owner())
	}
	want, err := allEntries(l)
	if err != nil {
		return err
	}
	for _, e := range want {
		if term, ok := in.Term(e.Index); !ok || term != e.Term {
			return fmt.Errorf("entry %d has term %d, %v; Open has %d", e.Index, term, ok, e.Term)
		}
	}
	if n := len(entries) - len(want); n >= 0 { // the first file may still contain records of trimmed entries
		entries = entries[n:]
	}
	return sameEntries(entries, want)
}

// TestInspectAgreesWithOpen flips bits throughout every file. If Open rejects the log, Inspect must
// report a fault at the same offset. Otherwise Inspect must report no faults and the same entries.
func TestInspectAgreesWithOpen(t *testing.T) {
	for _, closed := range []bool{true, false} {
		mem, _ := writeSampleLog(t, ByPwrite, closed)
		if err := compareWithOpen(t, mem); err != nil {
			t.Fatalf("undamaged: %v", err)
		}
		for _, file := range append(logFiles(t, mem), originName) {
			info, err := mem.Stat(testDir + "/" + file)
			if err != nil {
				t.Fatal(err)
			}
			step := int64(3)
			if !closed || testing.Short() {
				step = 13
			}
			for off := int64(0); off < info.Size; off += step {
				corrupted := crashAll(mem)
				flip(t, corrupted, file, off, 1<<(off%8))
				if err := compareWithOpen(t, corrupted); err != nil {
					t.Fatalf("closed %v, %s at %d: %v", closed, file, off, err)
				}
			}
		}
	}
}

// TestInspectAfterCrash checks that Inspect and Open find the same log, and no corruption, after
// any crash.
func TestInspectAfterCrash(t *testing.T) {
	mem, _ := writeSampleLog(t, ByPwrite, false)
	for seed := range uint64(50) {
		crashed := mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rand.New(rand.NewPCG(seed, 1))})
		if err := compareWithOpen(t, crashed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// TestInspectContinuesAfterCorruption corrupts three entries in two files. Inspect must report each
// lost entry and visit all others.
func TestInspectContinuesAfterCorruption(t *testing.T) {
	mem, _ := writeSampleLog(t, ByPwrite, true)
	var places []Record
	if _, err := Inspect(InspectOptions{FS: mem, Dir: testDir, Visit: func(r *Record) error {
		if r.Type == "entry" {
			r.Data = nil
			places = append(places, *r)
		}
		return nil
	}}); err != nil {
		t.Fatal(err)
	}
	_, whole := inspectLog(t, mem)
	hit := map[uint64]bool{}
	for _, r := range []Record{places[0], places[2], places[len(places)-1]} {
		flip(t, mem, r.File[len(testDir)+1:], r.Offset+recordHead+entryHead+3, 1)
		hit[r.Index] = true
	}
	in, entries := inspectLog(t, mem)
	if len(in.Faults) != 3 {
		t.Fatalf("%d faults: %+v", len(in.Faults), in.Faults)
	}
	for _, f := range in.Faults {
		if f.FirstLost != f.LastLost || !hit[f.FirstLost] {
			t.Errorf("%s at %d: entries %d to %d are lost", f.File, f.Offset, f.FirstLost, f.LastLost)
		}
	}
	var want []raft.Entry
	for _, e := range whole {
		if !hit[e.Index] {
			want = append(want, e)
		}
	}
	if err := sameEntries(entries, want); err != nil {
		t.Error(err)
	}
}

// TestInspectFindsFiles checks that missing, foreign, swapped, truncated and wrongly owned files
// are reported.
func TestInspectFindsFiles(t *testing.T) {
	at := func(name string) string { return testDir + "/" + name }
	for name, tc := range map[string]struct {
		change func(t *testing.T, mem *vfs.Mem, logs []string) (file string)
	}{
		"missing in the middle": {func(t *testing.T, mem *vfs.Mem, logs []string) string {
			testkit.NoError(t, mem.Remove(at(logs[1])))
			return logs[1]
		}},
		"missing at the beginning": {func(t *testing.T, mem *vfs.Mem, logs []string) string {
			testkit.NoError(t, mem.Remove(at(logs[0])))
			return logs[0]
		}},
		"no origin": {func(t *testing.T, mem *vfs.Mem, logs []string) string {
			testkit.NoError(t, mem.Remove(at(originName)))
			return logName(1)
		}},
		"swapped": {func(t *testing.T, mem *vfs.Mem, logs []string) string {
			testkit.NoError(t, mem.Rename(at(logs[0]), at("x")))
			testkit.NoError(t, mem.Rename(at(logs[1]), at(logs[0])))
			testkit.NoError(t, mem.Rename(at("x"), at(logs[1])))
			return logs[0]
		}},
		"short": {func(t *testing.T, mem *vfs.Mem, logs []string) string {
			f, err := mem.OpenRW(at(logs[1]))
			testkit.NoError(t, err)
			defer f.Close()
			testkit.NoError(t, f.Truncate(1000))
			return logs[1]
		}},
		"empty": {func(t *testing.T, mem *vfs.Mem, logs []string) string {
			f, err := mem.OpenRW(at(logs[1]))
			testkit.NoError(t, err)
			defer f.Close()
			testkit.NoError(t, f.Truncate(0))
			return logs[1]
		}},
	} {
		t.Run(name, func(t *testing.T) {
			mem, _ := writeSampleLog(t, ByPwrite, true)
			file := tc.change(t, mem, logFiles(t, mem))
			in, _ := inspectLog(t, mem)
			if !slices.ContainsFunc(in.Faults, func(f Fault) bool { return f.File == at(file) }) {
				t.Errorf("%s is not named: %+v", file, in.Faults)
			}
			if err := compareWithOpen(t, mem); err != nil {
				t.Error(err)
			}
		})
	}
	mem, _ := writeSampleLog(t, ByPwrite, true)
	f, err := mem.Create(at("notes.txt"))
	testkit.NoError(t, err)
	f.Close()
	if in, _ := inspectLog(t, mem); len(in.Faults) > 0 || len(in.Foreign) != 1 || in.Foreign[0] != "notes.txt" {
		t.Errorf("a foreign file: %+v, %v", in.Faults, in.Foreign)
	}
	other := testOwner
	other.Node++
	in, err := Inspect(InspectOptions{FS: mem, Dir: testDir, Owner: &other})
	if err != nil || len(in.Faults) == 0 {
		t.Errorf("another owner: %+v, %v", in, err)
	}
	if _, err := Inspect(InspectOptions{FS: mem, Dir: "nowhere"}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no directory: %v", err)
	}
}

// TestInspectTorn checks that a batch without its marker is reported as torn and not as a fault.
func TestInspectTorn(t *testing.T) {
	mem, _ := writeSampleLog(t, ByPwrite, true)
	var last Record
	if _, err := Inspect(InspectOptions{FS: mem, Dir: testDir, Visit: func(r *Record) error {
		if r.Type == "marker" {
			last = *r
		}
		return nil
	}}); err != nil {
		t.Fatal(err)
	}
	f, err := mem.OpenRW(last.File)
	testkit.NoError(t, err)
	_, err = f.WriteAt(make([]byte, markerSize+noteSize), last.Offset)
	testkit.NoError(t, err)
	testkit.NoError(t, f.Close())
	torn := 0
	in, err := Inspect(InspectOptions{FS: mem, Dir: testDir, Visit: func(r *Record) error {
		if r.Torn {
			torn++
		}
		return nil
	}})
	if err != nil || torn == 0 || in.Tail != TailTorn || len(in.Faults) > 0 {
		t.Fatalf("%d torn records, tail %v, %+v, %v", torn, in.Tail, in.Faults, err)
	}
	if err := compareWithOpen(t, mem); err != nil {
		t.Error(err)
	}
}

// TestInspectFileOfOtherOwner covers a file with a valid header from another member's log.
func TestInspectFileOfOtherOwner(t *testing.T) {
	mem, _ := writeSampleLog(t, ByPwrite, true)
	name := testDir + "/" + logFiles(t, mem)[1]
	f, err := mem.OpenRW(name)
	testkit.NoError(t, err)
	defer f.Close()
	size, err := f.Size()
	testkit.NoError(t, err)
	b := make([]byte, size)
	_, err = f.ReadAt(b, 0)
	testkit.NoError(t, err)
	h, err := decodeHeader(name, b)
	testkit.NoError(t, err)
	h.owner.Node++
	_, err = f.WriteAt(h.encode(), 0)
	testkit.NoError(t, err)
	in, _ := inspectLog(t, mem)
	if !slices.ContainsFunc(in.Faults, func(f Fault) bool { return f.File == name && f.Offset == ownerOffset }) {
		t.Errorf("%+v", in.Faults)
	}
	if err := compareWithOpen(t, mem); err != nil {
		t.Error(err)
	}
}
