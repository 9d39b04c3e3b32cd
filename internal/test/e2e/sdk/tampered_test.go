//go:build sdk

package sdk

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var (
	tamperedCalls = flag.Int("sdk.calls", 80, "number of calls for each language in TestSDK/tampered")
	tamperedSeed  = flag.Uint64("sdk.seed", 0, "seed of TestSDK/tampered for the first language")
)

// sdkTampered is TestDishonestProxy for every client.
func sdkTampered(t *testing.T, jsonOnly bool) {
	forEachLanguage(t, func(t *testing.T, d *driver) {
		seed := *tamperedSeed + uint64(slices.Index(languages, d.language))
		w := &tamperedSession{ProxiedLedger: e2e.NewProxiedLedger(t, seed), dir: t.TempDir()}
		g := startGateway(t, w.Node)
		g.jsonOnly = jsonOnly
		g.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
			if w.requests++; w.requests > 8 { // A watch retries without a limit.
				w.Proxy.Rate, w.Proxy.Frozen = 0, false
			}
			return w.Proxy.RoundTrip(r)
		}))
		// The proxy shares state with the test, so it runs only during a call.
		g.mu.Lock()
		defer g.mu.Unlock()
		w.driver = &driver{d.language, t, func(r sdkRequest) sdkAnswer {
			w.requests = 0
			g.mu.Unlock()
			defer g.mu.Lock()
			return d.serve(r)
		}, d.exit}
		options := sdkRequest{"verify": []string{w.Node.VerifierKey()}, "state_file": filepath.Join(w.dir, "ledger.trust"), "attempts": 1}
		w.Reconnect = func() {
			w.Written = 0
			w.driver.open(options, g.url)
		}
		w.Reconnect()
		for range *tamperedCalls {
			w.ChangeLedger()
			w.pinned = loadTrust(t, fieldOf[string](options, "state_file")).Pin.Size
			w.CheckCall(w.pinned, e2e.Pick(w.Rand, w.read, w.read, w.read, w.write))
		}
		if w.Rejected < 5 || w.Survived < 5 {
			t.Errorf("of the tampered calls, %d failed and %d succeeded; want many of each", w.Rejected, w.Survived)
		}
	})
}

// A tamperedSession is a ProxiedLedger whose client is a driver.
type tamperedSession struct {
	*e2e.ProxiedLedger
	driver   *driver
	dir      string
	pinned   uint64 // the size in the trust file before the current call
	requests int    // during the current call
}

func (w *tamperedSession) randomRead() sdkRequest {
	key, seq, pageSize := w.RandomKey(), w.RandomSeq(), e2e.Pick(w.Rand, 1, 3, 100)
	inThePast := func(r sdkRequest) sdkRequest {
		return e2e.Pick(w.Rand, r, r, r.with("as_of", seq), r.with("as_of_time", w.RandomTime().Truncate(time.Microsecond)))
	}
	switch get := keyRequest("get", key); w.Rand.IntN(10) {
	case 0:
		return sdkRequest{"op": "get_many", "keys": [][]byte{[]byte(key), []byte(w.RandomKey())}}
	case 1:
		if get.correctResult(w.Entries)[0] != "null" {
			return keyRequest("get_file", key).with("path", filepath.Join(w.dir, "value"))
		}
		return get
	case 2:
		if seq < uint64(len(w.Entries)) {
			get = keyRequest("get", w.Entries[seq].Key)
		}
		return get.with("seq", seq)
	case 3:
		return keyRequest("history", key).with("page_size", pageSize)
	case 4, 5:
		r := prefixRequest("range", w.RandomPrefix()).with("page_size", pageSize).with("reverse", w.Rand.IntN(2) == 0)
		return inThePast(e2e.Pick(w.Rand, r, r, r.with("start", []byte(key)), r.with("end", []byte(key))))
	case 6, 7:
		r := prefixRequest("entries", w.RandomPrefix()).with("from", seq)
		if count := len(r.correctResult(w.Entries)); count > 0 && w.Rand.IntN(2) == 0 {
			return r.with("op", "watch").with("count", count)
		}
		return r.with("page_size", 3*pageSize)
	default:
		return inThePast(get)
	}
}

func (w *tamperedSession) read() e2e.CallResult {
	r := w.randomRead()
	got, a := w.driver.read(r)
	return e2e.CallResult{Call: r.String(), Got: got, Err: w.errorOf(a), Want: r.correctResult}
}

func (w *tamperedSession) errorOf(a sdkAnswer) error {
	if a.Kind == "crash" {
		w.T.Fatalf("the requests of the call: %q", w.Proxy.Log)
	}
	if a.Kind != "" {
		return errors.New(a.String())
	}
	return nil
}

// write is like ProxiedLedger.write.
func (w *tamperedSession) write() e2e.CallResult {
	op, holds := w.RandomWrite()
	r := keyRequest("delete", op.Key)
	if op.Op == client.OpPut {
		r = putRequest(op.Key, string(op.Value)).with("prove", true).with("content_type", "text/x-test")
	}
	if op.If == client.IfAbsent() {
		r["if_absent"] = true
	}
	for _, e := range w.Entries {
		if op.If == client.IfSeq(e.Seq) {
			r["if_seq"] = e.Seq
		}
	}
	known, a := max(w.pinned, w.Written), w.driver.call(r)
	o := e2e.CallResult{Call: r.String(), Err: w.errorOf(a)}
	var receipt sdkReceipt
	switch {
	case a.Kind == "condition_failed", a.Kind == "server" && a.Code == "key_not_found":
		o.Got, o.Err = []string{"rejected"}, nil
	case a.Kind == "":
		o.Err = json.Unmarshal(a.OK, &receipt)
		e := sdkEntry{[]byte(op.Key), receipt.Seq, op.Op == client.OpDelete, op.Value, fieldOf[string](r, "content_type"), client.Batch{}}
		o.Got, w.Written = []string{fmt.Sprint(&e)}, receipt.Seq+1
	}
	o.Want = func(entries []*client.Entry) []string {
		if seq := receipt.Seq; a.Kind == "" && seq >= known && seq < uint64(len(entries)) && holds(entries[:seq]) {
			return []string{newSDKEntry(entries[seq]).String()}
		}
		if a.Kind != "" && !holds(entries) {
			return []string{"rejected"}
		}
		return nil
	}
	return o
}
