package httpapi

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

func lengthPrefixed(s string) string { return string(binary.AppendUvarint(nil, uint64(len(s)))) + s }

func binaryPut(key, value string) string { return "\x01" + lengthPrefixed(key) + lengthPrefixed(value) }

func (r *testServer) postBatch(body string, headers ...string) reply {
	r.t.Helper()
	return r.do("POST", "/v1/batch", body, append(headers, "Content-Type: application/json")...)
}

func TestBatch(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("c", "old") // 0
	p := r.postBatch(`{"ops":[{"op":"put","key":"a","value":"b","if_none_match":"*","content_type":"t/x"},
		{"op":"delete","key":"c","if_match":0},{"op":"put","key":"a","value_b64":"/w=="},
		{"op":"put","key_b64":"/v8=","value":""},{"op":"put","key":"\u00e9\ud83d\ude00\n","value":"\"\\\/\b\f\n\r\t"}]}`).
		wantStatus(t, 201).wantHeaders(t, "Content-Type", "application/json")
	var receipt struct {
		FirstSeq uint64 `json:"first_seq"`
		LastSeq  uint64 `json:"last_seq"`
		Count    uint64 `json:"count"`
		Time     string `json:"time"`
	}
	p.decodeInto(t, &receipt)
	if receipt.FirstSeq != 1 || receipt.Count != 5 || receipt.Time == "" {
		t.Errorf("%+v", receipt)
	}
	want := []struct{ key, value, contentType string }{{"a", "b", "t/x"}, {"c", "", ""}, {"a", "\xff", ""},
		{"\xfe\xff", "", ""}, {"é😀\n", "\"\\/\b\f\n\r\t", ""}}
	for i, w := range want {
		e := r.model.log[1+i]
		if string(e.Key) != w.key || string(e.Value) != w.value || e.ContentType != w.contentType {
			t.Errorf("op %d is %q=%q", i, e.Key, e.Value)
		}
	}
	r.get("/v1/kv/c").wantProblem(t, 404, codeKeyNotFound)
}

func TestBatchIsAllOrNothing(t *testing.T) {
	r := newTestServer(t, nil)
	r.model.put("a", "x") // 0
	for _, c := range []struct {
		body, code string
		status     int
		op         float64
	}{
		{`{"ops":[{"op":"put","key":"z","value":"1"},{"op":"delete","key":"nope"}]}`, codeKeyNotFound, 404, 1},
		{`{"ops":[{"op":"put","key":"z","value":"1"},{"op":"put","key":"a","value":"1","if_match":5}]}`,
			codePrecondition, 412, 1},
		{`{"ops":[{"op":"put","key":"a","value":"1","if_none_match":"*"}]}`, codePrecondition, 412, 0},
		// Conditions are evaluated against the state before the batch, not against its earlier
		// operations.
		{`{"ops":[{"op":"put","key":"n","value":"1"},{"op":"delete","key":"n"}]}`, codeKeyNotFound, 404, 1},
	} {
		p := r.postBatch(c.body)
		m := p.wantProblem(t, c.status, c.code)
		if m["op_index"] != c.op || !strings.Contains(m["detail"].(string), fmt.Sprintf("operation %v", c.op)) {
			t.Errorf("%s: %v", c.body, m)
		}
		if c.status == 412 {
			p.wantHeaders(t, "Etag", `"0"`)
		}
	}
	if len(r.model.log) != 1 {
		t.Errorf("%d entries", len(r.model.log))
	}
}

