package readlog

import (
	"bytes"
	"compress/gzip"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// garbagePerByte bounds the short-lived allocations for each byte of a file. Two bytes make a line,
// which takes two events and their errors.
const garbagePerByte = 1024

// FuzzScan checks that no content of a file hides the lines that follow it, that compression changes no
// result, and that a line is either reported as malformed or has the meaning that a Writer gives it.
func FuzzScan(f *testing.F) {
	const start = `{"time":"2030-01-01T00:00:00Z",`
	const whole = start + `"principal":"p","address":"::1","request_id":"r","origin":"new","route":"GET /v1/kv","seqs":[[0,2],[4,9]]}` + "\n"
	for _, seed := range []string{
		"", whole, whole + "\r\n\n" + whole, whole[:40], whole[:40] + whole, "\x00\x00" + whole, "\x1f\x8b" + whole,
		string(compress(f, whole)), string(compress(f, whole)[:60]),
		start + `"all":true,"seqs":[]}`,
		start + `"origin":"old","seqs":[[0,18446744073709551615]]}`,
		start + `"origin":"new/0123abcd","seqs":[[2,3]],"last_written":"1970-01-01T00:00:03Z"}`,
		start + `"origin":"other","seqs":[[1,1]]}`,
		start + `"seqs":[[-1,2]]}`,
		start + `"seqs":[[3,2]]}`,
		start + `"seqs":[[1,1],[3]]}`,
		start + `"event":"key"}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		text, err := readPlain(file)
		if err != nil {
			if _, _, scanErr := search(string(file), 1); scanErr == nil {
				t.Fatalf("the search does not report %v", err)
			}
			return
		}
		var found []uint64
		var counts Counts
		const buffers = 2 * maxLineBytes
		testkit.CheckAllocBound(t, buffers+len(file)+garbagePerByte*len(text), func() {
			found, counts, err = search(string(file), 0, 1, 2, 3)
		})
		testkit.NoError(t, err)
		checkLines(t, text, counts)

		// The last line lacks its line break if the file is torn, and another file may be appended to it.
		const appended = start + `"request_id":"appended","origin":"new","seqs":[[1,1]]}` + "\n"
		if len(text+appended) < maxLineBytes {
			lastRequest := ""
			s := Search{Versions: []Version{{Seq: 1}}, Origins: Origins{Current: "new"}, Found: func(e Event, _ uint64) error {
				lastRequest = e.RequestID
				return nil
			}}
			_, err := s.Scan(strings.NewReader("\n" + text + appended)) // The first byte rules out gzip.
			if err != nil || lastRequest != "appended" {
				t.Errorf("the file hides a line that follows it: %v", err)
			}
		}

		packedFound, packedCounts, err := search(string(compress(t, text)), 0, 1, 2, 3)
		if err != nil || !slices.Equal(packedFound, found) || packedCounts != counts {
			t.Errorf("compressed: got %v, %+v, %v, want %v, %+v", packedFound, packedCounts, err, found, counts)
		}
	})
}

// checkLines checks that counts accounts for every line, and that a line which draws no warning has
// only runs that a Writer could have written.
func checkLines(t *testing.T, text string, counts Counts) {
	t.Helper()
	lines := 0
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		lines++
		e, _ := parseLine([]byte(line))
		hasEmptyRun := slices.ContainsFunc(e.Seqs, func(run [2]uint64) bool { return run[0] > run[1] })
		if hasEmptyRun && counts.Malformed == 0 {
			t.Errorf("%q has lost seqs, but is not reported as malformed", line)
		}
	}
	isCounted := counts.Valid+counts.Malformed >= lines && counts.Valid <= lines && counts.Foreign <= counts.Valid
	if !isCounted {
		t.Errorf("%d lines are counted as %+v", lines, counts)
	}
}

// FuzzEventRoundTrip checks that a search finds exactly the seqs that were recorded, once each, whatever
// text the client has put into the event. Each two bytes of bounds are one run.
func FuzzEventRoundTrip(f *testing.F) {
	f.Add("request-1", []byte{1, 1})
	f.Add("", []byte{9, 7, 0, 3, 4, 4, 2, 8, 255, 255})
	f.Add("\"}\n"+`{"time":"2030-01-01T00:00:00Z","all":true}`+"\n", []byte{5, 6})
	f.Add("\xff\u2028\\", []byte{0, 0, 2, 2})
	f.Fuzz(func(t *testing.T, text string, bounds []byte) {
		text = text[:min(len(text), 1000)]
		e := Event{Time: time.Unix(1e9, 0).UTC(), Principal: text, RequestID: text, Traceparent: text, Origin: "new"}
		var isSent [math.MaxUint8 + 1]bool
		for run := range slices.Chunk(bounds, 2) {
			first, last := uint64(slices.Min(run)), uint64(slices.Max(run))
			e.Seqs = append(e.Seqs, [2]uint64{first, last})
			for seq := first; seq <= last; seq++ {
				isSent[seq] = true
			}
		}
		if len(e.Seqs) == 0 {
			return
		}
		lines, err := encodeLines(e)
		testkit.NoError(t, err)

		var want, got []uint64
		wantText := string([]rune(text)) // JSON replaces each invalid byte.
		s := Search{Origins: Origins{Current: "new"}, Found: func(read Event, seq uint64) error {
			got = append(got, seq)
			if read.Principal != wantText || read.RequestID != wantText || !read.Time.Equal(e.Time) {
				t.Fatalf("%s is read as %+v", lines, read)
			}
			return nil
		}}
		for seq := range uint64(len(isSent)) {
			s.Versions = append(s.Versions, Version{Seq: seq})
			if isSent[seq] {
				want = append(want, seq)
			}
		}
		counts, err := s.Scan(bytes.NewReader(lines))
		if err != nil || counts != (Counts{Valid: 1}) || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %+v, %v, want %v", lines, got, counts, err, want)
		}
	})
}

// readPlain returns the text of a file that may be compressed.
func readPlain(file []byte) (string, error) {
	if !bytes.HasPrefix(file, []byte("\x1f\x8b")) {
		return string(file), nil
	}
	plain, err := gzip.NewReader(bytes.NewReader(file))
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(plain)
	return string(text), err
}

func compress(t testing.TB, text string) []byte {
	t.Helper()
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := io.WriteString(w, text)
	testkit.NoError(t, err)
	testkit.NoError(t, w.Close())
	return packed.Bytes()
}
