package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A turn is an expected request and its response.
type turn struct {
	url    string // without its scheme
	header string // name and value, separated by a space
	body   string
	status int  // 0 means 200
	silent bool // the body never ends
}

// A dialogue is a transport that expects exactly its turns, and answers every probe.
type dialogue struct {
	t     *testing.T
	turns []turn
}

func (d *dialogue) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/livez" {
		return &http.Response{StatusCode: 200, Body: http.NoBody}, nil
	}
	if len(d.turns) == 0 || r.URL.String() != "http://"+d.turns[0].url {
		d.t.Fatalf("%s is asked for; left are %+v", r.URL, d.turns)
	}
	now := d.turns[0]
	d.turns = d.turns[1:]
	var body io.Reader = strings.NewReader(now.body)
	if now.silent {
		rest, w := io.Pipe()
		context.AfterFunc(r.Context(), func() { w.CloseWithError(context.Cause(r.Context())) })
		body = io.MultiReader(body, rest)
	}
	header := http.Header{}
	for line := range strings.SplitSeq(now.header, "\n") {
		name, value, _ := strings.Cut(line, " ")
		header[name] = []string{value}
	}
	return &http.Response{StatusCode: max(200, now.status), Header: header, Body: io.NopCloser(body), ContentLength: -1}, nil
}

// converse reads up to three entries of a list from nodes a and b. want lists their seqs, and
// problem is a substring of the error that follows them.
func converse(t *testing.T, turns []turn, list func(context.Context, *Client) iter.Seq2[*Entry, error], want, problem string) {
	synctest.Test(t, func(t *testing.T) {
		d := &dialogue{t, turns}
		c, err := New([]string{"http://a", "http://b"}, Options{HTTPClient: &http.Client{Transport: d}, Rounds: 1})
		if err != nil {
			t.Fatal(err)
		}
		var seqs []uint64
		for e, failure := range list(t.Context(), c) {
			if err = errors.Join(err, failure); failure == nil {
				seqs = append(seqs, e.Seq)
			}
			if len(seqs) == 3 {
				break
			}
		}
		if fmt.Sprint(seqs) != want || (err == nil) != (problem == "") || !strings.Contains(fmt.Sprint(err), problem) || len(d.turns) > 0 {
			t.Errorf("%v and %v, want %s and %q; left are %+v", seqs, err, want, problem, d.turns)
		}
	})
}

// entryLines returns entries with these seqs as NDJSON.
func entryLines(seqs ...uint64) (lines string) {
	for _, seq := range seqs {
		line, _ := (&Entry{Seq: seq, Time: time.Unix(1, 0), Op: OpPut, Key: fmt.Sprint("k", seq)}).MarshalJSON()
		lines += string(line) + "\n"
	}
	return lines
}

func TestWatch(t *testing.T) {
	begin := func(body string) turn { return turn{url: "a/v1/watch?prefix=k", header: "X-Scribe-From 4", body: body} }
	at := func(node string, from int, body string) turn {
		return turn{url: fmt.Sprintf("%s/v1/watch?from=%d&prefix=k", node, from), header: fmt.Sprint("X-Scribe-From ", from), body: body}
	}
	// after is the request that follows an entry. It has a position even if no server has issued one.
	after := func(node string, seq uint64, body string) turn {
		return turn{url: fmt.Sprintf("%s/v1/watch?from=%d&cursor=%s&prefix=k", node, seq+1, positionOf(seq)),
			header: fmt.Sprint("X-Scribe-From ", seq+1), body: body}
	}
	end := func(status, resume int) string {
		return fmt.Sprintf(`{"status":%d,"code":"c","detail":"it ends","resume":%d}`+"\n", status, resume)
	}
	silent := begin(entryLines(4))
	silent.silent = true
	for _, c := range []struct {
		name, want, problem string
		turns               []turn
	}{
		{"keep-alives", "[4 6 7]", "", []turn{begin("\n" + entryLines(4) + "\n\n" + entryLines(6, 7, 8))}},
		{"cut line", "[4 5 6]", "", []turn{begin(entryLines(4) + entryLines(5)[:30]), after("b", 4, entryLines(5, 6))}},
		{"cut before any entry, for longer than the rounds", "[4 5 6]", "", []turn{begin(""), at("b", 4, ""), at("a", 4, entryLines(4, 5, 6))}},
		{"end line", "[9 10 11]", "", []turn{begin(end(503, 9)), at("b", 9, entryLines(9, 10, 11))}},
		{"end line without a position", "[4 9 10]", "", []turn{begin(entryLines(4) + end(503, 9)), after("b", 4, entryLines(9, 10))}},
		{"end line that leads back", "[4 5 6]", "", []turn{begin(entryLines(4) + end(503, 2)), after("b", 4, entryLines(5, 6))}},
		{"silence", "[4 5 6]", "", []turn{silent, after("b", 4, entryLines(5, 6))}},
		{"corruption on one node", "[4 5 6]", "", []turn{begin(entryLines(4) + end(500, 5)), after("b", 4, entryLines(5, 6))}},
		{"corruption on all nodes", "[4]", "it ends", []turn{begin(entryLines(4) + end(500, 5)), after("b", 4, end(500, 5))}},
		{"revoked key", "[4]", "it ends", []turn{begin(entryLines(4) + end(401, 5))}},
		{"repeat", "[4]", "got entry 4, want 5", []turn{begin(entryLines(4, 4))}},
		{"no entry", "[]", "has no seq", []turn{begin("{}\n")}},
		{"no beginning", "[]", "not a ledger's response", []turn{{url: "a/v1/watch?prefix=k"}}},
		{"no node accepts the watch", "[]", "503", []turn{{url: "a/v1/watch?prefix=k", status: 503}, {url: "b/v1/watch?prefix=k", status: 503}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			converse(t, c.turns, func(ctx context.Context, c *Client) iter.Seq2[*Entry, error] {
				return c.Watch(ctx, WatchOptions{Prefix: "k"})
			}, c.want, c.problem)
		})
	}
}

func TestWatchOutlastsMissingSigner(t *testing.T) {
	f, c, _ := signedFake(t, Options{Rounds: 1})
	f.signer.declines = true
	c.access.known.Store(&provenAccess{prefixes: []string{"a"}})
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	for _, err := range c.Watch(ctx, WatchOptions{From: new(uint64), Interrupted: cancel}) {
		if !IsCode(context.Cause(ctx), CodeCannotSign) {
			t.Errorf("the watch ended with %v", err)
		}
	}
}