func TestBatchJSONIsStrict(t *testing.T) {
	r := newTestServer(t, nil)
	for _, body := range []string{
		``, `null`, `[]`, `{}`, `{"ops":null}`, `{"ops":[]}`, `{"ops":{}}`, `{"ops":[{}]}`, `{"ops":[null]}`,
		`{"ops":[{"op":"put","key":"a","value":"b"}]`,
		`{"ops":[{"op":"put","key":"a","value":"b"}]}x`,
		`{"ops":[{"op":"put","key":"a","value":"b"}]}{}`,
		`{"ops":[{"op":"put","key":"a","value":"b"},]}`,
		`{"ops":[{"op":"put","key":"a","value":"b",}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b"} {"op":"put","key":"a","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b"}],"ops":[{"op":"put","key":"a","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b"}],"more":1}`,
		`{"Ops":[{"op":"put","key":"a","value":"b"}]}`,
		`{"ops":[{"op":"put","KEY":"a","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"a","key":"b","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"a","key_b64":"Yg==","value":"b"}]}`,
		`{"ops":[{"op":"put","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"a"}]}`,
		`{"ops":[{"op":"put","key":"a","value":null}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","value_b64":"Yg=="}]}`,
		`{"ops":[{"key":"a","value":"b"}]}`,
		`{"ops":[{"op":"get","key":"a"}]}`,
		`{"ops":[{"op":"delete","key":"a","value":"b"}]}`,
		`{"ops":[{"op":"delete","key":"a","content_type":"b"}]}`,
		`{"ops":[{"op":"put","key":1,"value":"b"}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","ttl":1}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","if_match":"1"}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","if_match":-1}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","if_match":1.0}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","if_match":01}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","if_match":18446744073709551616}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","if_none_match":"1"}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","if_none_match":1}]}`,
		`{"ops":[{"op":"put","key":"` + "\xff" + `","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"\ud800","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"\ud800\ud800","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"\udc00","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"\x41","value":"b"}]}`,
		`{"ops":[{"op":"put","key":"\u12","value":"b"}]}`,
		"{\"ops\":[{\"op\":\"put\",\"key\":\"a\nb\",\"value\":\"b\"}]}",
		`{"ops":[{"op":"put","key":"a","value_b64":"Yg"}]}`,
		`{"ops":[{"op":"put","key":"a","value_b64":"Yh=="}]}`,
		`{"ops":[{"op":"put","key":"a","value_b64":"Y g=="}]}`,
		`{"ops":[{"op":"put","key":"a","value_b64":"Yg==\n"}]}`,
		`{"ops":[{"op":"put","key":"a","value_b64":"_w=="}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","content_type":"` + strings.Repeat("t", 256) + `"}]}`,
		`{"ops":[{"op":"put","key":"a","value":"b","content_type":"a\r\nb"}]}`,
	} {
		r.postBatch(body).wantProblem(t, 400, codeBadRequest)
	}
	r.postBatch(`{"ops":[{"op":"put","key":"","value":"b"}]}`).wantProblem(t, 400, codeKeyEmpty)
	m := r.postBatch(`{"ops":[{"op":"put","key":"a","value":"b"},{"op":"put","key":"`+strings.Repeat("k", 4097)+
		`","value":"b"}]}`).wantProblem(t, 400, codeKeyTooLong)
	if m["op_index"] != 1.0 {
		t.Errorf("%v", m)
	}
	if len(r.model.log) != 0 {
		t.Errorf("%d entries", len(r.model.log))
	}
	r.postBatch(` {"ops" : [ { "op" : "put" , "key":"a","value":"b","value_b64":null,"content_type":null } ] } `).wantStatus(t, 201)
}

func TestBatchHeaders(t *testing.T) {
	r := newTestServer(t, nil)
	const body = `{"ops":[{"op":"put","key":"a","value":"b"}]}`
	for contentType, status := range map[string]int{"application/json": 201, "Application/JSON; charset=utf-8": 201,
		"":           415,
		"text/plain": 415, "application/x-www-form-urlencoded": 415, "application/json;": 201, "json": 415} {
		p := r.do("POST", "/v1/batch", body, "Content-Type: "+contentType).wantStatus(t, status)
		if status == 415 {
			p.wantProblem(t, 415, codeMediaType)
		}
	}
	r.postBatch(body, `If-Match: "1"`).wantProblem(t, 400, codeBadRequest)
	r.postBatch(body, "If-None-Match: *").wantProblem(t, 400, codeBadRequest)
	first := r.postBatch(body, "Idempotency-Key: k").wantStatus(t, 201)
	n := len(r.model.log)
	if again := r.postBatch(body, "Idempotency-Key: k").wantStatus(t, 201); again.body != first.body || len(r.model.log) != n {
		t.Errorf("retry: %s after %s", again.body, first.body)
	}
	r.postBatch(body+" ", "Idempotency-Key: k").wantProblem(t, 422, codeIdempotency)
}

