package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// When net/http closes a connection with an unread body, one of its goroutines lingers for half a
// second.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
}

func TestValueLimit(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.MaxValueBytes = 1000 })
	r.put("/v1/kv/a", strings.Repeat("x", 1000)).wantStatus(t, 201)
	p := r.put("/v1/kv/a", strings.Repeat("x", 1001))
	p.wantProblem(t, 413, codeValueTooLarge)
	if !p.close {
		t.Error("the connection stayed open after an unread body")
	}
	// The declared length is enough for a rejection: the response arrives although no body is sent.
	r.put("/v1/kv/a", "", "Content-Length: 9000000000000000000").wantProblem(t, 413, codeValueTooLarge)
	r.put("/v1/kv/a", "", "Content-Length: 1001", "Expect: 100-continue").wantProblem(t, 413, codeValueTooLarge)
	chunk := fmt.Sprintf("3e8\r\n%s\r\n", strings.Repeat("x", 1000))
	r.put("/v1/kv/a", chunk+"0\r\n\r\n", "Transfer-Encoding: chunked").wantStatus(t, 201)
	// A chunked body is rejected at the first byte over the limit, before it ends.
	r.put("/v1/kv/a", chunk+"1\r\nx\r\n", "Transfer-Encoding: chunked").wantProblem(t, 413, codeValueTooLarge)
	if len(r.model.log) != 2 {
		t.Errorf("%d entries", len(r.model.log))
	}
}

func TestLargeValueRoundTrip(t *testing.T) {
	r := newTestServer(t, nil)
	value := bytes.Repeat([]byte("0123456789abcdef"), 32<<20/16)
	r.put("/v1/kv/a", string(value)).wantStatus(t, 201)
	if p := r.get("/v1/kv/a").wantStatus(t, 200); p.body != string(value) {
		t.Errorf("%d bytes came back", len(p.body))
	}
	r.waitIdle()
}

// A stalled body gets 408 and releases its memory.
func TestSlowBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBubbleServer(t, func(o *Options) { o.BodyTimeout, o.HeaderTimeout = 50*time.Millisecond, 200*time.Millisecond })
		piece := strings.Repeat("x", bodyChunkSize)
		for _, request := range []string{
			"PUT /v1/kv/a HTTP/1.1\r\nContent-Length: 100\r\n\r\nonly this",
			"PUT /v1/kv/a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nonly ",
			fmt.Sprintf("PUT /v1/kv/a HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s", 2*bodyChunkSize, piece),
			fmt.Sprintf("PUT /v1/kv/a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n", bodyChunkSize, piece),
			"POST /v1/batch HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{",
		} {
			conn := r.dial()
			line, rest, _ := strings.Cut(request, "\r\n")
			fmt.Fprintf(conn, "%s\r\nHost: x\r\n%s", line, rest)
			p := r.readReply(conn, "PUT")
			p.wantProblem(t, 408, codeRequestTimeout)
			if !p.close {
				t.Error("the connection stayed open after an unread body")
			}
			conn.Close()
		}
		r.waitIdle()
		if len(r.model.log) != 0 {
			t.Errorf("%d entries", len(r.model.log))
		}
	})
}

// The timeout applies to each chunk, so a body that keeps arriving can take longer in total.
func TestSteadyBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBubbleServer(t, func(o *Options) { o.BodyTimeout = time.Second })
		conn := r.dial()
		defer conn.Close()
		const pieces = 8
		fmt.Fprintf(conn, "PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: %d\r\n\r\n",
			pieces*bodyChunkSize)
		ticker := time.NewTicker(200 * time.Millisecond)
		defer ticker.Stop()
		for range pieces {
			<-ticker.C
			if _, err := conn.Write(bytes.Repeat([]byte("x"), bodyChunkSize)); err != nil {
				t.Fatal(err)
			}
		}
		r.readReply(conn, "PUT").wantStatus(t, 201)
	})
}

// A small body that arrives in parts gets the body timeout, not the remainder of the header
// timeout.
func TestSmallSteadyBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const headerTimeout = 2 * time.Second
		r := newBubbleServer(t, func(o *Options) { o.BodyTimeout, o.HeaderTimeout = time.Minute, headerTimeout })
		for _, pieces := range []string{"Content-Length: 6\r\n\r\nabc|def", "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n|3\r\ndef\r\n0\r\n\r\n"} {
			conn := r.dial()
			first, rest, _ := strings.Cut(pieces, "|")
			fmt.Fprintf(conn, "PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\n%s", first)
			<-time.After(headerTimeout + 200*time.Millisecond)
			fmt.Fprint(conn, rest)
			r.readReply(conn, "PUT").wantStatus(t, 201)
			conn.Close()
		}
	})
}

