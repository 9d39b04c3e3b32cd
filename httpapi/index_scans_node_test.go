package httpapi_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/percent"
)

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// writeHistory puts and deletes a few keys, one of them often. It seals twice, and calls addIndexes
// halfway.
func writeHistory(c *indexCaller, r *rand.Rand, value func() string, addIndexes func()) {
	for round := range 8 {
		c.putMany(25, func(i int) (string, string) { return fmt.Sprint("d/", i*3+r.IntN(3)), value() })
		for range 12 {
			c.want(201, "PUT /v1/kv/d/hot "+value())
		}
		c.want(200, "DELETE /v1/kv/"+pick(r, c.list("/v1/range?prefix=d/")...).Key)
		switch round {
		case 2, 5:
			c.want(200, "POST /v1/admin/seal")
		case 3:
			addIndexes()
		}
	}
}

func TestQueriesEqualScans(t *testing.T) {
	c, r := startIndexNode(t), rand.New(rand.NewPCG(41, 1))
	writeHistory(c, r, func() string {
		padding := strings.Repeat("x", pick(r, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 20_000))
		return fmt.Sprintf(`{"g":%d,"n":[%d,%d],"p":"%s"}`, pick(r, 0, 0, 0, 0, 1), pick(r, 1, 1, 1, 2, 3), r.IntN(5), padding)
	}, func() { c.addIndex("i", "d/", "g", "n:number") })
	all := c.list("/v1/entries?prefix=d/&limit=1000")
	for range 60 {
		g, from, to, asOf := r.IntN(2), r.IntN(3), 1+r.IntN(5), pick(r, all...).Seq
		to = max(to, from) // The node rejects a range that ends before it starts.
		history, reverse := r.IntN(3) == 0, r.IntN(2) == 0
		newest, rank := map[string]uint64{}, map[uint64]int{}
		for _, e := range all {
			if e.Seq <= asOf {
				newest[e.Key] = e.Seq
			}
		}
		var want []*client.Entry
		for _, e := range all {
			var group, a, b int
			n, _ := fmt.Sscanf(string(e.Value), `{"g":%d,"n":[%d,%d]`, &group, &a, &b)
			values := slices.DeleteFunc([]int{a, b}, func(v int) bool { return v < from || v >= to })
			if n == 3 && group == g && len(values) > 0 && e.Seq <= asOf && (history || newest[e.Key] == e.Seq) {
				if want, rank[e.Seq] = append(want, e), slices.Min(values); reverse {
					rank[e.Seq] = slices.Max(values)
				}
			}
		}
		slices.SortFunc(want, func(a, b *client.Entry) int {
			return cmp.Or(rank[a.Seq]-rank[b.Seq], strings.Compare(a.Key, b.Key), cmp.Compare(a.Seq, b.Seq))
		})
		if reverse {
			slices.Reverse(want)
		}
		target := fmt.Sprintf("/v1/index/i?eq=%d&from=%d&to=%d&as_of_seq=%d&history=%t&reverse=%t&limit=%d",
			g, from, to, asOf, history, reverse, pick(r, 7, 1000))
		if got := c.list(target); !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: got %d entries, which differ from the %d of a scan", target, len(got), len(want))
		}
	}
}

