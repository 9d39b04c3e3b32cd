package gateway

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// allocatedPerByte bounds the allocations for each byte of a request. The densest one is a list of empty
// operations, where three bytes take a struct in a growing slice.
const allocatedPerByte = 1024

const testOrigin = "example.com/ledger"

// A downLedger counts the requests of a client, and fails them without using the network.
type downLedger struct{ requests atomic.Int64 }

func (l *downLedger) RoundTrip(r *http.Request) (*http.Response, error) {
	l.requests.Add(1)
	if r.Body != nil {
		r.Body.Close()
	}
	return nil, errors.New("the ledger is down")
}

// seeds are the valid and the nearly valid requests of a route.
type seeds struct{ valid, invalid []string }

var accountSeeds = seeds{valid: []string{`{"key":"a"}`}, invalid: []string{`{}`, `{"key":"a","min":"0"}`}}

var callSeeds = map[string]seeds{
	"transfer": {
		valid: []string{
			`{"transfers":[{"key":"t/1","adds":[{"key":"a","amount":"-5","min":"0"},{"key":"b","amount":"5","if_exists":true}],"data":"{}","subject":"s"}]}`,
			`{"transfers":[{"key":"1","adds":[{"key":"a","amount":"-1"},{"key":"b","amount":"1"}]},` +
				`{"key":"2","adds":[{"key":"b","amount":"0"},{"key":"c","amount":"0"}]}]}`,
			`{"transfers":[{"key":"t/1","hold":{"action":"reserve","timeout_seconds":5},"adds":[{"key":"a","amount":"-5","force":true}]},` +
				`{"key":"t/1","hold":{"action":"void"},"data":"1"}]}`,
		},
		invalid: []string{
			`{"transfers":[]}`,
			`{"transfers":[{"key":"t/1","hold":{"action":"reserve"},"adds":[{"key":"a","amount":"-5"}]}]}`,
			`{"transfers":[{"key":"t/1","adds":[{"key":"a","amount":-5},{"key":"b","amount":5}]}]}`,
			`{"transfers":[{"key":"t/1","adds":[{"key":"a","amount":"-5"},{"key":"b","amount":"4"}]}]}`,
			`{"transfers":[{"key":"t/1","adds":[{"key":"a","amount":"-5"},{"key":"b"}]}]}`,
			`{"transfers":[{"key":"t/1","adds":[{"key":"a","amount":"-5"},{"key":"b","amount":"5"}],"data":"{"}]}`,
		},
	},
	"reserve": {
		valid: []string{`{"key":"t/1","debit":{"key":"a","amount":"-5","min":"0"},"timeout_seconds":60,"data":"{}","subject":"s"}`},
		invalid: []string{
			`{"key":"t/1","debit":{"key":"a","amount":"-5"}}`,
			`{"key":"t/1","debit":{"key":"a","amount":"-5"},"timeout_seconds":18446744074}`,
			`{"key":"t/1","debit":{"key":"a","amount":"5"},"timeout_seconds":60}`,
			`{"key":"t/1","timeout_seconds":60}`,
		},
	},
	"capture": {
		valid:   []string{`{"key":"t/1","adds":[{"key":"b","amount":"5"}]}`},
		invalid: []string{`{"key":"t/1","adds":[]}`, `{"key":"t/1","adds":[{"key":"b+held","amount":"5"}]}`},
	},
	"void": {
		valid:   []string{`{"key":"t/1"}`},
		invalid: []string{`{}`, `{"key":"t/1+close"}`},
	},
	"limit": {
		valid:   []string{`{"key":"a","min":"-5"}`, `{"key":"a","min":"rules","max":"none"}`},
		invalid: []string{`{"key":"a"}`, `{"min":"0"}`, `{"key":"a","min":-5}`, `{"key":"a","min":"2","max":"1"}`},
	},
	"posted_statement": {
		valid:   []string{`{"key":"a"}`, `{"key":"a","before":9,"limit":5,"from_time":"2026-01-01T00:00:00Z"}`},
		invalid: []string{`{}`, `{"key":"a","limit":0}`, `{"key":"a","before":-1}`, `{"key":"a","to_time":"soon"}`},
	},
	"open_holds": {
		valid:   []string{`{"key":"a"}`, `{"key":"a","before":9}`},
		invalid: []string{`{}`, `{"key":"a","limit":5}`},
	},
	"unit":     accountSeeds,
	"freeze":   accountSeeds,
	"unfreeze": accountSeeds,
	"close":    accountSeeds,
	"reopen":   accountSeeds,
	"batch": {
		valid: []string{
			`{"idempotency_key":"i","ops":[{"op":"put","key":"k","value_b64":"/w==","content_type":"a/b","subject":"s","if_match":"7"}]}`,
			`{"idempotency_key":"i","ops":[{"op":"add","key":"k","amount":"1","min":null,"max":"9"},{"op":"delete","key_b64":"/w=="}]}`,
			`{"idempotency_key":"i","ops":[{"op":"check","start":"a","end":"b","if_unchanged_since":3}]}`,
			`{"idempotency_key":" \u00e9 ","ops":[{"op":"put","key":"..","value":"","no_subject":true,"if_none_match":"*"}]}`,
			`{"idempotency_key":"i","ops":[{"op":"check","key":"k","if_match":"7-erased"},{"op":"check","prefix":"","if_unchanged_since":0}]}`,
			// The gateway leaves these mistakes to the ledger.
			`{"idempotency_key":"i","ops":[{"op":"delete","key_b64":""}]}`,
			`{"idempotency_key":"i","ops":[{"op":"add","key":"k","amount":"1","min":"2","max":"1"}]}`,
			`{"idempotency_key":"i","ops":[{"op":"put","key":"k","value":"","content_type":"a\nb"}]}`,
		},
		invalid: []string{
			`{"ops":[{"op":"delete","key":"k"}]}`,
			`{"idempotency_key":"i","ops":[{"op":"put","key":"k"}]}`,
			`{"idempotency_key":"i","ops":[{"op":"delete","key":"k","if_match":7}]}`,
			`{"idempotency_key":"i","ops":[{"op":"delete","key":"k"}],"position":"x"}`,
		},
	},
	"get": {
		valid:   []string{`{"keys":["a","b"]}`, `{"keys_b64":["/w=="],"as_of":3}`},
		invalid: []string{``, `[]`, `{"keys":["a"]} 1`, `{"keys":[""]}`, `{"keys":["\ud800"]}`, "{\"keys\":[\"\xff\"]}", `{"keys":["a"],"as_of":0}`},
	},
	"range": {
		valid:   []string{`{}`, `{"prefix":"a","start":"ab","end_b64":"/w==","as_of":3,"reverse":true,"limit":1000,"keys_only":true}`},
		invalid: []string{`{"limit":0}`, `{"start":"b","end":"a"}`, `{"after":"x"}`, `{"prefix":"a","prefix_b64":"YQ=="}`, `{"prefx":"a"}`},
	},
	"history": {
		valid:   []string{`{"key":"a"}`, `{"key":"../\u0000?%"}`, `{"key_b64":"/w==","reverse":true,"limit":1}`},
		invalid: []string{`{}`, `{"key":"a","key":"b"}`, `{"key":"a","after":"x"}`},
	},
	"query": {
		valid:   []string{`{"index":"i","eq":["a"],"from":"1","to":"2","history":true,"as_of":3}`, `{"index":"../\n","eq":[""],"from":"2","to":"1"}`},
		invalid: []string{`{"index":""}`, `{"index":"i","eq":[null]}`, `{"index":"i","after":"x"}`},
	},
	"entries": {
		valid:   []string{`{}`, `{"prefix":"a","erasures":true,"expiries":true,"whole_batches":true}`},
		invalid: []string{`{"after":"x"}`, `{"erasures":1}`},
	},
}