// Lowering the key limit affects new puts, but existing keys stay readable.
func TestKeyLimitLowered(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.MaxKeyBytes = 10 })
	long := strings.Repeat("k", 40)
	r.model.put(long, "x")
	r.model.enableSigning(t)
	r.get("/v1/kv/"+long).wantStatus(t, 200)
	r.get("/v1/history/"+long).wantStatus(t, 200)
	r.get("/verify/"+long).wantStatus(t, 200)
	r.put("/v1/kv/"+long, "y").wantProblem(t, 400, codeKeyTooLong)
	r.postBatch(`{"ops":[{"op":"put","key":"`+long+`","value":"y"}]}`).wantProblem(t, 400, codeKeyTooLong)
	r.postBatch(`{"ops":[{"op":"delete","key":"`+long+`"}]}`).wantStatus(t, 201)
	r.model.put(long, "x")
	r.do("DELETE", "/v1/kv/"+long, "").wantStatus(t, 200)
	r.get("/v1/kv/"+strings.Repeat("k", 4097)).wantProblem(t, 400, codeKeyTooLong)
}

// The body deadline applies neither to the wait for the commit nor to the next request.
func TestDeadlineEndsWithBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBubbleServer(t, func(o *Options) {
			o.BodyTimeout, o.HeaderTimeout = 50*time.Millisecond, 50*time.Millisecond
			o.RequestTimeout = 200 * time.Millisecond
		})
		conn := r.dial()
		defer conn.Close()
		r.model.block = true
		fmt.Fprintf(conn, "PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx")
		start := time.Now()
		r.readReply(conn, "PUT").wantProblem(t, 504, codeOutcomeUnknown)
		if took := time.Since(start); took < 150*time.Millisecond {
			t.Errorf("the body deadline canceled the write after %v", took)
		}
		fmt.Fprintf(conn, "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
		r.readReply(conn, "GET").wantStatus(t, 200)
	})
}

func TestOutcomeUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBubbleServer(t, func(o *Options) { o.RequestTimeout = 10 * time.Millisecond })
		r.model.block = true
		r.put("/v1/kv/a", "x").wantProblem(t, 504, codeOutcomeUnknown)
		r.postBatch(`{"ops":[{"op":"put","key":"a","value":"b"}]}`).wantProblem(t, 504, codeOutcomeUnknown)
	})
}

func TestTruncatedBody(t *testing.T) {
	r := newTestServer(t, nil)
	for _, request := range []string{"Content-Length: 10\r\n\r\nabc", "Transfer-Encoding: chunked\r\n\r\n5\r\nab",
		"Transfer-Encoding: chunked\r\n\r\n5\r\nabcde\r\n"} {
		conn := r.dial()
		fmt.Fprintf(conn, "PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\n%s", request)
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.CloseWrite()
		}
		r.readReply(conn, "PUT").wantProblem(t, 400, codeBadRequest)
		conn.Close()
	}
	if len(r.model.log) != 0 {
		t.Error("half a body was written")
	}
}

// A request that does not fit in the budget waits, is then rejected, and has no effect.
func TestBudgetRejects(t *testing.T) {
	r := newTestServer(t, func(o *Options) {
		o.MaxInflightBytes = 1000
		o.BudgetWait = 20 * time.Millisecond
	})
	r.model.put("big", strings.Repeat("x", smallBytes+1))
	r.holdsBudget = true
	taken := claimBudget(t, r.api, 901)
	r.put("/v1/kv/a", strings.Repeat("x", 99)).wantStatus(t, 201)
	r.put("/v1/kv/a", strings.Repeat("x", 100)).wantProblem(t, 503, codeOverloaded)
	r.put("/v1/kv/a", "1\r\nx\r\n0\r\n\r\n", "Transfer-Encoding: chunked").wantProblem(t, 503, codeOverloaded)
	r.get("/v1/kv/big").wantProblem(t, 503, codeOverloaded)
	// the whole value is loaded for the range
	r.get("/v1/kv/big", "Range: bytes=0-9").wantProblem(t, 503, codeOverloaded)
	// the page ends before the entry that does not fit
	cursor := *r.get("/v1/range").decodeList(t).Next
	r.get("/v1/range?cursor="+cursor).wantProblem(t, 503, codeOverloaded)
	r.get("/v1/range?keys_only=1").wantStatus(t, 200)
	r.get("/v1/entries", "Accept: application/x-ndjson").wantProblem(t, 503, codeOverloaded)
	if n := r.model.NextSeq(); n != 2 {
		t.Errorf("%d entries", n)
	}
	r.waitIdle()
	if held := r.api.budget.Held(); held != 901 {
		t.Errorf("%d bytes are held, 901 by the test", held)
	}
	taken.Release()
	r.holdsBudget = false
	// A request that is larger than the budget reserves all of it.
	r.get("/v1/kv/big").wantStatus(t, 200)
	r.put("/v1/kv/a", strings.Repeat("x", 5000)).wantStatus(t, 201)
	r.get("/v1/entries", "Accept: application/x-ndjson").decodeLines(t)
	r.get("/v1/entries").decodeList(t)
	r.waitIdle()
}

