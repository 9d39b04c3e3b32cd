package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

func (m *model) WriteAll(ctx context.Context, cmds []*ledger.Command) []ledger.Result {
	out := make([]ledger.Result, len(cmds))
	for i, cmd := range cmds {
		out[i].Receipt, out[i].Err = m.Write(ctx, cmd)
	}
	return out
}

func (r *rig) stream(query, media string, headers ...string) *live {
	r.t.Helper()
	return r.open("POST /v1/stream"+query, append(headers, "Content-Type: "+media, "Transfer-Encoding: chunked")...)
}

// sends sends a chunk for each text; the empty one ends the body.
func (l *live) sends(texts ...string) *live {
	l.t.Helper()
	for _, text := range texts {
		if _, err := fmt.Fprintf(l.conn, "%x\r\n%s\r\n", len(text), text); err != nil {
			l.t.Fatal(err)
		}
	}
	return l
}

// offers sends a whole body, of which the node need not take all: it hangs up on a client that pauses behind its last answer.
func (l *live) offers(body string) *live {
	_, _ = fmt.Fprintf(l.conn, "%x\r\n%s\r\n0\r\n\r\n", len(body), body)
	return l
}

func putLine(key, more string) string {
	return `{"op":"put","key":"` + key + `","value":"v"` + more + "}\n"
}

// TestStream: each operation is answered while the request goes on, and stands for itself.
func TestStream(t *testing.T) {
	r := newRig(t, func(o *Options) { o.MaxValueBytes = 1 << 20 })
	s := r.stream("", mediaNDJSON)
	s.sends("\ufeff"+`{"op":"put","key":"a",`, `"value":"one"}`+"\r\n\r\n").shows(`^{"seq":0,.*"key":"a","size":3}$`)
	s.sends(putLine("b", "") + putLine("c", "") + putLine("b", `,"if_none_match":"*"`) + putLine("b", `,"if_match":1`) + "rubbish\n" +
		putLine("", "") + `{"op":"delete","key":"x"}` + "\n" + putLine("d", ""))
	s.shows(`^{"seq":1,`, `^{"seq":2,`, `^{"status":412,"code":"precondition_failed","detail":"[^"]*"}$`, `^{"seq":3,`, `"bad_request"`,
		`"key_empty"`, `"key_not_found"`, `^{"seq":4,`)
	const once = `,"idempotency_key":"once"`
	s.sends(putLine("e", once)+putLine("e", " "+once)+putLine("f", once)).shows(`^{"seq":5,`, `^{"seq":5,`, `^{"status":422`)
	large := func(n int) string { return `{"op":"put","key":"g","value":"` + strings.Repeat("x", n) + `"}` }
	s.sends(large(1<<20+1)+"\n"+large(1<<20), "").shows(`"value_too_large"`, `^{"seq":6,.*"size":1048576}`).ends()
	r.idle()
	r.stream("", mediaBinaryBatch).sends("\x01\x01", "h\x02v", "v\x02\x01h\x00\x02\x01a\x01v\x09").
		shows(`^{"seq":7,.*"size":2}`, `^{"seq":8,`, `a delete has no value"}`, `^{"status":400,.*"resume":3}`).ends()
	r.idle()
}

func TestStreamEnds(t *testing.T) {
	r := newRig(t, func(o *Options) { o.MaxBatchBytes = 1 << 20 })
	r.stream("?stop_on_error=1", mediaNDJSON).sends(putLine("a", "")+putLine("a", `,"if_match":9`)+putLine("b", "")).
		shows(`^{"seq":0,`, `^{"status":412`).ends()
	r.stream("", mediaNDJSON).offers(strings.Repeat("x", 2<<20) + "\n" + putLine("b", "")).shows(`^{"status":413,.*"resume":0}`).ends()
	r.stream("", mediaBinaryBatch).sends("\x01\x01b\x05v", "").shows(`cut short.*"resume":0}`).ends()
	r.stream("", mediaNDJSON).sends(strings.TrimSpace(putLine("b", ""))).conn.Close()
	r.idle()
	r.get("/v1/kv/b").wants(t, 404)

	r.model.fail = &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown}
	r.stream("", mediaNDJSON).sends(putLine("a", "")).shows(`^{"status":504`, `^{"status":503,.*"resume":1}`).ends()
	idle := r.stream("", mediaNDJSON)
	r.api.close()
	idle.shows(`shutting down","resume":0}`).ends()
	r.idle()
}

func TestStreamRefused(t *testing.T) {
	r := newRig(t, func(o *Options) { o.MaxStreams, o.BodyTimeout = 1, 10*time.Millisecond })
	const lines = "Content-Type: " + mediaNDJSON
	r.do("POST", "/v1/stream", "", "Content-Type: text/csv").problem(t, 415, codeMediaType)
	r.do("POST", "/v1/stream", "", lines, "Content-Encoding: gzip").problem(t, 415, codeMediaType)
	r.do("POST", "/v1/stream", "", lines, "Idempotency-Key: k").problem(t, 400, codeBadRequest)
	s := r.stream("", mediaNDJSON)
	r.do("POST", "/v1/stream", "", lines).problem(t, 503, codeOverloaded)
	s.sends(`{"op":`).shows(`^{"status":408,.*"resume":0}`).ends()
}

func TestStreamFollowsTheKeys(t *testing.T) {
	r := newRig(t, nil)
	ring := protect(t, r.model)
	s := r.stream("", mediaNDJSON, bearer(ring["writer-own"]))
	s.sends(putLine("foreign/1", "")+putLine("own/1", "")).shows(`^{"status":403`, `"principal":"writer-own"}`)
	ring.revoke(t, r.model, "writer-own")
	s.sends(putLine("own/2", "")).shows(`^{"status":401,.*"resume":2}`).ends()
}

// TestStreamOfClientThatReadsLast: results are bounded, and the client gets to read those that there are.
func TestStreamOfClientThatReadsLast(t *testing.T) {
	r := newRig(t, nil)
	const ops = 1 << 20
	s := r.stream("", mediaNDJSON)
	_ = s.conn.SetDeadline(time.Now().Add(5 * time.Minute)) // for the race detector on a busy machine
	s.sends(strings.Repeat(strings.Repeat("x", 49)+"\n", ops), "")
	all, err := io.ReadAll(s.body)
	lines := bytes.Count(all, []byte("\n")) - 1
	if err != nil || len(all) < maxWaitingResults || lines >= ops || !bytes.HasSuffix(all, fmt.Appendf(nil, `while you send","resume":%d}`+"\n", lines)) {
		t.Errorf("%d lines, and then %s: %v", lines, all[max(0, len(all)-200):], err)
	}
	r.idle()
}
