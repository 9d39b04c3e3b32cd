package fsck

import (
	"bytes"
	"crypto/sha256"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	stateHeaderBytes = len(stateMagic) + sha256.Size
	// gobTrustedBytes is what package gob allocates for a message or a slice before it finds that the
	// announced length is false. Only a file with a valid checksum gets that far.
	gobTrustedBytes = 10 << 20
	// allocatedPerStateByte allows for an empty record, which takes one byte in a file and 64 in a growing slice.
	allocatedPerStateByte = 512
)

// FuzzStateFile checks that a corrupt state file is rejected with a remedy, and that no accepted one lets
// a check pass over corruption that is newer than the state. With isForged, the file gets a valid
// checksum, so that the changes reach the decoder and the check.
func FuzzStateFile(f *testing.F) {
	a := makeGrownArchive(f)
	addStateSeeds(f, a.checked)
	f.Fuzz(func(t *testing.T, file []byte, isForged bool) {
		if isForged {
			file = withValidChecksum(file)
		}
		hasChecksum := len(file) >= stateHeaderBytes && bytes.Equal(file, withValidChecksum(file))
		allowed := len(file)
		if hasChecksum {
			allowed = gobTrustedBytes + allocatedPerStateByte*len(file)
		}
		disk := diskWithState(t, file)
		var state *State
		var err error
		testkit.CheckAllocBound(t, allowed, func() { state, err = LoadState(disk, "nightly") })
		if err != nil {
			hasRemedy := strings.Contains(err.Error(), "; delete it") || strings.Contains(err.Error(), "; name another file")
			if state != nil || !hasRemedy || !strings.Contains(err.Error(), "nightly") {
				t.Errorf("got %+v, %v, want only an error with the file's name and a remedy", state, err)
			}
			return
		}
		if len(file) > 0 && !hasChecksum {
			t.Fatal("a file without a valid checksum is accepted")
		}
		checkStateRoundTrip(t, state)
		a.checkVerdicts(t, state)
	})
}

func addStateSeeds(f *testing.F, checked *State) {
	whole := encodeState(f, checked)
	flipped := bytes.Clone(whole)
	flipped[len(flipped)/2] ^= 1
	otherVersion := bytes.Replace(whole, []byte("state 1"), []byte("state 2"), 1)
	for _, file := range [][]byte{nil, whole, flipped, otherVersion, whole[:len(whole)-1], whole[:stateHeaderBytes], whole[:5]} {
		f.Add(file, false)
		f.Add(file, true)
	}
	for _, change := range []func(*State){
		func(s *State) { *s = State{} },
		func(s *State) { s.Archive = "another" },
		func(s *State) { s.Runs = 0 },
		func(s *State) { s.Runs = math.MaxUint64 },
		func(s *State) { s.Size = 0 },
		func(s *State) { s.Size *= 2 },
		func(s *State) { s.Size = math.MaxUint64 },
		func(s *State) { s.Root = merkle.Hash{} },
		func(s *State) { s.Segments = nil },
		func(s *State) { s.Names = nil },
		func(s *State) { s.Records = []savedRecord{{Seq: math.MaxUint64}, {}} },
		func(s *State) { s.Keys = map[erasure.KeyID]bool{{}: true} },
		func(s *State) { s.Erased = map[erasure.SubjectID]uint32{{}: 1} },
	} {
		changed := *checked
		change(&changed)
		f.Add(encodeState(f, &changed), true)
	}

	// The map announces 2^24 names instead of 1. Its name is shorter by as much as its count is longer.
	oneName := encodeState(f, &State{Runs: 1, Names: map[string]bool{"abcdef": true}})
	f.Add(bytes.Replace(oneName, []byte("\x01\x06abcdef"), []byte("\xfc\x01\x00\x00\x00\x02ab"), 1), true)
}

// A grownArchive has had a clean check, and then another publication.
type grownArchive struct {
	checked *State // before the last publication
	whole   *State // from a check of everything in intact
	intact  objstore.Store
	corrupt map[string]objstore.Store // by the new object that is corrupt
}

