package client

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"
)

// positionOf returns the position of an entry from entryLines.
func positionOf(seq uint64) string { return (&Entry{Seq: seq}).Position() }

const (
	problemType    = "Content-Type application/problem+json"
	historyChanged = `{"status":409,"code":"history_changed","detail":"another history"}`
)

func TestWatchResumesFromPositions(t *testing.T) {
	at := func(node string, from uint64, body string) turn {
		return turn{url: fmt.Sprintf("%s/v1/watch?from=%d&cursor=%s", node, from, positionOf(from-1)),
			header: fmt.Sprint("X-Scribe-From ", from), body: body}
	}
	rejected := at("b", 5, historyChanged)
	rejected.status, rejected.header = 409, problemType
	end := func(position string) string {
		return `{"status":503,"code":"c","detail":"d","position":"` + position + `","resume":9}` + "\n"
	}
	for name, c := range map[string]struct {
		want, problem string
		turns         []turn
	}{
		"cut":                  {"[4 5 6]", "", []turn{at("a", 4, entryLines(4)), at("b", 5, entryLines(5, 6))}},
		"end with position":    {"[4 9 10]", "", []turn{at("a", 4, entryLines(4)+end(positionOf(8))), at("b", 9, entryLines(9, 10))}},
		"end without position": {"[4 5 6]", "", []turn{at("a", 4, entryLines(4)+end("")), at("b", 5, entryLines(5, 6))}},
		"restored":             {"[4]", ErrWatchedLostTail.Error(), []turn{at("a", 4, entryLines(4)), rejected}},
	} {
		t.Run(name, func(t *testing.T) {
			converse(t, c.turns, func(ctx context.Context, c *Client) iter.Seq2[*Entry, error] {
				return c.Watch(ctx, WatchOptions{After: positionOf(3)})
			}, c.want, c.problem)
		})
	}
}

func TestEntriesPageByPosition(t *testing.T) {
	page := fmt.Sprintf(`{"entries":[%s],"next":"5"}`, strings.TrimSpace(entryLines(4)))
	converse(t, []turn{
		{url: "a/v1/entries?cursor=" + positionOf(3) + "&from=4&limit=1", header: "X-Scribe-Position " + positionOf(4), body: page},
		{url: "a/v1/entries?cursor=" + positionOf(4) + "&from=5&limit=1", status: 409, header: problemType, body: historyChanged},
	}, func(ctx context.Context, c *Client) iter.Seq2[*Entry, error] {
		return c.Entries(ctx, EntriesOptions{After: positionOf(3), PageSize: 1})
	}, "[4]", "409 history_changed")
}

func TestStartBeyondEndIsReported(t *testing.T) {
	var size uint64
	converse(t, []turn{{url: "a/v1/entries?from=9&limit=1000", header: "X-Scribe-Beyond-End 4", body: `{"entries":[]}`}},
		func(ctx context.Context, c *Client) iter.Seq2[*Entry, error] {
			return c.Entries(ctx, EntriesOptions{From: 9, BeyondEnd: func(n uint64) { size = n }})
		}, "[]", "")
	if size != 4 {
		t.Errorf("the reported size is %d", size)
	}
}
