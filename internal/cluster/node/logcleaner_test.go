package node

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/wal"
)

// TestRetention checks that flushed log files are removed, oldest first, if they are unneeded, too
// old or over the size limit.
func TestRetention(t *testing.T) {
	spans := []wal.Span{{Last: 10, Bytes: 100}, {Last: 20, Bytes: 100}, {Last: 30, Bytes: 100}, {Last: 40, Bytes: 100},
		{Last: 45, Bytes: 100}}
	for name, c := range map[string]struct {
		m       logRetention
		flushed uint64
		want    uint64
	}{
		"no retention":                  {logRetention{}, 45, 40},
		"no retention, less flushed":    {logRetention{}, 39, 30},
		"nothing flushed":               {logRetention{}, 9, 0},
		"all fit":                       {logRetention{bytes: 400}, 45, 0},
		"too many":                      {logRetention{bytes: 399}, 45, 10},
		"two files":                     {logRetention{bytes: 200}, 45, 20},
		"two files, less flushed":       {logRetention{bytes: 200}, 35, 10},
		"needed from 21 on":             {logRetention{bytes: 400, needed: 20}, 45, 20},
		"needed within a file":          {logRetention{bytes: 400, needed: 19}, 45, 10},
		"none needed":                   {logRetention{bytes: 400, needed: 1 << 60}, 45, 40},
		"needed but too many":           {logRetention{bytes: 100, needed: 10}, 45, 30},
		"aged":                          {logRetention{bytes: 400, aged: 35}, 45, 30},
		"aged beyond the flushed index": {logRetention{bytes: 400, aged: 1 << 60}, 25, 20},
	} {
		if got := c.m.trimIndex(c.flushed, spans); got != c.want {
			t.Errorf("%s: trimIndex = %d, want %d", name, got, c.want)
		}
	}
	if got := (logRetention{}).trimIndex(100, nil); got != 0 {
		t.Errorf("trimIndex without files = %d, want 0", got)
	}
}

// TestRetentionKeepsUnflushedFiles checks that no retention removes unflushed entries or the active
// file.
func TestRetentionKeepsUnflushedFiles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var spans []wal.Span
		last := uint64(0)
		for range rapid.IntRange(0, 8).Draw(t, "files") {
			last += rapid.Uint64Range(0, 5).Draw(t, "entries")
			spans = append(spans, wal.Span{Last: last, Bytes: rapid.Int64Range(1, 100).Draw(t, "bytes")})
		}
		n := func(label string) uint64 { return rapid.Uint64Range(0, 50).Draw(t, label) }
		m, flushed := logRetention{bytes: int64(n("bytes kept")), needed: n("needed"), aged: n("aged")}, n("flushed")
		trimmed := m.trimIndex(flushed, spans)
		var kept int64
		for i, s := range spans {
			stays := s.Last > trimmed || i == len(spans)-1
			switch {
			case !stays && s.Last > flushed:
				t.Fatalf("file %d, which ends at %d, is removed with only %d flushed", i, s.Last, flushed)
			case stays && s.Last <= flushed && i < len(spans)-1:
				kept += s.Bytes
				if s.Last <= m.needed || s.Last <= m.aged {
					t.Fatalf("file %d is kept although it is unneeded or too old", i)
				}
			}
		}
		if kept > m.bytes {
			t.Fatalf("%d bytes are kept, want at most %d", kept, m.bytes)
		}
	})
}

// TestFlushHistory checks that the history is bounded and never overestimates the age of the
// flushed log.
func TestFlushHistory(t *testing.T) {
	var c flushHistory
	now := time.Unix(0, 0)
	for i := range uint64(10_000) {
		now = now.Add(time.Second)
		c.record(i+1, now)
		if len(c) > maxFlushMarks {
			t.Fatalf("%d marks are kept", len(c))
		}
		if aged := c.expiredIndex(now, time.Hour); aged > 0 && aged+3600 > i+1 {
			t.Fatalf("after %d seconds, entries up to %d count as an hour old", i+1, aged)
		}
	}
	if aged := c.expiredIndex(now.Add(2*time.Hour), time.Hour); aged != 10_000 {
		t.Fatalf("two hours later, only entries up to %d count as an hour old", aged)
	}
	if c.record(10_000, now) {
		t.Fatal("a known index was recorded as new")
	}
}