// FuzzCall sends a request to a gateway whose ledger is down. An invalid request must get a 4xx error and
// send nothing to the ledger. Any other request must reach the ledger and get a 5xx error, which tells the
// caller to repeat it. That must hold before and after the gateway has pinned a checkpoint.
func FuzzCall(f *testing.F) {
	for _, route := range slices.Sorted(maps.Keys(callSeeds)) {
		for _, body := range slices.Concat(callSeeds[route].valid, callSeeds[route].invalid) {
			f.Add(route, []byte(body))
		}
	}
	verifier := newVerifier(f)
	f.Fuzz(func(t *testing.T, route string, body []byte) {
		if _, isRoute := callSeeds[route]; !isRoute {
			return
		}
		p := callWithLedgerDown(t, verifier, route, body, true)
		isJSON := json.Valid(body) && utf8.Valid(body)
		if !isRejection(p) && !isJSON {
			t.Errorf("a call that is not JSON is accepted: %+v", p)
		}
		first := callWithLedgerDown(t, verifier, route, body, false)
		if isRejection(first) != isRejection(p) && !pinsBeforeListing(route, body) {
			t.Errorf("the first call gets %+v, but a later one gets %+v", first, p)
		}
	})
}

func isRejection(p problem) bool { return p.Status < http.StatusInternalServerError }

