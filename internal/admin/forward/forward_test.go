package forward

import (
	"bytes"
	"encoding/json"
	"io"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/sync/semaphore"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func newTestFeed() *feed {
	return &feed{lines: make(chan line, maxQueuedLines), space: semaphore.NewWeighted(maxQueuedBytes)}
}

// queueForever queues lines of one size until the test ends, and returns the number that it has queued.
func queueForever(t *testing.T, f *feed, size int) *int {
	queued := new(int)
	go func() {
		for f.queue(t.Context(), line{size: size, position: "1-00"}) == nil {
			*queued++
		}
	}()
	return queued
}

func TestFeedReadsAheadWithinLimits(t *testing.T) {
	for size, want := range map[int]int{1: maxQueuedLines, maxBatchBytes: 4, maxQueuedBytes + 1: 1} {
		synctest.Test(t, func(t *testing.T) {
			queued := queueForever(t, newTestFeed(), size)
			synctest.Wait()
			if *queued != want {
				t.Errorf("%d lines of %d bytes were queued, want %d", *queued, size, want)
			}
		})
	}
}

func TestNothingIsReadWhileLargeLineWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, done := newTestFeed(), make(chan error, 1)
		e := &client.Entry{Op: client.OpPut, HasValue: true, Value: bytes.Repeat([]byte("v"), maxQueuedBytes)}
		go func() { done <- f.queueLargeEntry(t.Context(), e, new(history.Options)) }()

		queued := <-f.lines
		synctest.Wait()
		if len(done) > 0 {
			t.Error("the watch continues before the receiver has accepted the line")
		}

		f.release([]line{queued})
		testkit.NoError(t, <-done)
	})
}

func TestHalvedBatchGrowsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newTestFeed()
		queueForever(t, f, 100)
		b := newBatcher("")
		b.restart(f)
		wantBatches := func(batches, lines int) {
			t.Helper()
			for range batches {
				batch := b.next()
				if len(batch) != lines {
					t.Fatalf("got a batch of %d lines, want %d", len(batch), lines)
				}
				b.accept(batch)
			}
		}

		wantBatches(1, maxBatchLines)
		b.halve(b.next())
		b.halve(b.next())
		wantBatches(batchesBeforeGrowth, maxBatchLines/4)
		wantBatches(batchesBeforeGrowth, maxBatchLines/2)
		wantBatches(2*batchesBeforeGrowth, maxBatchLines)

		b.halve(b.next())
		b.resetLimit()
		wantBatches(1, maxBatchLines)
	})
}

func TestLargeValueIsEncodedLikeSmallOne(t *testing.T) {
	for _, size := range []int{0, chunkBytes, chunkBytes + 1, 3*chunkBytes + 2} {
		// The chunks end inside characters.
		text := strings.Repeat("a", size%7) + strings.Repeat("€\"\n\x01<", size/7)
		for _, row := range []history.Row{{Value: &text}, {ValueBytes: []byte("\xff" + text)}} {
			want := newEvent("1-00", row, true)
			l, err := encodeLine(want)
			testkit.NoError(t, err)

			encoded := bytes.Join(l.chunks, nil)
			var got event
			testkit.NoError(t, json.Unmarshal(encoded, &got))
			if !reflect.DeepEqual(got, want) || l.size != len(encoded) || bytes.IndexByte(encoded, '\n') != l.size-1 {
				t.Errorf("a value of %d bytes is encoded as %.200q, with the size %d", size, encoded, l.size)
			}
		}
	}
}

func TestLargeLineIsAllocatedOnce(t *testing.T) {
	const size = 16 << 20
	e := event{Row: history.Row{Value: new(strings.Repeat("v", size))}}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	l, err := encodeLine(e)
	testkit.NoError(t, err)
	_, err = io.Copy(io.Discard, newBodyOpener([]line{l})())
	testkit.NoError(t, err)
	runtime.ReadMemStats(&after)

	if got := after.TotalAlloc - before.TotalAlloc; got > size*3/2 {
		t.Errorf("encoding and sending %d bytes has allocated %d", size, got)
	}
}

func TestSelection(t *testing.T) {
	for _, c := range []struct {
		prefix      string
		scope, want []string
	}{
		{"", nil, []string{""}},
		{"a/", nil, []string{"a/"}},
		{"a/b/", []string{"a/", "c/"}, []string{"a/b/"}},
		{"", []string{"c/", "a/"}, []string{"a/", "c/"}},
		{"a/", []string{"c/"}, nil},
		{"\xff", nil, []string{`\xff`}},
	} {
		if got := newSelection(c.prefix, c.scope, false).Prefixes; !slices.Equal(got, c.want) {
			t.Errorf("the prefix %q with the scope %q selects %q, want %q", c.prefix, c.scope, got, c.want)
		}
	}
}

func TestParseHeader(t *testing.T) {
	for text, wantError := range map[string]string{
		"A: b\n\n# comment\nx-tag:one\nX-Tag : two:2 ": "",
		"A: " + strings.Repeat("b", MaxHeaderBytes-3):  "",
		"A: " + strings.Repeat("b", MaxHeaderBytes-2):  "exceed 64 KiB",
		"":                     "there is no header",
		"A: b\nsecret":         "line 2 is not a header",
		"Authorization:":       "line 1 is not a header",
		"Bearer secret: b":     "line 1 is not a header",
		"A: secret\rB: c":      "line 1 is not a header",
		"content-length: 1000": "Content-Length cannot be set",
	} {
		header, err := ParseHeader(text)
		switch {
		case wantError == "" && (err != nil || header.Get("A") == ""):
			t.Errorf("%.40q: got %v, %v", text, header, err)
		case wantError != "" && (err == nil || !strings.Contains(err.Error(), wantError) || strings.Contains(err.Error(), "secret")):
			t.Errorf("%.40q: got the error %v, want %q", text, err, wantError)
		case strings.Contains(text, "x-tag") && !slices.Equal(header["X-Tag"], []string{"one", "two:2"}):
			t.Errorf("%.40q: got %v", text, header)
		}
	}
}

// FuzzPositionFile checks that an accepted file has a position, and means the same once it is saved again.
func FuzzPositionFile(f *testing.F) {
	f.Add([]byte(`{"version":1,"position":"58-3f2a5c0e1b7d9a44","ledger":"scribe/1","prefixes":["acme/"],"subject_values":true}`))
	f.Add([]byte(`{"version":1,"prefixes":[""]}`))
	f.Add([]byte(`null`))

	f.Fuzz(func(t *testing.T, content []byte) {
		saved, err := parsePosition(content)
		if err != nil {
			return
		}
		if saved.Position == "" {
			t.Fatal("a file without a position would make a watch start at the end of the ledger")
		}

		encoded, err := json.Marshal(saved)
		testkit.NoError(t, err)
		again, err := parsePosition(encoded)
		testkit.NoError(t, err)
		if again.Position != saved.Position || !again.equals(saved.selection) {
			t.Fatalf("got %+v, want %+v", again, saved)
		}
	})
}
