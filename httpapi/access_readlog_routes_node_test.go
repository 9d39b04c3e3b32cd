package httpapi_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A markedLedger has a unique marker in each value.
type markedLedger struct {
	root, tenant *caller
	log          memoryLog
	markers      map[uint64]string // by seq
	times        map[uint64]time.Time
	subjectID    string
}

func startMarkedLedger(t *testing.T) *markedLedger {
	m := &markedLedger{markers: make(map[uint64]string), times: make(map[uint64]time.Time)}
	n := startNode(t, m.log.enable)
	n.awaitIndex(n.connect(client.Options{}, nil).AddIndex(t.Context(), byCustomer()))
	m.root = n.as("root", "admin", "")
	m.tenant = m.root.as("app", "writer", `,"tenant":"t"`)
	put := func(key, layout string, headers ...string) {
		marker := fmt.Sprintf("marker-%d-of-a-value", len(m.markers))
		receipt := decode[struct {
			Seq  uint64
			Time time.Time
		}](n, m.tenant.want(201, "PUT /v1/kv/"+key+" "+fmt.Sprintf(layout, marker), headers...).body)
		m.markers[receipt.Seq], m.times[receipt.Seq] = marker, receipt.Time
	}
	const document = `{"customer":"c","n":1,"text":"%s"}`
	put("t/plain", document)
	put("t/large", "%s"+strings.Repeat(".", 70<<10))
	put("t/binary", "\xff%s")
	m.root.want(200, "POST /v1/admin/seal")
	put("t/private", document, of("annabel"))
	put("t/plain", document, "Idempotency-Key: once")
	m.subjectID = m.root.want(200, "HEAD /v1/kv/t/private").Get("X-Scribe-Subject-Id")
	return m
}

// valueReads returns requests for each route that returns values, as the text that follows the path.
// Each of them must return a marker.
func (m *markedLedger) valueReads() map[string][]string {
	keys := [][]byte{[]byte("t/plain"), []byte("t/private")}
	span := stateproof.PrefixSpan("t/")
	state := func(r stateproof.Request) string {
		r.Values = true
		return " " + string(r.Append(nil))
	}
	states := []string{state(stateproof.Request{Keys: keys}),
		state(stateproof.Request{Ranges: []stateproof.Range{{Span: span, Limit: 9}}}),
		state(stateproof.Request{Histories: []stateproof.History{{Key: keys[0], Limit: 9}}})}
	ask := func(q stateproof.Question) string {
		q.Values = true
		return " " + string((&stateproof.AnswerRequest{Question: &q}).Append(nil))
	}
	last := slices.Max(slices.Collect(maps.Keys(m.markers)))
	included := stateproof.AnswerRequest{Included: []stateproof.Run{{First: last, End: last + 1}}}
	view := "&limit=9&view=" + base64.RawURLEncoding.EncodeToString(new(stateproof.Held).Append(nil))
	watch := fmt.Sprint("?prefix=t/&from=0&until=", last+1)
	const query, many = "i?eq=c&values=1", ` {"keys":["t/plain","t/private","t/absent","t/binary","t/large"]}`
	return map[string][]string{
		"GET /{key}":                 {"t%2Fplain"},
		"GET /v1/kv/{key}":           {"t/plain", "t/plain?proof=1", "t/private", "t/large", "t/binary"},
		"POST /v1/get":               {many, "?json=1" + many, "?max_value_size=1000" + many},
		"GET /v1/history/{key}":      {"t/plain?values=1", "t/private?json=1"},
		"GET /v1/range":              {"", "?prefix=t/&json=1&reverse=1", "?prefix=t/&limit=1", "?where=customer:c"},
		"GET /v1/entries":            {"", "?json=1"},
		"GET /v1/index/{name}":       {"i?eq=c", "i?eq=c&history=1&json=1"},
		"GET /v1/watch":              {watch, watch + "&json=1", watch + "&whole_batches=1"},
		"POST /v1/subjects/records":  {` {"subject":"annabel","tenant":"t"}`},
		"GET /v1/proof/latest/{key}": {"t/plain?value=1", "t/private?value=1&tail=1"},
		"GET /v1/proof/evidence":     {"?prefix=t/&values=1&neighbors=1", "?prefix=t/&values=1&history=1&extract=1"},
		"GET /v1/proof/index/{name}": {query, query + "&extract=1", query + view},
		"POST /v1/proof/state":       states,
		"POST /v1/proof/answer": {"?values=1 " + string(included.Append(nil)),
			ask(stateproof.Question{Kind: stateproof.AskKeys, Keys: []stateproof.KeyAt{{Key: "t/private"}}}),
			ask(stateproof.Question{Kind: stateproof.AskRange, Span: span, Limit: 9}),
			ask(stateproof.Question{Kind: stateproof.AskChanges, Span: span, Limit: 9}),
			ask(stateproof.Question{Kind: stateproof.AskHistory, Key: keys[0], Limit: 9}),
			ask(stateproof.Question{Kind: stateproof.AskQuery, Index: "i", Eq: []string{"c"}, Limit: 9})},
	}
}