func TestBatchLimits(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.MaxValueBytes = 100; o.MaxKeyBytes = 10 })
	many := strings.Repeat(binaryPut("k", "v"), ledger.MaxBatchOps)
	binaryType := "Content-Type: " + mediaBinaryBatch
	if m := r.do("POST", "/v1/batch", many, binaryType).wantStatus(t, 201).decodeJSON(t); m["count"] != float64(ledger.MaxBatchOps) {
		t.Errorf("%v", m)
	}
	r.do("POST", "/v1/batch", many+binaryPut("k", "v"), binaryType).wantProblem(t, 413, codeBatchTooLarge)
	ops := strings.Repeat(`{"op":"put","key":"k","value":"v"},`, ledger.MaxBatchOps)
	r.postBatch(`{"ops":[`+ops[:len(ops)-1]+`]}`).wantStatus(t, 201)
	r.postBatch(`{"ops":[`+ops+ops[:len(ops)-1]+`]}`).wantProblem(t, 413, codeBatchTooLarge)
	r.do("POST", "/v1/batch", "", binaryType, fmt.Sprint("Content-Length: ", ledger.MaxBatchBytes+1)).
		wantProblem(t, 413, codeBatchTooLarge)
	m := r.do("POST", "/v1/batch", binaryPut("k", "v")+binaryPut("k", strings.Repeat("v", 101)), binaryType).
		wantProblem(t, 413, codeValueTooLarge)
	if m["op_index"] != 1.0 {
		t.Errorf("%v", m)
	}
	r.do("POST", "/v1/batch", binaryPut(strings.Repeat("k", 11), "v"), binaryType).wantProblem(t, 400, codeKeyTooLong)
	r.do("POST", "/v1/batch", binaryPut("", "v"), binaryType).wantProblem(t, 400, codeKeyEmpty)
	r.do("POST", "/v1/batch", "", binaryType).wantProblem(t, 400, codeBadRequest)
	m = r.do("POST", "/v1/batch", binaryPut("k", "v")+"\x03", binaryType).wantProblem(t, 400, codeBadRequest)
	if m["op_index"] != 1.0 {
		t.Errorf("%v", m)
	}
}

// writableFixture is a ledgerFixture that also accepts writes over HTTP.
type writableFixture struct {
	*ledgerFixture
	mu sync.Mutex // held while the log grows
	// edit, if set, changes each command before it is applied.
	edit func(*ledger.Command)
}

func newWritableFixture(t *testing.T) *writableFixture {
	x := &writableFixture{ledgerFixture: newLedgerFixture(t)} // entry 0 is "first"
	x.recordsTrees = true
	x.api = New(Options{Backend: serving(x)})
	return x
}

// Write evaluates or applies cmd, as a node would.
func (x *writableFixture) Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.edit != nil {
		x.edit(cmd)
	}
	if len(cmd.Ops) == 0 {
		size, err := x.l.Evaluate(ctx, cmd.Checks)
		return ledger.Receipt{FirstSeq: size}, err
	}
	found, err := x.l.Check(ctx, cmd)
	data, encodeErr := command.EncodeIndexed(cmd, found, nil)
	if err := cmp.Or(err, encodeErr); err != nil {
		return ledger.Receipt{}, err
	}
	command.StampTime(data, int64(len(x.log)+1)*1000)
	x.log = append(x.log, data)
	res, err := x.l.Apply(uint64(len(x.log)), 1, data)
	return res.Receipt, cmp.Or(err, res.Err)
}

func (x *writableFixture) postBatch(ops string, headers ...string) reply {
	return doRequest(x.api, "POST /v1/batch", `{"ops":[`+ops+`]}`, append(headers, jsonType)...)
}

