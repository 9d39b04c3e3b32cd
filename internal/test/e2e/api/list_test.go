package api

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// keysOf returns the keys of entries.
func keysOf(t *testing.T, entries []e2e.Entry) []string {
	var out []string
	for i := range entries {
		out = append(out, entries[i].DecodedKey(t))
	}
	return out
}

// TestRange scans keys in segments and in memory, in both directions and with various page sizes.
func TestRange(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	if l := s.List("/v1/range"); len(l.Entries) != 0 || l.Next != "" {
		t.Fatalf("range of an empty ledger: %+v", l)
	}
	var keys []string
	for i := range 30 {
		key := fmt.Sprintf("k/%02d", i)
		s.Put(key, "old")
		s.Put(key, "new "+key, "Content-Type", "text/plain")
		keys = append(keys, key)
		if i%8 == 7 {
			s.Seal()
		}
	}
	s.Put("gone", "x")
	s.Del("gone")
	s.Put("z", "outside")
	all := s.List("/v1/range?prefix=k/").Entries
	if !slices.Equal(keysOf(t, all), keys) {
		t.Fatalf("range finds %v", keysOf(t, all))
	}
	for i := range all {
		e := &all[i]
		if e.DecodedValue(t) != "new "+e.DecodedKey(t) || e.Op != "put" || e.ContentType != "text/plain" || e.Size != len(e.DecodedValue(t)) ||
			e2e.Unhex(t, e.LeafHash) != e2e.LeafHash(e.Record(t)) {
			t.Fatalf("entry %+v", e)
		}
	}
	backward := slices.Clone(keys)
	slices.Reverse(backward)
	for _, limit := range []int{1, 2, 7, 29, 30, 31, 10_000, 99_999_999} {
		if got := keysOf(t, s.ListAll(fmt.Sprintf("/v1/range?prefix=k/&limit=%d", limit))); !slices.Equal(got, keys) {
			t.Errorf("limit %d: %v", limit, got)
		}
		if got := keysOf(t, s.ListAll(fmt.Sprintf("/v1/range?prefix=k/&reverse=1&limit=%d", limit))); !slices.Equal(got, backward) {
			t.Errorf("limit %d, reverse: %v", limit, got)
		}
	}
	for query, want := range map[string][]string{
		"start=k/05&end=k/08":                        keys[5:8],
		"start=k/05&end=k/08&reverse=true":           {"k/07", "k/06", "k/05"},
		"start=k/28":                                 {"k/28", "k/29", "z"},
		"end=k/02":                                   keys[:2],
		"prefix=k/1&start=k/15&end=k/17":             keys[15:17],
		"prefix=gone":                                nil,
		"start=k/08&end=k/05":                        nil,
		"start=k/05&end=k/05":                        nil,
		"prefix=k/&limit=2&reverse=1":                {"k/29", "k/28"},
		"prefix=k/0&keys_only=1&as_of_seq=0":         {"k/00"},
		"prefix=k/0&as_of_time=2001-01-01T00:00:00Z": nil,
	} {
		if got := keysOf(t, s.List("/v1/range?"+query).Entries); !slices.Equal(got, want) {
			t.Errorf("range?%s finds %v, want %v", query, got, want)
		}
	}
	for _, e := range s.List("/v1/range?keys_only=true").Entries {
		if e.Value != nil || e.ValueB64 != nil || e.Size == 0 {
			t.Errorf("keys_only: %+v", e)
		}
	}
	if got := s.List("/v1/range?prefix=k/00&as_of_seq=0").Entries; len(got) != 1 || got[0].DecodedValue(t) != "old" {
		t.Errorf("as of entry 0: %+v", got)
	}
	if l := s.List("/v1/range?limit=100"); len(l.Entries) != 31 || l.Next != "" {
		t.Errorf("%d entries, cursor %q", len(l.Entries), l.Next)
	}
	first := s.List("/v1/range?prefix=k/&limit=3")
	s.Get("/v1/range?prefix=z&limit=3&cursor="+url.QueryEscape(first.Next)).WantProblem(400, "bad_request")
	s.Get("/v1/range?prefix=k/&reverse=1&cursor="+url.QueryEscape(first.Next)).WantProblem(400, "bad_request")
}

