package client

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"
)

func TestFilteredLists(t *testing.T) {
	type list = func(context.Context, *Client) iter.Seq2[*Entry, error]
	entries := func(o EntriesOptions) list {
		o.PageSize = 5
		return func(ctx context.Context, c *Client) iter.Seq2[*Entry, error] { return c.Entries(ctx, o) }
	}
	puts := &Filter{Op: OpPut}
	keys := func(ctx context.Context, c *Client) iter.Seq2[*Entry, error] {
		return c.Range(ctx, RangeOptions{Filter: puts, PageSize: 5})
	}
	const filtered, whole = "X-Scribe-Filtered 1", ""
	page := func(target, header, next string, seqs ...uint64) turn {
		return turn{url: "a/v1/" + target, header: header,
			body: fmt.Sprintf(`{"entries":[%s],"next":%q}`, strings.Join(strings.Fields(entryLines(seqs...)), ","), next)}
	}
	for _, c := range []struct {
		name          string
		list          list
		want, problem string
		turns         []turn
	}{
		{"empty page of entries", entries(EntriesOptions{Filter: puts}), "[8]", "", []turn{page("entries?from=0&limit=5&op=put", filtered, "7"),
			page("entries?cursor=7&from=0&limit=5&op=put", filtered, "20", 8), page("entries?cursor=20&from=9&limit=5&op=put", whole, "")}},
		{"empty page of keys", keys, "[8]", "", []turn{page("range?limit=5&op=put", filtered, "x"), page("range?cursor=x&limit=5&op=put", filtered, "", 8)}},
		{"cursor that stays", keys, "[]", "empty page has",
			[]turn{page("range?limit=5&op=put", filtered, "x"), page("range?cursor=x&limit=5&op=put", filtered, "x")}},
		{"empty page without a filter", entries(EntriesOptions{}), "[]", "empty page has", []turn{page("entries?from=0&limit=5", whole, "7")}},
		{"dropped filter, entries", entries(EntriesOptions{Filter: puts}), "[]", "not applied", []turn{page("entries?from=0&limit=5&op=put", whole, "", 0)}},
		{"dropped filter, prefix", entries(EntriesOptions{Prefix: "k"}), "[]", "not applied", []turn{page("entries?from=0&limit=5&prefix=k", whole, "", 0)}},
		{"dropped filter on the second page", keys, "[1]", "not applied",
			[]turn{page("range?limit=5&op=put", filtered, "x", 1), page("range?cursor=x&limit=5&op=put", whole, "", 2)}},
		{"dropped filter, history", func(ctx context.Context, c *Client) iter.Seq2[*Entry, error] {
			return c.History(ctx, "k", HistoryOptions{Filter: puts, PageSize: 5})
		}, "[]", "not applied", []turn{page("history/k?limit=5&op=put", whole, "", 0)}},
		{"key with prefixes", entries(EntriesOptions{}), "[2 9]", "",
			[]turn{page("entries?from=0&limit=5", filtered, "7", 2), page("entries?cursor=7&from=3&limit=5", filtered, "", 9)}},
		{"gap without a filter", entries(EntriesOptions{}), "[0]", "got entry 2, want 1", []turn{page("entries?from=0&limit=5", whole, "", 0, 2)}},
		{"repeat", entries(EntriesOptions{}), "[2]", "got entry 2, want 3", []turn{page("entries?from=0&limit=5", filtered, "", 2, 2)}},
	} {
		t.Run(c.name, func(t *testing.T) { converse(t, c.turns, c.list, c.want, c.problem) })
	}
}

// Only a filter that compares times asks for the count of unreadable ones.
func TestFilterComparesTimes(t *testing.T) {
	for expr, want := range map[string]bool{`date(at) > date("2026-04-01")`: true, `updated == "validated"`: false, "": false} {
		if got := (&Filter{Expr: expr}).comparesTimes(); got != want {
			t.Errorf("%q compares times: %t, want %t", expr, got, want)
		}
	}
}
