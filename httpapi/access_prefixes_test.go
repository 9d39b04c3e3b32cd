package httpapi

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/tlog"
)

// readAllPages follows a list's cursors to the end, and returns its keys and the number of pages.
func readAllPages(t rapid.TB, api *API, target, header string) (keys []string, n int) {
	for cursor := ""; ; n++ {
		p := doRequest(api, "GET "+target+cursor, "", header)
		var l listJSON
		if p.status != 200 {
			t.Fatalf("%s%s: %d %s", target, cursor, p.status, p.body)
		}
		p.decodeInto(t.(testing.TB), &l)
		for _, e := range l.Entries {
			keys = append(keys, e.key())
		}
		if l.Next == nil {
			return keys, n + 1
		}
		cursor = "&cursor=" + *l.Next
	}
}

// TestRangeWithinPrefixes checks, for any bounds, order and page size, that a paginated list equals
// the full list restricted to the prefixes, with no gaps or duplicates at prefix boundaries.
func TestRangeWithinPrefixes(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	for _, a := range "abc" {
		for _, b := range "abc" {
			for _, c := range "\x00abc\xff" {
				m.put(string(a)+string(b)+string(c), "v")
			}
			m.put(string(a)+string(b), "v")
		}
		m.put(string(a), "v")
		m.put("gone", "v")
	}
	m.del("gone")
	api := New(Options{Backend: serving(m)})
	random, made := rand.NewChaCha8([32]byte{3}), 0
	rapid.Check(t, func(rt *rapid.T) {
		word := rapid.StringMatching(`[abc]{1,3}`)
		k := access.Key{Name: fmt.Sprint("k", made), Role: access.Reader, Prefixes: rapid.SliceOfN(word, 1, 4).Draw(rt, "prefixes")}
		made++
		ring.addKey(t, m, random, k)
		query := "/v1/range?reverse=" + rapid.SampledFrom([]string{"0", "1"}).Draw(rt, "reverse") + "&start=" +
			rapid.OneOf(word, rapid.Just("")).Draw(rt, "start") + "&end=" + rapid.OneOf(word, rapid.Just("")).Draw(rt, "end")
		all, _ := readAllPages(t, api, query+"&limit=10000", bearer(ring["reader"]))
		want := slices.DeleteFunc(all, func(key string) bool {
			return !slices.ContainsFunc(k.Prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
		})
		limit := rapid.IntRange(1, 9).Draw(rt, "limit")
		got, n := readAllPages(t, api, fmt.Sprint(query, "&limit=", limit), bearer(ring[k.Name]))
		if !slices.Equal(got, want) || n > len(want)/limit+1 {
			rt.Fatalf("%s by %d below %q:\n%q in %d pages, want\n%q", query, limit, k.Prefixes, got, n, want)
		}
	})
}

// TestEntriesWithinPrefixes checks that a principal sees the entries and values under its prefixes,
// and nothing of any others.
func TestEntriesWithinPrefixes(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	var want []string
	for i := range 40 {
		key := fmt.Sprint([]string{"own/", "foreign/", "0"}[i%3], i)
		if i%3 == 0 {
			want = append(want, key)
		}
		m.put(key, "value of "+key)
		m.appendSegment()
	}
	m.put("own/large", strings.Repeat("x", 100_000))
	want = append(want, "own/large")
	api := New(Options{Backend: serving(m)})
	for _, limit := range []int{1, 3, 14, 100} {
		got, _ := readAllPages(t, api, fmt.Sprint("/v1/entries?limit=", limit), bearer(ring["reader-own"]))
		if !slices.Equal(got, want) {
			t.Errorf("by %d: %q, want %q", limit, got, want)
		}
	}
	lines := doRequest(api, "GET /v1/entries", "", bearer(ring["writer-own"]), "Accept: application/x-ndjson").decodeLines(t)
	if len(lines) != len(want) || *lines[0].Value != "value of own/0" || len(*lines[len(lines)-1].Value) != 100_000 {
		t.Errorf("%d lines: %+v", len(lines), lines)
	}
	for _, e := range doRequest(api, "GET /v1/entries?keys_only=0&limit=999", "", bearer(ring["auditor-own"])).decodeList(t).Entries {
		if e.Value != nil || e.LeafHash == "" || e.Size == 0 {
			t.Errorf("an auditor sees %+v", e)
		}
	}
	// An access key whose prefix resembles a segment ID does not see segment records.
	ring.addKey(t, m, rand.NewChaCha8([32]byte{4}), access.Key{Name: "digits", Role: access.Reader, Prefixes: []string{"0"}})
	for _, e := range doRequest(api, "GET /v1/entries?limit=999", "", bearer(ring["digits"])).decodeList(t).Entries {
		if e.Op != "put" {
			t.Errorf("a segment record is visible: %+v", e)
		}
	}
}

// TestHiddenEntriesAreSkipped checks that a page does not scan the entries that the caller may not
// see. It scans a limited number of the others, and returns a cursor to the rest.
func TestHiddenEntriesAreSkipped(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	start := m.NextSeq()
	for range maxScanned + 10 {
		m.appendEntry("", tlog.OpPut, []byte("foreign"), nil, "")
		m.appendEntry("", tlog.OpDelete, []byte("own/deleted"), nil, "")
	}
	m.put("own/last", "v")
	api := New(Options{Backend: serving(m)})
	if got, n := readAllPages(t, api, "/v1/entries?prefix=own/l", bearer(ring["reader-own"])); !slices.Equal(got, []string{"own/last"}) || n != 1 {
		t.Errorf("%q in %d pages", got, n)
	}
	first := doRequest(api, "GET /v1/entries?op=put", "", bearer(ring["reader-own"])).decodeList(t)
	if len(first.Entries) != 0 || first.Next == nil || *first.Next != fmt.Sprint(start+2*maxScanned) {
		t.Fatalf("the first page: %+v", first)
	}
	if got, n := readAllPages(t, api, "/v1/entries?op=put&limit=5", bearer(ring["reader-own"])); !slices.Equal(got, []string{"own/last"}) || n != 2 {
		t.Errorf("%q in %d pages", got, n)
	}
}
