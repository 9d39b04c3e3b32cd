package gateway

import (
	"context"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestCallersAndRequests(t *testing.T) {
	t.Parallel()
	e2e.WantOutput(t, nil, 2, "gateway --listen :0", "loopback")
	e2e.WantOutput(t, nil, 2, "gateway --listen 127.0.0.1:0", "--verifier-key and --state")
	l := startLedger(t)
	g := l.startGateway("shop")
	wantStatus := func(want int, method, path string, headers ...string) {
		t.Helper()
		if status, text := g.send(method, path, `{"keys":["shop/k"]}`, headers...); status != want {
			t.Errorf("%s %s: status %d, want %d: %s", method, path, status, want, text)
		}
	}
	for path := range g.document.Paths.Map() {
		wantStatus(401, "POST", path, "Authorization", "")
		wantStatus(401, "POST", path, "Authorization", "Bearer "+l.Secret("alice"))
		wantStatus(403, "POST", path, "Sec-Fetch-Site", "cross-site")
		wantStatus(403, "POST", path, "Host", "other.invalid")
		wantStatus(405, "GET", path)
		for _, body := range []string{"", "null", `{"other":null}`, "{}}", `{"limit":0}`, `{"limit":1001}`} {
			g.call(strings.TrimPrefix(path, "/verified/"), body, 400)
		}
	}
	wantStatus(404, "GET", "/v1/kv/shop/k")
	wantStatus(200, "GET", "/healthz", "Authorization", "")
	const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	wantStatus(200, "POST", "/verified/get", "Traceparent", trace)
	g.AwaitLine(trace)

	for _, bound := range []string{`"min":-100`, `"min":""`, `"min":"NaN"`, `"minimum":"0"`} {
		g.call("transfer", transfersOf(strings.Replace(payment("1", 1), `"min":"-100"`, bound, 1)), 400)
		g.call("batch", batchOf("1", `{"op":"add","key":"shop/k","amount":"1",`+bound+"}"), 400)
	}
	for _, keys := range []string{"null", `"\ud800"`, "\"\xff\"", strings.Repeat(`"shop/key",`, 1000) + `"shop/k"`} {
		g.call("get", `{"keys":[`+keys+"]}", 400)
	}
	g.call("batch", batchOf("", put("shop/k", "v")), 400)
	g.call("batch", batchOf("1", `{"op":"put","key":"shop/k","value":"v","subject":""}`), 400)
	g.call("batch", batchOf("1", put("shop/k", strings.Repeat("v", 1<<20))), 413, "code=request_too_large")
	g.call("get", `{"keys":["other/k"]}`, 403)

	g.call("transfer", transfersOf(payment("1", 1)), 200)
	previous := g.secret
	l.MustRun("key", "rotate", "shop", "--overlap", "0s", "--to", l.File("shop"))
	g.secret = l.Secret("shop")
	g.call("transfer", transfersOf(payment("2", 1)), 200)
	wantStatus(401, "POST", "/verified/get", "Authorization", "Bearer "+previous)
}

func TestLargeValues(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	g := l.startGateway("alice")
	value := strings.Repeat("v", 600<<10)
	g.call("batch", batchOf("1", put("k/1", value)), 200)
	g.call("batch", batchOf("2", put("k/2", value)), 200)
	l.Nodes[0].Put("k/3", strings.Repeat("v", 4<<20+1))
	g.call("get", `{"keys":["k/1"]}`, 200, "values.0.value="+value)
	g.call("get", `{"keys":["k/3"]}`, 413, "code=response_too_large")
	g.call("get", `{"keys":[`+strings.Repeat(`"none",`, 16)+`"k/2"]}`, 200, "values.16.value="+value)
	after := "null"
	for _, key := range []string{"k/1", "k/2"} {
		after = g.call("range", `{"prefix":"k/","after":`+after+"}", 200, `entries.#.key=["`+key+`"]`, "more=true").Get("cursor").Raw
	}
	g.call("range", `{"prefix":"k/","after":`+after+"}", 413, "code=response_too_large")
	g.call("range", `{"prefix":"k/","keys_only":true,"after":`+after+"}", 200, "entries.0.size=4194305")
}

func TestOverloadAndDrain(t *testing.T) {
	t.Parallel()
	g := startLedger(t).startGateway("alice", "--max-calls", "1")
	arrived, noteArrival := context.WithCancel(t.Context())
	released, release := context.WithCancel(t.Context())
	defer release()
	g.proxy.editResponse.Store(new(edit(func(body string) string {
		noteArrival()
		<-released.Done()
		return body
	})))
	var caller sync.WaitGroup
	caller.Go(func() {
		defer noteArrival()
		g.call("transfer", transfersOf(payment("1", 1)), 200, "results.0.outcome=applied")
	})
	<-arrived.Done()
	g.call("get", `{"keys":["k"]}`, 503, "code=overloaded")
	g.Signal(syscall.SIGTERM)
	g.AwaitLine("draining")
	release()
	caller.Wait()
	if code := g.Wait(); code != 0 {
		t.Errorf("exit status %d:\n%s", code, g.Log)
	}
}