// readsWithoutValues is like valueReads for requests that succeed without returning a value.
func (m *markedLedger) readsWithoutValues() map[string][]string {
	return map[string][]string{
		"HEAD /v1/kv/{key}":           {"t/plain"},
		"HEAD /v1/range":              {""},
		"GET /v1/range":               {"?keys_only=1"},
		"GET /v1/entries":             {"?keys_only=1"},
		"GET /v1/history/{key}":       {"t/plain"},
		"GET /verify/{key}":           {"t/plain"},
		"GET /v1/idempotency/{key}":   {"once"},
		"GET /v1/proof/latest/{key}":  {"t/plain"},
		"GET /v1/proof/history/{key}": {"t/plain"},
		"GET /v1/proof/range":         {"?prefix=t/"},
		"GET /v1/proof/evidence":      {"?prefix=t/&neighbors=1"},
		"GET /v1/proof/consistency":   {"?from=1"},
		"GET /tile/{tile}":            {"entries/000.p/9"},
	}
}

// otherRoutes has the paths, by method, of the routes that never return a stored value. A generic
// request checks that, as far as the route accepts it.
var otherRoutes = map[string]string{
	"GET": `/ /health /livez /readyz /metrics /metrics/prometheus /checkpoint /checkpoint/key /checkpoint/key/changes
		/cluster/status /cluster/members /cluster/leader /cluster/diagnosis /cluster/relay/{target} /v1/whoami /v1/openapi.yaml
		/v1/accounts /v1/units/{key} /v1/index /v1/audits /v1/manifest /v1/segments /v1/proof/access /v1/proof/erasure/{id} /v1/admin/subjects
		/v1/admin/keystore/backup /v1/admin/stores /v1/admin/tier /v1/admin/debug/{part} /v1/admin/keys /v1/admin/tenants
		/v1/admin/tenants/{name} /v1/admin/failback /v1/admin/reconcile`,
	"PUT":    `/{key} /v1/kv/{key} /v1/erasable/{key} /v1/accounts`,
	"DELETE": `/{key} /v1/kv/{key} /v1/accounts /v1/admin/indexes/{name} /v1/admin/keys/{name}`,
	"PATCH":  `/v1/terms/{key}`,
	"POST": `/v1/batch /v1/transfers /v1/stream /v1/audits /v1/proof/audit /v1/proof/erasure /v1/subjects/erased /v1/admin/indexes
		/v1/admin/subjects/describe /v1/admin/subjects/erase /v1/admin/subjects/hold /v1/admin/subjects/release
		/v1/admin/subjects/plaintext /v1/admin/subjects/replay /v1/admin/revocations /v1/admin/keystore/restore /v1/admin/keystore/rotate /v1/admin/keystore/sweep
		/v1/admin/keystore/loss /v1/admin/stores/take /v1/admin/checklist /v1/admin/seal /v1/admin/compact /v1/admin/tier
		/v1/admin/scrub /v1/admin/keys /v1/admin/keys/{name}/rotate /v1/admin/tenants /v1/admin/tenants/{name}/close
		/v1/admin/tenants/{name}/hold /v1/admin/tenants/{name}/release /v1/admin/tenants/{name}/retention /v1/admin/expiry
		/v1/admin/expiry/resume /v1/admin/backup/complete /v1/admin/failback /v1/admin/reconcile /v1/admin/signing/rotate
		/cluster/join /cluster/leave /cluster/promote /cluster/demote /cluster/transfer /cluster/upgrade/confirm /cluster/failover`,
}