// A waiting request proceeds when enough memory is released.
func TestBudgetWaits(t *testing.T) {
	r := newTestServer(t, func(o *Options) {
		o.MaxInflightBytes = 1000
		o.BudgetWait = 10 * time.Second
	})
	taken := claimBudget(t, r.api, 1000)
	done := make(chan reply)
	go func() { done <- r.put("/v1/kv/a", "x") }()
	r.eventually("the request waits", func() bool { return r.api.inFlight.Load() > 0 })
	taken.Release()
	(<-done).wantStatus(t, 201)
}

// A client that does not read its response is disconnected after WriteTimeout.
func TestSlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBubbleServer(t, func(o *Options) { o.WriteTimeout = 50 * time.Millisecond })
		r.model.put("a", strings.Repeat("x", 30<<20))
		conn := r.dial()
		defer conn.Close()
		fmt.Fprintf(conn, "GET /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n")
		r.eventually("the response starts", func() bool { return r.api.inFlight.Load() > 0 })
		r.eventually("a client that reads nothing is disconnected", func() bool { return r.api.inFlight.Load() == 0 })
		r.waitIdle()
	})
}

// A response can take longer than WriteTimeout in total, as long as the client keeps reading.
func TestLongStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newBubbleServer(t, func(o *Options) { o.WriteTimeout = time.Second })
		for range 200 {
			r.model.put("a", strings.Repeat("x", 100_000))
		}
		conn := r.dial()
		defer conn.Close()
		fmt.Fprintf(conn, "GET /v1/entries HTTP/1.1\r\nHost: x\r\nAccept: application/x-ndjson\r\nConnection: close\r\n\r\n")
		p := r.readReply(&pacedReader{conn: conn, pause: 100 * time.Millisecond, every: 1 << 20}, "GET")
		if p.readErr != nil || strings.Count(p.body, "\n") != 200 {
			t.Errorf("%d lines, %v", strings.Count(p.body, "\n"), p.readErr)
		}
	})
}

// pacedReader pauses after every fixed number of bytes that it reads.
type pacedReader struct {
	conn  net.Conn
	pause time.Duration
	every int
	read  int
}

func (p *pacedReader) Read(b []byte) (int, error) {
	if p.read >= p.every {
		p.read = 0
		<-time.After(p.pause)
	}
	n, err := p.conn.Read(b)
	p.read += n
	return n, err
}

func TestServerLimits(t *testing.T) {
	s := New(Options{Backend: serving(newModel())}).Server()
	if s.ReadTimeout <= 0 || s.IdleTimeout <= 0 || s.MaxHeaderBytes <= 0 || s.WriteTimeout != 0 {
		t.Errorf("%+v", s)
	}
	o := Options{MaxKeyBytes: 1 << 20, MaxValueBytes: 1 << 40}.withDefaults()
	if o.MaxKeyBytes != 4096 || o.MaxValueBytes != 64<<20 || o.MaxInflightBytes != 256<<20 {
		t.Errorf("%+v", o)
	}
}

func TestSlowHeaders(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.HeaderTimeout = 50 * time.Millisecond })
	conn := r.dial()
	defer conn.Close()
	fmt.Fprintf(conn, "GET /livez HTTP/1.1\r\nHost:")
	if text, err := io.ReadAll(conn); err != nil || strings.Contains(string(text), "200 OK") {
		t.Errorf("%q %v", text, err)
	}
}

func TestKeepAliveAfterErrors(t *testing.T) {
	r := newTestServer(t, nil)
	client := &http.Client{Transport: &http.Transport{MaxIdleConns: 1}}
	defer client.CloseIdleConnections()
	for i := range 20 {
		body := io.Reader(strings.NewReader("value"))
		method := []string{"PUT", "GET", "DELETE", "PATCH"}[i%4]
		if i%5 == 0 {
			body = struct{ io.Reader }{body} // chunked
		}
		req, err := http.NewRequest(method, "http://"+r.addr+"/v1/kv/a", body)
		if err != nil {
			t.Fatal(err)
		}
		res, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, res.Body); err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if want := []int{201, 200, 200, 405}[i%4]; res.StatusCode != want {
			t.Errorf("%s: %d, want %d", method, res.StatusCode, want)
		}
	}
}

// blockingBarrier is a node whose read barriers block until their deadline.
type blockingBarrier struct{ *model }

func (blockingBarrier) Barrier(ctx context.Context) error {
	_ = waitForDeadline(ctx)
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the read could not be confirmed in time"}
}

// TestBarriersHaveADeadline covers the barrier before a read and the one before an administrative
// request.
func TestBarriersHaveADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(Options{Backend: serving(blockingBarrier{newModel()}), RequestTimeout: 7 * time.Second})
		for method, target := range map[string]string{"GET": "/v1/kv/a", "POST": "/v1/admin/seal"} {
			w, began := httptest.NewRecorder(), time.Now()
			if a.ServeHTTP(w, httptest.NewRequest(method, target, nil)); w.Code != 503 || time.Since(began) != 7*time.Second {
				t.Errorf("%s: %d after %v", target, w.Code, time.Since(began))
			}
		}
	})
}