// TestCursorIsPinned checks that writes, deletes, seals and restarts after the first page do not
// affect later pages.
func TestCursorIsPinned(t *testing.T) {
	for _, reverse := range []string{"", "&reverse=1"} {
		o := e2e.Options{Dir: t.TempDir()}
		s := e2e.Start(t, o)
		for i := range 40 {
			s.Put(fmt.Sprintf("k%02d", i), "before")
		}
		query := "/v1/range?limit=3" + reverse
		var got []e2e.Entry
		path := query
		for page := 0; ; page++ {
			l := s.List(path)
			got = append(got, l.Entries...)
			if l.Next == "" {
				break
			}
			s.Put(fmt.Sprintf("k%02d", (7*page)%40), "after")
			s.Put(fmt.Sprintf("k%02dx", page), "new")
			s.Do("DELETE", fmt.Sprintf("/v1/kv/k%02d", (7*page+3)%40), nil)
			switch page {
			case 4:
				s.Seal()
			case 6:
				s.Kill()
				s = e2e.Start(t, o)
			}
			path = query + "&cursor=" + url.QueryEscape(l.Next)
		}
		if len(got) != 40 {
			t.Fatalf("%d entries of the 40 at the beginning: %v", len(got), keysOf(t, got))
		}
		for i := range got {
			if got[i].DecodedValue(t) != "before" || got[i].Seq >= 40 {
				t.Errorf("entry %d, key %s, was written after the first page", got[i].Seq, got[i].DecodedKey(t))
			}
		}
	}
}

func TestHistory(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	s.Put("k", "0")
	s.Put("kk", "x")
	s.Put("k", "2", "Content-Type", "text/plain")
	s.Seal() // entry 3
	s.Del("k")
	s.Put("k", "\xff")
	check := func() {
		t.Helper()
		h := s.List("/v1/history/k")
		if len(h.Entries) != 4 || h.Next != "" {
			t.Fatalf("history %+v", h)
		}
		for i, want := range []struct {
			seq uint64
			op  string
		}{{5, "put"}, {4, "delete"}, {2, "put"}, {0, "put"}} {
			e := &h.Entries[i]
			if e.Seq != want.seq || e.Op != want.op || e.DecodedKey(t) != "k" || e.Value != nil || e.ValueB64 != nil {
				t.Errorf("version %d: %+v", i, e)
			}
		}
		for _, e := range s.List("/v1/history/k?values=1").Entries {
			if e2e.Unhex(t, e.LeafHash) != e2e.LeafHash(e.Record(t)) {
				t.Errorf("entry %d: leaf hash %s", e.Seq, e.LeafHash)
			}
		}
		for _, limit := range []int{1, 2, 3, 4, 5} {
			all := s.ListAll(fmt.Sprintf("/v1/history/k?limit=%d", limit))
			if len(all) != 4 || all[3].Seq != 0 {
				t.Errorf("limit %d: %d versions", limit, len(all))
			}
		}
		if got := s.List("/v1/history/k?before=4").Entries; len(got) != 2 || got[0].Seq != 2 {
			t.Errorf("before 4: %+v", got)
		}
		if got := s.List("/v1/history/k?before=0").Entries; len(got) != 0 {
			t.Errorf("before 0: %+v", got)
		}
		if got := s.GetNDJSON("/v1/history/k"); len(got) != 4 {
			t.Errorf("%d lines", len(got))
		}
	}
	check()
	s.Seal()
	check()
	s.Get("/v1/history/k?limit=0").WantProblem(400, "bad_request")
	s.Get("/v1/history/k?before=x").WantProblem(400, "bad_request")
}

func TestEntries(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	if l := s.List("/v1/entries"); len(l.Entries) != 0 {
		t.Fatalf("entries of an empty ledger: %+v", l)
	}
	for i := range 250 {
		s.Put(fmt.Sprintf("k%d", i%9), strings.Repeat("v", i))
		if i%70 == 69 {
			s.Seal()
		}
	}
	s.Del("k1")
	all := s.Replay()
	segments := 0
	for i := range all {
		if all[i].Op == "segment" {
			segments++
			if len(all[i].DecodedValue(t)) != 56 || len(all[i].DecodedKey(t)) != 33 {
				t.Errorf("segment entry %+v", all[i])
			}
		}
	}
	if segments != 3 {
		t.Fatalf("%d segment entries", segments)
	}
	if l := s.List("/v1/entries"); len(l.Entries) != 100 || l.Next == "" || l.Entries[99].Seq != 99 {
		t.Fatalf("the first page has %d entries", len(l.Entries))
	}
	for _, limit := range []int{1, 99, 1000} {
		got := s.ListAll(fmt.Sprintf("/v1/entries?from=100&limit=%d", limit))
		if len(got) != len(all)-100 || got[0].Seq != 100 {
			t.Errorf("limit %d: %d entries", limit, len(got))
		}
	}
	for _, e := range s.List("/v1/entries?keys_only=1&from=200").Entries {
		if e.Value != nil || e.ValueB64 != nil {
			t.Errorf("keys_only: %+v", e)
		}
	}
	if l := s.List(fmt.Sprintf("/v1/entries?from=%d", len(all))); len(l.Entries) != 0 || l.Next != "" {
		t.Errorf("beyond the end: %+v", l)
	}
	if got := s.GetNDJSON("/v1/entries?from=5&limit=7"); len(got) != 7 || got[0].Seq != 5 {
		t.Errorf("%d lines of 7", len(got))
	}
	s.Get("/v1/entries?from=-1").WantProblem(400, "bad_request")
}