// copyRoutes has a request for each route that counts as a read of everything.
var copyRoutes = map[string]string{
	"POST /v1/admin/backup":        "POST /v1/admin/backup",
	"GET /v1/admin/tail/{cluster}": "GET /v1/admin/tail/old",
}

var responseTypes = []string{"application/json", "application/x-ndjson", "text/event-stream", listwire.MediaType}

// hasMarker reports whether text has marker, either as it is or within base64.
func hasMarker(text, marker string) bool {
	for skip := range 3 {
		if strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(marker[skip:skip+15]))) {
			return true
		}
	}
	return strings.Contains(text, marker)
}

type checkedReply struct {
	status, markers int
	body            string
}

// check sends a request, and checks that exactly the returned markers are logged.
func (m *markedLedger) check(request, accept string) checkedReply {
	c, name, headers := m.root, "root", []string{"Accept: " + accept, "Traceparent: trace"}
	if strings.HasPrefix(request, "GET /v1/idempotency") {
		c, name = m.tenant, "app"
	}
	if strings.HasPrefix(request, "POST /v1/proof/state") {
		headers = append(headers, "Content-Type: "+stateproof.MediaType)
	} else if strings.HasPrefix(request, "POST /v1/proof/answer") {
		headers = append(headers, "Content-Type: "+stateproof.AnswerMediaType)
	}
	response := c.open(request, headers...)
	body, err := io.ReadAll(response.Body)
	testkit.NoError(c.t, err)
	r, events := checkedReply{status: response.StatusCode, body: string(body)}, m.log.take()
	text := fmt.Sprint(response.Header, r.body)
	for seq, marker := range m.markers {
		isSent := hasMarker(text, marker)
		if isSent {
			r.markers++
		}
		if isSent != isLogged(events, seq) {
			c.t.Errorf("%q as %s: entry %d is sent: %t, and the log has %+v", request, accept, seq, isSent, events)
		}
	}
	for _, e := range events {
		reply{t: c.t, request: request, body: fmt.Sprint(e)}.lacks("plain", "private", "annabel", "marker", "?", m.subjectID)
		m.checkLastWritten(e)
		isOwn := e.Principal == name && e.RequestID == response.Header.Get("X-Request-Id") && e.Traceparent == "trace"
		if !isOwn || !e.Address.IsLoopback() || e.Origin == "" {
			c.t.Errorf("%q is logged as %+v", request, e)
		}
	}
	return r
}

// checkLastWritten checks that e has the time of its newest marked entry, or of a later entry.
func (m *markedLedger) checkLastWritten(e httpapi.ReadEvent) {
	for seq, written := range m.times {
		hasLater := slices.ContainsFunc(e.Seqs, func(run [2]uint64) bool { return run[1] > seq })
		isRight := e.LastWritten.Equal(written) || (hasLater && e.LastWritten.After(written))
		if isLogged([]httpapi.ReadEvent{e}, seq) && !isRight {
			m.root.t.Errorf("entry %d of %v is logged as %+v", seq, written, e)
		}
	}
}

