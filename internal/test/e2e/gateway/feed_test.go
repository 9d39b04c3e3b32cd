package gateway

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// poll reads the entries after a cursor until there are no more, and returns the pages and the next cursor.
func (g *gateway) poll(cursor, fields string) (pages []gjson.Result, next string) {
	g.T.Helper()
	for range 100 {
		page := g.call("entries", fmt.Sprintf(`{"prefix":"shop/","after":%q,%s}`, cursor, fields), 200, "proven.guarantee=current")
		pages, cursor = append(pages, page), page.Get("cursor").Str
		if !page.Get("more").Bool() {
			return pages, cursor
		}
	}
	g.T.Fatalf("the poll with %s does not end", fields)
	return nil, ""
}

// gather returns the elements of the array at path in all pages.
func gather(pages []gjson.Result, path string) (found []string) {
	for _, page := range pages {
		for _, element := range page.Get(path).Array() {
			found = append(found, element.String())
		}
	}
	return found
}

func TestEntriesReportErasures(t *testing.T) {
	forEachAccessKey(t, func(t *testing.T, name, _ string) {
		l := startLedger(t, e2e.NewMasterKeyFile(t).Env())
		g := l.startGateway(name)
		administer := func(args ...string) string {
			if name == "shop" {
				args = append(args, "--tenant", "shop")
			}
			return l.MustRun(args...)
		}
		for _, subject := range []string{"ada", "ben", "cy", "di"} {
			g.call("batch", batchOf(subject, fmt.Sprintf(`{"op":"put","key":"shop/%s","value":"x","subject":%[1]q}`, subject)), 200)
		}
		pages, copied := g.poll("", `"erasures":true`)
		ids := gather(pages, "entries.#.subject_id")
		if len(ids) != 4 || pages[0].Get("erasures").Raw != "[]" {
			t.Fatalf("got %v, want four entries and no erasure", pages)
		}
		administer("erase", "ada", "--yes")
		administer("erase", "ben", "--yes")
		g.call("batch", batchOf("between", put("shop/between", "v")), 200)
		administer("erase", "cy", "--yes")
		// A replay expires a value without months having to pass.
		expiry := strings.Replace(administer("subject", "show", "di", "--json"), `"erased_through":0`, `"erased_through":1048574`, 1)
		e2e.WriteFiles(t, l.Dir, map[string]string{"expiry.ndjson": expiry})
		l.MustRun("erase", "--replay", filepath.Join(l.Dir, "expiry.ndjson"), "--yes")

		for fields, want := range map[string][]string{
			`"erasures":false`:                               nil,
			`"erasures":true`:                                ids[:3],
			`"erasures":true,"limit":1`:                      ids[:3],
			`"erasures":true,"limit":1,"whole_batches":true`: ids[:3],
			`"erasures":true,"expiries":true`:                ids,
			`"expiries":true`:                                ids[3:],
		} {
			pages, cursor := g.poll(copied, fields)
			erased, values := gather(pages, "erasures.#.subject_id"), gather(pages, "entries.#.value")
			if !slices.Equal(erased, want) || !slices.Equal(values, []string{"v"}) {
				t.Errorf("%s: got the erasures %q and the values %q, want %q and v", fields, erased, values, want)
			}
			if isMarked := len(gather(pages, "erasures.#.expired")) == 1; isMarked != slices.Contains(want, ids[3]) {
				t.Errorf("%s: exactly the expiry must be marked: %v", fields, pages)
			}
			pages, _ = g.poll(cursor, fields)
			if repeated := slices.Concat(gather(pages, "erasures"), gather(pages, "entries")); len(repeated) > 0 {
				t.Errorf("%s: the next poll repeats %q", fields, repeated)
			}
		}
	})
}

func TestEntriesKeepBatchesWhole(t *testing.T) {
	forEachAccessKey(t, func(t *testing.T, name, completeness string) {
		l := startLedger(t)
		g := l.startGateway(name)
		const fields = `"whole_batches":true,"limit":3`
		g.call("entries", `{"prefix":"shop/",`+fields+"}", 200, "entries=[]", "more=false")
		for _, keys := range []string{"ab", "cd", "e", "fghij", "k"} {
			var ops []string
			for _, key := range keys {
				ops = append(ops, put("shop/"+string(key), string(key)))
			}
			g.call("batch", batchOf(keys, ops...), 200)
		}
		pages, cursor := g.poll("", fields)
		var got []string
		for i := range pages {
			got = append(got, strings.Join(gather(pages[i:i+1], "entries.#.value"), ""))
		}
		if want := "ab cde fghij k"; strings.TrimSpace(strings.Join(got, " ")) != want {
			t.Fatalf("got the pages %q, want %s", got, want)
		}
		inside := pages[2].Get("entries.2.position").Raw
		g.call("entries", `{"prefix":"shop/","keys_only":true,"after":`+inside+`,"whole_batches":true,"limit":1}`, 200,
			`entries.#.key=["shop/i","shop/j"]`, "entries.#.value=[]", "entries.0.batch.count=5",
			"entries.0.batch.first_seq="+pages[2].Get("entries.0.seq").Raw, "proven.completeness="+completeness)
		g.call("entries", `{"prefix":"shop/","after":"`+cursor+`",`+fields+"}", 200, "entries=[]", "more=false")
		if name == "alice" {
			g.call("entries", `{"whole_batches":true,"erasures":true}`, 200, "more=false", `entries.#(key%"shop/k").value=k`)
		}

		// The page before a batch with too many bytes ends normally, and keys_only passes that batch.
		g.call("batch", batchOf("small", put("shop/small", "v")), 200)
		value := strings.Repeat("v", 900<<10)
		var ops []string
		for i := range 5 {
			ops = append(ops, put(fmt.Sprint("shop/large/", i), value))
		}
		e2e.WriteFiles(t, l.Dir, map[string]string{"large.json": strings.Join(ops, "\n")})
		l.MustRun("batch", filepath.Join(l.Dir, "large.json"))
		next := `{"prefix":"shop/","whole_batches":true,"after":`
		next += g.call("entries", next+`"`+cursor+`"}`, 200, `entries.#.key=["shop/small"]`, "more=true").Get("cursor").Raw
		g.call("entries", next+"}", 413, "code=response_too_large")
		g.call("entries", next+`,"keys_only":true}`, 200, "entries.#=5", "more=false")
	})
}