func TestFiltersEqualScans(t *testing.T) {
	texts := []string{`"a"`, `"b"`, `"42"`, `42`, `42.0`, `4.2e1`, `-0`, `1.5`, `true`, `"true"`, `"null"`, `""`, `["a",42]`}
	numbers := []string{`42`, `42.0`, `-1`, `0`, `1.5`, `[1.5,42]`}
	times := []string{`"2026-03-01"`, `"2026-03-01T02:00:00+02:00"`, `"2026-03-01T00:00:00.0000005Z"`, `"2026-04-01"`}
	// Filters read these times, except for the one without a zone, but indexes do not.
	looseTimes := []string{`"2026-03-01T02:00+0200"`, `"2026-04-01 00:00:00+00"`, `"20260301"`, `"2027-01-01T00:00:00"`}
	odd := slices.Concat(texts, times, looseTimes, []string{`null`, `[]`, `{}`, `[[42]]`, `1e99999999999`})
	for name, extra := range map[string][]string{"regular": nil, "irregular": odd} {
		t.Run(name, func(t *testing.T) {
			c, r := startIndexNode(t), rand.New(rand.NewPCG(41, 2))
			values := map[string][]string{"o.s": append(texts, extra...), "n": slices.Concat(numbers, numbers, extra), "t": slices.Concat(times, times, extra)}
			writeHistory(c, r, func() string {
				return fmt.Sprintf(`{"o":{"%s":%s},"o":{"s":"a"},"n":%s,"t":%s}`, pick(r, "s", "s", "s", map[bool]string{true: "s", false: "x"}[extra == nil]),
					pick(r, values["o.s"]...), pick(r, values["n"]...), pick(r, values["t"]...))
			}, func() {
				c.addIndex("s-t", "d/", "o.s", "t:time")
				c.addIndex("n", "", "n:number")
				c.addIndex("t-n", "d", "t:time", "n:number")
				c.addIndex("s", "d/1", "o.s")
			})
			test := func() string {
				field := pick(r, "o.s", "n", "t")
				v := strings.NewReplacer("[", "", "]", "", `,42`, "", "{}", "null", "1e99999999999", "1e9").Replace(pick(r, values[field]...))
				v = cmp.Or(v, `"a"`)
				if strings.HasPrefix(v, `"2026`) && r.IntN(3) > 0 {
					v = "date(" + v + ")"
				} else if field == "n" && v[0] != '"' && v != "true" && v != "null" && r.IntN(3) == 0 {
					return "number(n) " + pick(r, "==", ">=") + " " + v
				}
				tests := []string{field + " == " + v, field + " in [" + v + "]", v + " in " + field, field + " != " + v}
				if v != "true" && v != "null" {
					tests = append(tests, field+" < "+v, field+" <= "+v, v+" < "+field, field+" >= "+v)
				}
				return pick(r, tests...)
			}
			size, indexed := len(c.list("/v1/entries?keys_only=1&limit=10000")), 0
			const cases = 250
			for range cases {
				target := pick(r, "/v1/range?", "/v1/range?reverse=1", fmt.Sprint("/v1/range?as_of_seq=", r.IntN(size)), fmt.Sprint("/v1/entries?from=", size/2+r.IntN(size/2)))
				target += "&prefix=" + pick(r, "d/", "d/1", "d/1", "d") + "&filter=" + percent.Encode(pick(r, test(), test()+" and "+test(), test()+" and "+test(), test()+" or "+test()))
				if field := pick(r, "o.s", "n", "t"); r.IntN(4) == 0 {
					target += "&where=" + percent.Encode(field+":"+strings.Trim(pick(r, values[field]...), `"`))
				}
				scanned := target + "&index_rows=1&limit=1000" // never uses an index
				scan := c.list(scanned)
				pages := c.pages(target + "&limit=9")
				var got []*client.Entry
				for _, p := range pages {
					got = append(got, p.Entries...)
				}
				if !reflect.DeepEqual(got, scan) {
					t.Fatalf("%s: index %q finds %d entries, which differ from the %d of a scan", target, pages[0].Index, len(got), len(scan))
				}
				if pages[0].Index != "" && len(got) > 0 {
					indexed++
				}
			}
			if indexed < cases/25 {
				t.Errorf("only %d filters found entries with an index", indexed)
			}
		})
	}
}

func TestIndexedFiltersAnswerLikeScans(t *testing.T) {
	c := startIndexNode(t)
	c.addIndex("i", "", "v")
	c.want(201, `PUT /v1/kv/k {"v":["a"]}`)
	c.want(201, `PUT /v1/kv/l {"v":"b c"}`)
	c.want(200, "GET /v1/range?where=v:b%20c", `"key":"l"`, `"index":"i"`)
	c.wantKeys("/v1/range?where=v:a", "")
	c.want(400, "GET /v1/entries?where=v:b+c", "v:b%20c")
	c.want(201, `PUT /v1/kv/m {"v":["d","`+strings.Repeat("x", 600)+`"]}`) // has only a marker
	c.wantKeys(`/v1/range?filter=`+percent.Encode(`"d" in v`), "m")
	c.want(200, "GET /v1/range?filter="+percent.Encode(`"d" in v`), `"index":"i"`)
}