// pinsBeforeListing reports whether a call may fetch a checkpoint for its as_of before the client has
// validated its cursor and its bounds.
func pinsBeforeListing(route string, body []byte) bool {
	var fields struct {
		AsOf *int64 `json:"as_of"`
	}
	isList := route == "range" || route == "query"
	return isList && json.Unmarshal(body, &fields) == nil && fields.AsOf != nil
}

func TestInvalidCallsAreRejected(t *testing.T) {
	verifier := newVerifier(t)
	for path := range newServer(nil, Options{}).routes {
		route := strings.TrimPrefix(path, routePrefix)
		seeds, ok := callSeeds[route]
		if !ok {
			t.Errorf("FuzzCall has no seeds for %s", path)
		}
		for want, bodies := range map[int][]string{http.StatusServiceUnavailable: seeds.valid, http.StatusBadRequest: seeds.invalid} {
			for _, body := range bodies {
				if p := callWithLedgerDown(t, verifier, route, []byte(body), false); p.Status != want {
					t.Errorf("%s %s: got %+v, want status %d", route, body, p, want)
				}
			}
		}
	}
}

func newVerifier(t testing.TB) string {
	key, err := sign.NewKey(testOrigin, rand.Reader)
	testkit.NoError(t, err)
	return key.Verifier()
}

// callWithLedgerDown makes one call to a new gateway. It checks that the call reaches the ledger unless it
// is rejected, and returns the error in the response.
func callWithLedgerDown(t *testing.T, verifier, route string, body []byte, hasPinned bool) problem {
	t.Helper()
	ledger := new(downLedger)
	c, err := client.New([]string{"http://127.0.0.1:1"},
		client.Options{HTTPClient: &http.Client{Transport: ledger}, Verifiers: []string{verifier}, Rounds: 1})
	testkit.NoError(t, err)
	defer c.Close()
	s := newServer(c, Options{Logger: slog.New(slog.DiscardHandler)})
	if hasPinned {
		c.SetPin(tlog.Checkpoint{Origin: testOrigin, Size: math.MaxInt64})
	}
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://127.0.0.1"+routePrefix+route, bytes.NewReader(body))
	response := httptest.NewRecorder()
	testkit.CheckAllocBound(t, allocatedPerByte*len(body), func() { s.ServeHTTP(response, request) })
	if len(s.calls) > 0 || len(s.turns) > 0 {
		t.Error("the call keeps its place or its turn")
	}
	p := readProblem(t, response)
	requests := ledger.requests.Load()
	switch {
	case isRejection(p) && requests > 0:
		t.Errorf("a rejected call has sent %d requests: %+v", requests, p)
	case !isRejection(p) && requests == 0:
		t.Errorf("the caller is told to repeat a call that can never reach the ledger: %+v", p)
	}
	return p
}

// readProblem returns the error in a response, which must be well-formed. Several transfers have an error
// each, of which it returns the first.
func readProblem(t *testing.T, response *httptest.ResponseRecorder) problem {
	t.Helper()
	text := response.Body.String()
	if response.Header().Get("Content-Type") != "application/json" || !json.Valid([]byte(text)) {
		t.Fatalf("status %d has the header %v and the body %q", response.Code, response.Header(), text)
	}
	var body struct {
		problem
		Results []struct{ Error problem }
	}
	testkit.NoError(t, json.Unmarshal([]byte(text), &body))
	var problems []problem
	for _, result := range body.Results {
		problems = append(problems, result.Error)
	}
	if len(problems) == 0 {
		problems = []problem{body.problem}
		if body.Status != response.Code {
			t.Fatalf("status %d has the body %s", response.Code, text)
		}
	}
	for _, p := range problems {
		if p.Status < http.StatusBadRequest || p.Code == "" || p.Detail == "" {
			t.Fatalf("status %d has no complete error: %s", response.Code, text)
		}
		hasFacts := p.Proven != nil || p.Seq != nil || p.Balance != ""
		if hasFacts || (isRejection(p) && p.OutcomeUnknown) {
			t.Errorf("the error makes a claim about a ledger that has not responded: %s", text)
		}
	}
	return problems[0]
}
