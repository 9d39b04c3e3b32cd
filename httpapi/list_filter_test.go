package httpapi

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

func TestFilters(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("a/1", `{"user":{"id":42},"did":"login"}`)
	r.model.put("a/2", `{"user":{"id":7},"did":"login"}`)
	r.model.put("b/1", `{"user":{"id":42},"did":"pay"}`)
	r.model.put("a/1", `no JSON`)
	r.do("DELETE", "/v1/kv/a/2", "").wantStatus(t, 200)
	at := func(seq int, later time.Duration) string {
		return time.UnixMicro(r.model.log[seq].Time).Add(later).UTC().Format(time.RFC3339Nano)
	}
	for target, want := range map[string]string{
		"entries?prefix=a/":                                      "[0 1 3 4]",
		"entries?op=DELETE":                                      "[4]",
		"entries?where=user.id:42":                               "[0 2]",
		"entries?where=user.id:42&where=did:pay&keys_only=1":     "[2]",
		"entries?where=did:login&prefix=a&from=1&keys_only=1":    "[1]",
		"entries?from_time=" + at(1, 0) + "&to_time=" + at(3, 0): "[1 2]",
		"entries?from_time=" + at(1, 1) + "&to_time=" + at(3, 1): "[2 3]",
		"range?where=user.id:42&keys_only=1":                     "[2]",
		"range?where=user.id:42&as_of_seq=2&reverse=1":           "[2 0]",
		"range?to_time=" + at(3, 0):                              "[2]",
		"range?op=delete":                                        "[]",
	} {
		var seqs []uint64
		for cursor := ""; ; {
			reply := r.get("/v1/"+target+"&limit=1"+cursor).wantStatus(t, 200)
			if strings.Contains(target, "keys_only") && strings.Contains(reply.body, `"value"`) {
				t.Errorf("%s has values: %s", target, reply.body)
			}
			page := reply.decodeList(t)
			for _, e := range page.Entries {
				seqs = append(seqs, e.Seq)
			}
			if page.Next == nil {
				break
			}
			cursor = "&cursor=" + *page.Next
		}
		if got := fmt.Sprint(seqs); got != want {
			t.Errorf("%s gives %s, want %s", target, got, want)
		}
	}
	for _, query := range []string{"op=get", "where=id", "from_time=yesterday", "op=put&op=delete", strings.Repeat("where=a:1&", 33)} {
		r.get("/v1/entries?"+query).wantProblem(t, 400, codeBadRequest)
	}
}

// TestFilterWorkIsBounded checks that a page ends at the scan limit and that its cursor leads to
// the remaining entries.
func TestFilterWorkIsBounded(t *testing.T) {
	r := newTestServer(t, nil)
	for _, key := range []string{"a", "b", "c"} {
		r.model.put(key, strings.Repeat(" ", maxScannedBytes/3+1))
	}
	r.model.put("d", `{"id":1}`)
	for _, target := range []string{"/v1/entries?where=id:1", "/v1/range?where=id:1"} {
		first := r.get(target).decodeList(t)
		if len(first.Entries) > 0 || first.Next == nil {
			t.Fatalf("%s: %+v", target, first)
		}
		if rest := r.get(target + "&cursor=" + *first.Next).decodeList(t); keysOf(rest.Entries) != "d" || rest.Next != nil {
			t.Errorf("%s: %+v", target, rest)
		}
	}
}

// countingBackend counts the steps of its only iterator in seq order.
type countingBackend struct {
	*model
	walk countingIter
}

type countingIter struct {
	ledger.Iterator
	steps int
}

func (w *countingIter) Next() bool { w.steps++; return w.Iterator.Next() }

func (b *countingBackend) Entries(o ledger.EntriesOptions) (_ ledger.Iterator, err error) {
	b.walk.Iterator, err = b.model.Entries(o)
	return &b.walk, err
}

// TestFilteredLinesEndAtTheirLimit checks that an NDJSON list, which has no cursor, does not search
// the rest of the ledger for one more entry.
func TestFilteredLinesEndAtTheirLimit(t *testing.T) {
	b := &countingBackend{model: newModel()}
	for _, key := range []string{"a", "b", "c", "d"} {
		b.put(key, "v")
	}
	response, request := httptest.NewRecorder(), httptest.NewRequest("GET", "/v1/entries?prefix=b&limit=1", nil)
	request.Header.Set("Accept", mediaNDJSON)
	New(Options{Backend: serving(b)}).ServeHTTP(response, request)
	if !strings.HasPrefix(response.Body.String(), `{"seq":1,`) || b.walk.steps != 1 {
		t.Errorf("%d steps for %s", b.walk.steps, response.Body)
	}
}

// TestRangeTimeBounds checks that time bounds, which narrow the scan, still apply to each key's
// newest version.
func TestRangeTimeBounds(t *testing.T) {
	r := newTestServer(t, nil)
	for _, key := range []string{"kept", "changed", "deleted"} {
		r.model.put(key, "early")
	}
	for range 4 * earlyShare {
		r.model.put("changed", "late")
	}
	r.do("DELETE", "/v1/kv/deleted", "").wantStatus(t, 200)
	at := func(seq int) string { return time.UnixMicro(r.model.log[seq].Time).UTC().Format(time.RFC3339Nano) }
	for query, want := range map[string]string{
		"to_time=" + at(0):                         "[]",
		"to_time=" + at(3):                         "[0]",
		"to_time=" + at(3) + "&as_of_seq=34":       "[2 0]",
		"to_time=" + at(3) + "&from_time=" + at(1): "[]",
		"from_time=" + at(1):                       "[34]",
	} {
		seqs := []uint64{}
		for _, e := range r.get("/v1/range?"+query).wantStatus(t, 200).decodeList(t).Entries {
			seqs = append(seqs, e.Seq)
		}
		if got := fmt.Sprint(seqs); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
}