func makeGrownArchive(t testing.TB) *grownArchive {
	a := &grownArchive{intact: objstore.NewMem(objstore.MemOptions{}), corrupt: make(map[string]objstore.Store)}
	w := buckettest.New(t, a.intact, buckettest.Options{})
	for range 2 { // The second segment has the record of the first.
		w.Fill(20)
		w.Publish()
	}
	a.checked = checkFromScratch(t, a.intact)
	w.Fill(merkle.TileWidth)
	published := w.Publish()
	a.whole = checkFromScratch(t, a.intact)

	segments := published.State.Segments
	newTile := objstore.TileName(merkle.Tile{Width: merkle.TileWidth})
	for _, name := range []string{segments[len(segments)-1].Object.Name, newTile} {
		objects := dump(t, a.intact)
		objects[name][len(objects[name])/2] ^= 1
		a.corrupt[name] = objstore.NewMem(objstore.MemOptions{})
		copyTo(t, a.corrupt[name], objects)
		if a.corrupt[name].Name() != a.intact.Name() {
			t.Fatal("the copy has another name, so a check would ignore the state")
		}
	}
	return a
}

func checkFromScratch(t testing.TB, store objstore.Store) *State {
	report, next, err := CheckIncrementally(t.Context(), BucketOptions{Store: store}, new(State))
	testkit.NoError(t, err)
	if next == nil {
		t.Fatalf("it is not clean:%s", report.text())
	}
	return next
}

// checkVerdicts runs checks that start from last.
func (a *grownArchive) checkVerdicts(t *testing.T, last *State) {
	for name, store := range a.corrupt {
		report, next, err := CheckIncrementally(t.Context(), BucketOptions{Store: store}, last)
		testkit.NoError(t, err)
		if report.Clean || next != nil {
			t.Errorf("the check misses the corruption of %s", name)
		}
	}
	report, next, err := CheckIncrementally(t.Context(), BucketOptions{Store: a.intact}, last)
	testkit.NoError(t, err)
	if next == nil {
		// A forged state may contradict the archive, which looks the same as a replaced archive.
		if isSameState(last, a.checked) || last.Runs == 0 {
			t.Errorf("an intact archive is not clean:%s", report.text())
		}
		return
	}
	if next.Size != a.whole.Size || next.Root != a.whole.Root || !maps.Equal(next.Names, a.whole.Names) {
		t.Errorf("the next state has %d entries, root %s and names %v, unlike the archive", next.Size, next.Root, next.Names)
	}
	hasHistory := last.Runs > 0 && last.Archive == a.intact.Name()
	if !hasHistory && report.Checked.Entries != report.Entries {
		t.Errorf("the first check of this archive reads %d of %d entries", report.Checked.Entries, report.Entries)
	}
	checkStateRoundTrip(t, next)
}

func checkStateRoundTrip(t *testing.T, s *State) {
	t.Helper()
	again, err := LoadState(diskWithState(t, encodeState(t, s)), "nightly")
	if err != nil || !isSameState(again, s) {
		t.Errorf("the state after %d runs changes when it is saved and loaded: %v", s.Runs, err)
	}
}

// isSameState reports whether two states are equal. An empty map equals a nil one.
func isSameState(a, b *State) bool {
	return a.Archive == b.Archive && a.Runs == b.Runs && a.Size == b.Size && a.Root == b.Root &&
		maps.Equal(a.Segments, b.Segments) && maps.Equal(a.Names, b.Names) && slices.Equal(a.Records, b.Records) &&
		maps.Equal(a.Keys, b.Keys) && maps.Equal(a.Erased, b.Erased)
}

func encodeState(t testing.TB, s *State) []byte {
	file, err := s.Encode()
	testkit.NoError(t, err)
	return file
}

func diskWithState(t testing.TB, file []byte) *vfs.Mem {
	disk := vfs.NewMem()
	testkit.NoError(t, vfs.WriteFileAtomic(disk, ".", "nightly", file))
	return disk
}

// withValidChecksum returns a copy of file with the header that its body requires.
func withValidChecksum(file []byte) []byte {
	body := file[min(len(file), stateHeaderBytes):]
	sum := sha256.Sum256(body)
	return slices.Concat([]byte(stateMagic), sum[:], body)
}
