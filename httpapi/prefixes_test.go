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

// pages reads a list to its end by its cursors, and returns its keys and how many pages it took.
func pages(t rapid.TB, api *API, target, header string) (keys []string, n int) {
	for cursor := ""; ; n++ {
		p := ask(api, "GET "+target+cursor, "", header)
		var l listJSON
		if p.status != 200 {
			t.Fatalf("%s%s: %d %s", target, cursor, p.status, p.body)
		}
		p.into(t.(testing.TB), &l)
		for _, e := range l.Entries {
			keys = append(keys, e.key())
		}
		if l.Next == nil {
			return keys, n + 1
		}
		cursor = "&cursor=" + *l.Next
	}
}

// TestRangeWithinPrefixes: whatever the bounds, the order and the page size, a list by pages is what the whole list has below the
// prefixes, with nothing missed or repeated where one prefix ends and the next begins.
func TestRangeWithinPrefixes(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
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
	api := New(Options{Backend: Always(m)})
	random, made := rand.NewChaCha8([32]byte{3}), 0
	rapid.Check(t, func(rt *rapid.T) {
		word := rapid.StringMatching(`[abc]{1,3}`)
		k := access.Key{Name: fmt.Sprint("k", made), Role: access.Reader, Prefixes: rapid.SliceOfN(word, 1, 4).Draw(rt, "prefixes")}
		made++
		ring.add(t, m, random, k)
		query := "/v1/range?reverse=" + rapid.SampledFrom([]string{"0", "1"}).Draw(rt, "reverse") + "&start=" +
			rapid.OneOf(word, rapid.Just("")).Draw(rt, "start") + "&end=" + rapid.OneOf(word, rapid.Just("")).Draw(rt, "end")
		all, _ := pages(t, api, query+"&limit=10000", bearer(ring["reader"]))
		want := slices.DeleteFunc(all, func(key string) bool {
			return !slices.ContainsFunc(k.Prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
		})
		limit := rapid.IntRange(1, 9).Draw(rt, "limit")
		got, n := pages(t, api, fmt.Sprint(query, "&limit=", limit), bearer(ring[k.Name]))
		if !slices.Equal(got, want) || n > len(want)/limit+1 {
			rt.Fatalf("%s by %d below %q:\n%q in %d pages, want\n%q", query, limit, k.Prefixes, got, n, want)
		}
	})
}

// TestEntriesWithinPrefixes: the feed of a principal has its own entries with their values, and no trace of others.
func TestEntriesWithinPrefixes(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	var want []string
	for i := range 40 {
		key := fmt.Sprint([]string{"own/", "foreign/", "0"}[i%3], i)
		if i%3 == 0 {
			want = append(want, key)
		}
		m.put(key, "value of "+key)
		m.segment()
	}
	m.put("own/large", strings.Repeat("x", 100_000))
	want = append(want, "own/large")
	api := New(Options{Backend: Always(m)})
	for _, limit := range []int{1, 3, 14, 100} {
		got, _ := pages(t, api, fmt.Sprint("/v1/entries?limit=", limit), bearer(ring["reader-own"]))
		if !slices.Equal(got, want) {
			t.Errorf("by %d: %q, want %q", limit, got, want)
		}
	}
	lines := ask(api, "GET /v1/entries", "", bearer(ring["writer-own"]), "Accept: application/x-ndjson").lines(t)
	if len(lines) != len(want) || *lines[0].Value != "value of own/0" || len(*lines[len(lines)-1].Value) != 100_000 {
		t.Errorf("%d lines: %+v", len(lines), lines)
	}
	for _, e := range ask(api, "GET /v1/entries?keys_only=0&limit=999", "", bearer(ring["auditor-own"])).list(t).Entries {
		if e.Value != nil || e.LeafHash == "" || e.Size == 0 {
			t.Errorf("an auditor sees %+v", e)
		}
	}
	// A key whose prefix looks like the id of a segment sees none of those.
	ring.add(t, m, rand.NewChaCha8([32]byte{4}), access.Key{Name: "digits", Role: access.Reader, Prefixes: []string{"0"}})
	for _, e := range ask(api, "GET /v1/entries?limit=999", "", bearer(ring["digits"])).list(t).Entries {
		if e.Op != "put" {
			t.Errorf("a record of the ledger's own: %+v", e)
		}
	}
}

// TestEntriesOfOthersAreBounded: a page looks at so many entries and no more, and says where the next one begins.
func TestEntriesOfOthersAreBounded(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	for range maxSeen + 10 {
		m.append("", tlog.OpPut, []byte("foreign"), nil, "")
	}
	m.put("own/last", "v")
	api := New(Options{Backend: Always(m)})
	first := ask(api, "GET /v1/entries", "", bearer(ring["reader-own"])).list(t)
	if len(first.Entries) != 0 || first.Next == nil || *first.Next != fmt.Sprint(maxSeen) {
		t.Fatalf("the first page: %+v", first)
	}
	if got, n := pages(t, api, "/v1/entries?limit=5", bearer(ring["reader-own"])); !slices.Equal(got, []string{"own/last"}) || n != 2 {
		t.Errorf("%q in %d pages", got, n)
	}
}