// connect returns a client of h, with or without the verifier key.
func (x *writableFixture) connect(t *testing.T, h http.Handler, verifies bool) *client.Client {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	o := client.Options{Sleep: func(ctx context.Context, _ time.Duration) error { return ctx.Err() }}
	if verifies {
		o.Verifiers = []string{x.key.Verifier()}
	}
	c, err := client.New([]string{server.URL}, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func puts(keys ...string) string {
	return `{"op":"put","value":"v","key":"` + strings.Join(keys, `"},{"op":"put","value":"v","key":"`) + `"}`
}

func TestChecks(t *testing.T) {
	x := newWritableFixture(t)
	x.postBatch(puts("a/1", "a/2")).wantStatus(t, 201)
	x.postBatch(`{"op":"delete","key":"a/2"}`).wantStatus(t, 201) // entry 3
	x.seal()
	x.runMaintenance(100) // entry 4 records the segment
	const holds = `{"op":"check","key":"a/1","if_match":1},{"op":"check","key":"a/2","if_none_match":"*"},` +
		`{"op":"check","prefix":"","unchanged_since":3},`
	for _, tc := range []struct {
		op     string
		status int
		code   string
	}{
		{`{"op":"check","key":"a/1","if_match":2}`, 412, codePrecondition},
		{`{"op":"check","key":"a/1","if_none_match":"*"}`, 412, codePrecondition},
		{`{"op":"check","key":"a/2","unchanged_since":2}`, 412, codePrecondition},
		{`{"op":"check","prefix":"a/","unchanged_since":2}`, 412, codePrecondition},
		{`{"op":"check","start":"f","if_unchanged_since":0}`, 412, codePrecondition},
		{`{"op":"check","prefix":"a/","unchanged_since":5}`, 400, codeBadRequest},
		{`{"op":"check","key":"a/1","unchanged_since":5}`, 400, codeBadRequest},
		{`{"op":"put","key":"a/1","value":"v","if_match":2}`, 412, codePrecondition},
		{`{"op":"delete","key":"a/2"}`, 404, codeKeyNotFound},
	} {
		for _, rest := range []string{"", "," + puts("out")} {
			p := x.postBatch(holds+tc.op+rest).wantProblem(t, tc.status, tc.code)
			if p["op_index"] != 3.0 || strings.Count(p["detail"].(string), "operation ") != 1 || x.NextSeq() != 5 {
				t.Errorf("%s%s: %v, with %d entries", tc.op, rest, p, x.NextSeq())
			}
		}
	}
	commands := len(x.log)
	if p := x.postBatch(strings.TrimSuffix(holds, ",")).wantStatus(t, 200); p.body != `{"count":0,"tree_size":5}`+"\n" || len(x.log) != commands {
		t.Errorf("only checks: %s", p.body)
	}
	// A retry returns the first receipt, although its own write now violates its check.
	for range 2 {
		if p := x.postBatch(holds+puts("b", "c"), "Idempotency-Key: k").wantStatus(t, 201); !strings.HasPrefix(p.body, `{"first_seq":5,"last_seq":6,"count":2,`) {
			t.Errorf("receipt %s", p.body)
		}
	}
	x.postBatch(puts("b", "c"), "Idempotency-Key: k").wantProblem(t, 422, codeIdempotency)
}

func TestChecksRequireReadAccess(t *testing.T) {
	m := newModel()
	ring, api := protectModel(t, m), New(Options{Backend: serving(m)})
	for op, allowed := range map[string]bool{
		`"check","key":"own/a","if_none_match":"*"`:                           true,
		`"check","prefix":"own/","unchanged_since":0`:                         true,
		`"check","key":"other","if_none_match":"*"`:                           false,
		`"check","prefix":"own","unchanged_since":0`:                          false,
		`"check","start":"own/","unchanged_since":0`:                          false,
		`"check","start":"own/","end":"own1","unchanged_since":0`:             false,
		`"check","unchanged_since":0,"prefix":"` + access.DefaultPrefix + `"`: false,
		`"delete","key":"other"`:                                              false,
	} {
		body := `{"ops":[{"op":"check","key":"own/b","if_none_match":"*"},{"op":` + op + `},` + puts("own/c") + `]}`
		p := doRequest(api, "POST /v1/batch", body, bearer(ring["writer-own"]), jsonType)
		if allowed {
			p.wantStatus(t, 201)
		} else if got := p.wantProblem(t, 403, codeForbidden)["op_index"]; got != 1.0 {
			t.Errorf("%s: op_index %v", op, got)
		}
	}
}

// TestVerifyingClientProvesChecks checks that a server can neither skip a check nor invent its
// failure.
func TestVerifyingClientProvesChecks(t *testing.T) {
	x := newWritableFixture(t)
	c, ctx := x.connect(t, x.api, true), t.Context()
	put := client.BatchOp{Op: client.OpPut, Key: "a/1"}
	holding := []client.BatchOp{client.CheckPrefix("a/", 0), client.CheckKey("first", client.IfSeq(0))}
	if r, err := c.BatchProven(ctx, holding, ""); err != nil || r.Count != 0 || r.Proven.Guarantee != client.Current {
		t.Fatalf("only checks: %+v, %v", r, err)
	}
	if r, err := c.BatchProven(ctx, append(holding, put), ""); err != nil || r.Count != 1 || r.LastSeq != r.FirstSeq || r.Proven.Guarantee != client.Current {
		t.Fatalf("checks and a put: %+v, %v", r, err)
	}
	put.Key = "b"
	for _, failing := range []client.BatchOp{client.CheckPrefix("a/", 0), client.CheckKey("a/1", client.IfAbsent())} {
		ops := []client.BatchOp{put, failing}
		x.edit = nil
		_, err := c.Batch(ctx, ops, "")
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodePreconditionFailed || e.OpIndex != 1 || e.Proven.Checkpoint.Size == 0 {
			t.Errorf("%+v: %v", failing, err)
		}
		x.edit = func(cmd *ledger.Command) { cmd.Checks = nil }
		if _, err := c.BatchProven(ctx, ops, ""); !client.Refused(err) {
			t.Errorf("%+v was skipped: %v", failing, err)
		}
	}
	x.edit = func(cmd *ledger.Command) { cmd.Checks[0].Key = nil }
	if _, err := c.Batch(ctx, []client.BatchOp{put, client.CheckPrefix("z", 0)}, ""); !client.Refused(err) {
		t.Errorf("an invented failure: %v", err)
	}
}

func TestArchiveRejectsChecksAsReadOnly(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.Backend = Always(archiveOf(newHistory("a"))) })
	r.do("POST", "/v1/batch", `{"ops":[{"op":"check","key":"k0","if_match":0}]}`, asJSON).wantProblem(t, 405, codeReadOnly)
}