// checkAll checks each request in each encoding, and requires isExpected of the replies.
func (m *markedLedger) checkAll(routes map[string][]string, isExpected func(checkedReply) bool) {
	m.root.t.Helper()
	for _, route := range slices.Sorted(maps.Keys(routes)) {
		start, _, _ := strings.Cut(route, "{")
		for _, rest := range routes[route] {
			for _, accept := range responseTypes {
				if r := m.check(start+rest, accept); !isExpected(r) {
					m.root.t.Errorf("%q as %s: status %d with %d markers: %.300q", start+rest, accept, r.status, r.markers, r.body)
				}
			}
		}
	}
}

// TestReadLogCoversEveryRoute takes the routes from openapi.yaml, which a test of package httpapi keeps
// equal to the served ones.
func TestReadLogCoversEveryRoute(t *testing.T) {
	m := startMarkedLedger(t)
	reads, others := m.valueReads(), m.readsWithoutValues()
	doc, err := openapi3.NewLoader().LoadFromData([]byte(m.root.want(200, "GET /v1/openapi.yaml").body))
	testkit.NoError(t, err)
	for path, item := range doc.Paths.Map() {
		for method := range item.Operations() {
			route := method + " " + path
			isOther := slices.Contains(strings.Fields(otherRoutes[method]), path)
			if reads[route] == nil && others[route] == nil && copyRoutes[route] == "" && !isOther {
				t.Errorf("%s is not covered; if it returns values, call noteSent and add it to valueReads", route)
			}
		}
	}
	m.checkAll(reads, func(r checkedReply) bool { return r.status == 200 && r.markers > 0 })

	m.log.isFull.Store(true)
	m.checkAll(reads, func(r checkedReply) bool {
		isRetried := r.status == 503 || strings.HasPrefix(r.body, "retry:") // by an EventSource
		return isRetried && r.markers == 0 && strings.Contains(r.body, "read_log_unavailable")
	})
	m.checkAll(others, func(r checkedReply) bool { return r.status == 200 && r.markers == 0 })

	m.log.isFull.Store(false)
	fill := strings.NewReplacer("{key}", "t%2Fplain", "{name}", "t", "{id}", m.subjectID, "{part}", "log", "{target}", "1/health")
	for _, method := range []string{"GET", "PUT", "DELETE", "PATCH", "POST"} {
		for path := range strings.FieldsSeq(otherRoutes[method]) {
			for _, accept := range responseTypes {
				m.check(method+" "+fill.Replace(path), accept)
			}
		}
	}
}

func TestReadLogHasValuesOfReceipts(t *testing.T) {
	log := new(memoryLog)
	n := startNode(t, log.enable)
	log.isFull.Store(true)
	receipt := decode[struct {
		Seq    uint64
		Answer []byte
	}](n, n.want(201, "PUT /v1/kv/k?wait=checkpoint&prove=encrypted plaintext", of("ann")).body)
	if !strings.Contains(string(receipt.Answer), "plaintext") || !isLogged(log.take(), receipt.Seq) {
		t.Errorf("the value is not both attached and logged: %q", receipt.Answer)
	}
}

// A backendWithTail has unreplicated writes.
type fixedTail struct{ httpapi.Rejoiner }

func (fixedTail) Tail(context.Context, string, uint64) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader("tail")), nil
}

func TestReadLogCountsCopiesAsEverything(t *testing.T) {
	log, n := new(memoryLog), startNode(t)
	backend := wiring.NewBackend(n.node)
	backend.Member.Rejoiner = fixedTail{}
	n.serve(httpapi.New(httpapi.Options{Backend: httpapi.Always(backend), ReadLog: log}))
	seq := n.putForSeq("k", "v")
	for _, request := range copyRoutes {
		log.isFull.Store(true)
		n.want(503, request).has("read_log_unavailable")
		log.isFull.Store(false)
		n.want(200, request)
		if events := log.take(); !isLogged(events, 0) || !isLogged(events, seq) || !events[0].All {
			t.Errorf("%s is logged as %+v", request, events)
		}
	}
}
