package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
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

func (r *testServer) openStream(query, media string, headers ...string) *liveRequest {
	r.t.Helper()
	return r.open("POST /v1/stream"+query, append(headers, "Content-Type: "+media, "Transfer-Encoding: chunked")...)
}

// sendChunks sends each text as a chunk. An empty text ends the body.
func (l *liveRequest) sendChunks(texts ...string) *liveRequest {
	l.t.Helper()
	for _, text := range texts {
		if _, err := fmt.Fprintf(l.conn, "%x\r\n%s\r\n", len(text), text); err != nil {
			l.t.Fatal(err)
		}
	}
	return l
}

// offerBody sends a whole body, which the node does not have to read in full: it disconnects a
// client that pauses after its last result.
func (l *liveRequest) offerBody(body string) *liveRequest {
	_, _ = fmt.Fprintf(l.conn, "%x\r\n%s\r\n0\r\n\r\n", len(body), body)
	return l
}

func putLine(key, more string) string {
	return `{"op":"put","key":"` + key + `","value":"v"` + more + "}\n"
}

// TestStream checks that each operation gets its own result while the request is still open.
func TestStream(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.MaxValueBytes = 1 << 20 })
	s := r.openStream("", mediaNDJSON)
	s.sendChunks("\ufeff"+`{"op":"put","key":"a",`, `"value":"one"}`+"\r\n\r\n").expectLines(`^{"seq":0,.*"key":"a","size":3}$`)
	s.sendChunks(putLine("b", "") + putLine("c", "") + putLine("b", `,"if_none_match":"*"`) + putLine("b", `,"if_match":1`) + "rubbish\n" +
		putLine("", "") + `{"op":"delete","key":"x"}` + "\n" + putLine("d", ""))
	s.expectLines(`^{"seq":1,`, `^{"seq":2,`, `^{"status":412,"code":"precondition_failed","detail":"[^"]*"}$`, `^{"seq":3,`, `"bad_request"`,
		`"key_empty"`, `"key_not_found"`, `^{"seq":4,`)
	const once = `,"idempotency_key":"once"`
	s.sendChunks(putLine("e", once)+putLine("e", " "+once)+putLine("f", once)).expectLines(`^{"seq":5,`, `^{"seq":5,`, `^{"status":422`)
	large := func(n int) string { return `{"op":"put","key":"g","value":"` + strings.Repeat("x", n) + `"}` }
	s.sendChunks(large(1<<20+1)+"\n"+large(1<<20), "").expectLines(`"value_too_large"`, `^{"seq":6,.*"size":1048576}`).expectEnd()
	r.waitIdle()
	r.openStream("", mediaBinaryBatch).sendChunks("\x01\x01", "h\x02v", "v\x02\x01h\x00\x02\x01a\x01v\x09").
		expectLines(`^{"seq":7,.*"size":2}`, `^{"seq":8,`, `a delete must not have a value"}`, `^{"status":400,.*"resume":3}`).expectEnd()
	r.waitIdle()
}

func TestStreamEnds(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.MaxBatchBytes = 1 << 20 })
	r.openStream("?stop_on_error=1", mediaNDJSON).sendChunks(putLine("a", "")+putLine("a", `,"if_match":9`)+putLine("b", "")).
		expectLines(`^{"seq":0,`, `^{"status":412`).expectEnd()
	r.openStream("", mediaNDJSON).offerBody(strings.Repeat("x", 2<<20) + "\n" + putLine("b", "")).expectLines(`^{"status":413,.*"resume":0}`).expectEnd()
	r.openStream("", mediaBinaryBatch).sendChunks("\x01\x01b\x05v", "").expectLines(`truncated.*"resume":0}`).expectEnd()
	r.openStream("", mediaNDJSON).sendChunks(strings.TrimSpace(putLine("b", ""))).conn.Close()
	r.waitIdle()
	r.get("/v1/kv/b").wantStatus(t, 404)

	r.model.fail = &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown}
	r.openStream("", mediaNDJSON).sendChunks(putLine("a", "")).expectLines(`^{"status":504`, `^{"status":503,.*"resume":1}`).expectEnd()
	idle := r.openStream("", mediaNDJSON)
	r.api.cancelClosing()
	idle.expectLines(`shutting down","resume":0}`).expectEnd()
	r.waitIdle()
}

func TestStreamRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBubbleServer(t, func(o *Options) { o.MaxStreams, o.BodyTimeout = 1, 10*time.Millisecond })
		const lines = "Content-Type: " + mediaNDJSON
		r.do("POST", "/v1/stream", "", "Content-Type: text/csv").wantProblem(t, 415, codeMediaType)
		r.do("POST", "/v1/stream", "", lines, "Content-Encoding: gzip").wantProblem(t, 415, codeMediaType)
		r.do("POST", "/v1/stream", "", lines, "Idempotency-Key: k").wantProblem(t, 400, codeBadRequest)
		s := r.openStream("", mediaNDJSON)
		r.do("POST", "/v1/stream", "", lines).wantProblem(t, 503, codeOverloaded)
		s.sendChunks(`{"op":`).expectLines(`^{"status":408,.*"resume":0}`).expectEnd()
	})
}

func TestStreamReauthorizes(t *testing.T) {
	r := newTestServer(t, nil)
	ring := protectModel(t, r.model)
	s := r.openStream("", mediaNDJSON, bearer(ring["writer-own"]))
	s.sendChunks(putLine("foreign/1", "")+putLine("own/1", "")).expectLines(`^{"status":403`, `"principal":"writer-own"}`)
	ring.revoke(t, r.model, "writer-own")
	s.sendChunks(putLine("own/2", "")).expectLines(`^{"status":401,.*"resume":2}`).expectEnd()
}

// TestStreamOfClientThatReadsLast checks that pending results are bounded and that the client can
// still read all of them.
func TestStreamOfClientThatReadsLast(t *testing.T) {
	r := newTestServer(t, nil)
	const ops = 1 << 20
	s := r.openStream("", mediaNDJSON)
	_ = s.conn.SetDeadline(time.Now().Add(5 * time.Minute)) // for the race detector on a busy machine
	s.sendChunks(strings.Repeat(strings.Repeat("x", 49)+"\n", ops), "")
	all, err := io.ReadAll(s.body)
	lines := bytes.Count(all, []byte("\n")) - 1
	if err != nil || len(all) < maxWaitingResults || lines >= ops || !bytes.HasSuffix(all, fmt.Appendf(nil, `while sending operations","resume":%d}`+"\n", lines)) {
		t.Errorf("%d lines, and then %s: %v", lines, all[max(0, len(all)-200):], err)
	}
	r.waitIdle()
}
