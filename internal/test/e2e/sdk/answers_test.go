//go:build sdk

package sdk

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A tenantLedger has a tenant with fixed documents under doc/t/ and changing balances under sum/.
type tenantLedger struct {
	node              *e2e.Process
	tenant, unlimited sdkRequest          // the options of clients
	truth             map[string][]string // the result of each of tenantReads
	// Each is a seq plus 1: two versions of doc/t/a, a document that the query does not select, a key of
	// the tenant that no read selects, and another tenant's document.
	old, current, unmatched, unrelated, foreign uint64
}

var tenantReads = map[string]sdkRequest{
	"get":      keyRequest("get", "doc/t/a"),
	"get_many": {"op": "get_many", "keys": [][]byte{[]byte("doc/t/a"), []byte("doc/t/b")}},
	"range":    prefixRequest("range", "doc/t/"),
	"history":  keyRequest("history", "doc/t/a"),
	"entries":  prefixRequest("entries", "doc/t/"),
	"watch":    prefixRequest("watch", "doc/t/").with("count", 2),
	"query":    {"op": "query", "index": "by-kind", "eq": []string{"x"}},
}

// sdkAnswers checks what a tenant's signed answers cost, and what a dishonest member can do with them.
func sdkAnswers(t *testing.T) {
	const origin = "example.com/ledger"
	file, verifier := e2e.Keygen(t, origin)
	secret, readErr := os.ReadFile(file)
	key, parseErr := sign.ParseKey(string(secret))
	otherKey, err := sign.NewKey(origin, rand.Reader)
	if err := cmp.Or(readErr, parseErr, err); err != nil {
		t.Fatal(err)
	}
	env := []string{"SCRIBE_SIGNING_KEY_FILE=" + file}
	node := e2e.Start(t, e2e.Options{Env: env})
	keys := e2e.Protect(t, node)
	// Some cases need a client that knows of a write only from its receipt.
	options := sdkRequest{"verify": []string{verifier}, "attempts": 1, "unproven_writes": true}
	put := func(key, value string) uint64 {
		return node.Put(key, value, "Content-Type", "application/json").Seq + 1
	}
	keys.MustRun("index", "add", "by-kind", "--prefix", "doc/", "--field", "kind")
	l := &tenantLedger{node: node, truth: map[string][]string{},
		tenant:    options.with("access_key", keys.Add("tenant", "--role", "writer", "--prefix", "doc/t/", "--prefix", "sum/")),
		unlimited: options.with("access_key", keys.Secret("alice")),
		foreign:   put("doc/s/a", `{"kind":"x"}`), unrelated: put("sum/unrelated", "1000"),
		old: put("doc/t/a", `{"kind":"x","n":5}`), current: put("doc/t/a", `{"kind":"x","n":1000}`)}
	put("doc/t/b", `{"kind":"x"}`)
	l.unmatched = put("doc/t/c", `{"kind":"y"}`)
	plain := languages[0].newDriver(t)
	plain.open(sdkRequest{"access_key": l.tenant["access_key"]}, node.URL(""))
	for op, r := range tenantReads {
		l.truth[op], _ = plain.read(r)
	}

	group, size := newDriverGroup(t), node.Status().TreeSize
	group.run("reads", func(t *testing.T, d *driver) {
		d.open(l.tenant, node.URL(""))
		l.wantTruth(d)
	})
	if appended := node.Status().TreeSize - size; appended != 0 {
		t.Errorf("the reads appended %d entries", appended)
	}
	group.run("requests", l.checkRequestCounts)
	lie := func(stage string, signer *sign.Key) {
		group.run(stage, func(t *testing.T, d *driver) {
			s := &liedSession{tenantLedger: l, driver: d, g: startGateway(t, node), signer: signer, hasKey: signer == key}
			s.checkLies(strings.HasPrefix(stage, "sealed"))
			s.checkOldAnswers()
			s.checkFalsePredecessor()
		})
	}
	lie("unsealed-with-key", key)
	lie("unsealed-other-key", otherKey)
	node.Seal()
	lie("sealed-with-key", key)
	lie("sealed-no-key", nil)
	group.run("downgrade", l.checkDowngrades)
	group.run("large-write", l.checkLargeWrite)

	node.Stop()
	members := []*e2e.Process{e2e.Start(t, e2e.Options{Dir: e2e.CopyDir(t, node.Dir)}), e2e.Start(t, e2e.Options{Dir: node.Dir, Env: env})}
	group.run("round-robin", func(t *testing.T, d *driver) {
		var turn, declined atomic.Int32
		g := startGateway(t, members[0])
		g.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
			resp, err := redirectTo(members[turn.Add(1)%2]).RoundTrip(r)
			if err == nil && resp.StatusCode == http.StatusConflict {
				declined.Add(1)
			}
			return resp, err
		}))
		d.open(l.tenant, g.url)
		if l.wantTruth(d); declined.Load() == 0 {
			t.Error("the node without the signing key declined no request")
		}
	})
}

func (l *tenantLedger) wantTruth(d *driver) {
	d.t.Helper()
	for op, r := range tenantReads {
		if got, a := d.read(r); len(got) == 0 || !slices.Equal(got, l.truth[op]) {
			d.t.Errorf("%v: got %v, want %q", r, a, l.truth[op])
		}
	}
}

func provenAdd(key, amount string) sdkRequest {
	return keyRequest("add", key).with("amount", amount).with("prove", true)
}

func (l *tenantLedger) checkRequestCounts(t *testing.T, d *driver) {
	g, key := startGateway(t, l.node), "sum/"+d.name
	wantAtMost := func(limit int, calls ...sdkRequest) {
		var paths []string
		g.use(&e2e.Meddler{Answer: func(r *http.Request) *http.Response {
			paths = append(paths, r.URL.Path)
			return nil
		}})
		for _, r := range calls {
			d.decode(r, new(any))
		}
		if g.use(http.DefaultTransport); len(paths) == 0 || len(paths) > limit {
			t.Errorf("%v: got the requests %q, want 1 to %d", calls, paths, limit)
		}
	}
	put := putRequest(key, "1000").with("prove", true)
	d.open(l.tenant, g.url)
	wantAtMost(1+4, put, tenantReads["query"]) // The first request is the check of the endpoint.
	for _, op := range strings.Fields("get get_many range history entries query") {
		wantAtMost(1, tenantReads[op])
	}
	wantAtMost(2, tenantReads["range"].with("page_size", 2))
	wantAtMost(1, put)
	wantAtMost(1, batchRequest(keyRequest("add", key).with("amount", "-30").with("min", "0"),
		keyRequest("add", key+"/payee").with("amount", "30")).with("prove", true))
}

// checkLargeWrite proves a write whose conditions the node signs in a question that is too long to keep.
func (l *tenantLedger) checkLargeWrite(_ *testing.T, d *driver) {
	const keyBytes = 4000
	var ops []sdkRequest
	for i := range stateproof.MaxRequestBytes/keyBytes + 1 {
		key := fmt.Sprintf("sum/%s/%0*d", d.name, keyBytes, i)
		ops = append(ops, putRequest(key, "1").with("if_absent", true))
	}
	d.open(l.tenant, l.node.URL(""))
	d.write(batchRequest(ops...).with("prove", true))
}

// A lie is one way to falsify the answers to some calls.
type lie struct {
	name, ops string
	// leftToAudit lists the calls that a member with the signing key deceives. Their results are real entries
	// of the tenant. Every other call must fail. The stream of a watch stays honest, so it exposes an omission.
	leftToAudit string
	edit        func(*e2e.Forgery)
}

func (l *tenantLedger) lies(isSealed bool) []lie {
	const lists = "range history entries query"
	const reads = "get get_many " + lists
	const all = reads + " watch add"
	replaceFirst := func(n uint64) func(*e2e.Forgery) {
		return func(f *e2e.Forgery) { f.Show(append([]uint64{n}, f.Results[1:]...)...) }
	}
	inventValue := func(f *e2e.Forgery) {
		for i, v := range f.Proof.Values {
			f.Proof.Values[i].Data = bytes.ReplaceAll(v.Data, []byte("1000"), []byte("9999"))
		}
	}
	showNothing := func(f *e2e.Forgery) { f.Show(make([]uint64, len(f.Question.Keys))...) }
	lies := []lie{
		{"no signature", all, "", func(f *e2e.Forgery) { f.Signatures = "" }},
		{"invented value", reads, "", inventValue},
		{"invented record", all, "", func(f *e2e.Forgery) {
			inventValue(f)
			f.EditRecords(func(r *tlog.Record) {
				if r.Seq+1 == l.current || len(f.Results) == 1 && r.Seq+1 == f.Results[0] {
					r.ValueHash = sha256.Sum256([]byte(`{"kind":"x","n":9999}`))
				}
			})
		}},
		{"unproven result", all, "", func(f *e2e.Forgery) {
			results := f.Results
			f.Show(results[1:]...)
			f.Results = results
		}},
		{"false path", all, "", func(f *e2e.Forgery) { f.Proof.Hashes[0][0] ^= 1 }},
		{"another key's entry", all, "", func(f *e2e.Forgery) {
			f.Show(append([]uint64{l.unrelated}, f.Results[1:max(1, len(f.Question.Keys))]...)...)
		}},
		{"another tenant's entry", all, "", replaceFirst(l.foreign)},
		{"older version", "get get_many range query", "get get_many range query", replaceFirst(l.old)},
		{"older predecessor", "add", "", showOlderVersion},
		{"non-matching document", "query", "query", replaceFirst(l.unmatched)},
		{"omitted result", all, lists, func(f *e2e.Forgery) { f.Show(f.Results[1:]...) }},
		{"false absence", reads + " add", reads, showNothing},
		{"early end", lists, lists, func(f *e2e.Forgery) { f.Show(f.Results[0]) }},
		{"wrong order", lists + " get_many watch", "query", func(f *e2e.Forgery) { slices.Reverse(f.Results) }},
		{"duplicate", lists + " get_many watch", "", func(f *e2e.Forgery) { f.Show(f.Results[0], f.Results[0]) }},
		{"endless empty pages", all, "", func(f *e2e.Forgery) {
			showNothing(f)
			f.More = true
		}},
		{"endless first page", lists, "", func(f *e2e.Forgery) {
			f.Ask(func(q *stateproof.Question) { q.Start, q.First, q.Cursor, q.AsOf, q.Limit = nil, 0, nil, 0, 1 })
			f.Show(f.Results...)
		}},
		{"smaller state", all, "", func(f *e2e.Forgery) { f.Size-- }},
		{"altered question", reads + " watch", "", func(f *e2e.Forgery) {
			f.Question = f.Ask(func(q *stateproof.Question) { q.Stale = true })
		}},
		{"narrower prefixes", all, "", func(f *e2e.Forgery) {
			showNothing(f)
			f.Scope = stateproof.Scope{"doc/t/z"}
		}},
		{"exact without a supplement", "query", "", func(f *e2e.Forgery) { f.Supplement, f.Exact = 0, true }},
		{"no prefixes", all, "", func(f *e2e.Forgery) { f.Scope = nil }},
	}
	if !isSealed {
		return lies
	}
	return append(lies,
		lie{"false segment path", "get range", "", func(f *e2e.Forgery) { f.Proof.Parts[0].Hashes[0][0] ^= 1 }},
		lie{"false segment root", "get range", "", func(f *e2e.Forgery) { f.Proof.Entries[0].Descriptor[tlog.DescriptorSize-1] ^= 1 }})
}

func showOlderVersion(f *e2e.Forgery) {
	f.Ask(func(q *stateproof.Question) { q.Keys[0].Before = f.Results[0] - 1 })
}

// A liedSession is a client of a dishonest member.
type liedSession struct {
	*tenantLedger
	*driver
	g      *gateway
	signer *sign.Key
	hasKey bool // signer is the ledger's key
}

func (s *liedSession) member(edit func(*e2e.Forgery)) http.RoundTripper {
	return &e2e.DishonestMember{Node: s.node, Key: s.signer, Lie: edit}
}

func (s *liedSession) checkLies(isSealed bool) {
	add := provenAdd("sum/"+s.name, "1")
	if s.open(s.tenant, s.g.url); s.hasKey { // Rebuilding and signing an answer must not be what invalidates it.
		s.g.use(s.member(func(f *e2e.Forgery) { f.Show(f.Results...) }))
		s.wantTruth(s.driver)
		s.write(add)
	}
	for _, lie := range s.lies(isSealed) {
		s.g.use(s.member(func(f *e2e.Forgery) {
			if len(f.Results) > 0 { // A watch also asks for the ledger's size.
				lie.edit(f)
			}
		}))
		for op := range strings.FieldsSeq(lie.ops) {
			if op == "add" {
				if a := s.call(add); a.Kind != "verification" && a.Kind != "outcome_unknown" {
					s.t.Errorf("%s, add: got %v, want a rejection", lie.name, a)
				}
			} else if got, a := s.read(tenantReads[op]); s.hasKey && slices.Contains(strings.Fields(lie.leftToAudit), op) {
				if a.Kind != "" || slices.Equal(got, s.truth[op]) {
					s.t.Errorf("%s, %s: got %v, want a false result", lie.name, op, a)
				}
			} else if a.Kind != "verification" {
				s.t.Errorf("%s, %s: got %v, want a rejection", lie.name, op, a)
			}
		}
	}
}

// checkOldAnswers replays an answer, signs it again for later questions, and backdates a current one.
func (s *liedSession) checkOldAnswers() {
	behind := map[bool]string{true: "inconclusive", false: "verification"}[s.hasKey]
	for _, r := range []sdkRequest{tenantReads["get"], tenantReads["range"], tenantReads["query"]} {
		for _, prove := range []bool{true, false} { // The client gets a newer checkpoint, or only a receipt.
			var old e2e.Forgery
			s.g.use(&e2e.DishonestMember{Node: s.node, Lie: func(f *e2e.Forgery) { old = *f }})
			s.decode(r, new(any))
			s.g.use(s.member(func(f *e2e.Forgery) { *f, old.Proof.Consistency = old, nil }))
			s.wantError(r, "verification")

			s.g.use(http.DefaultTransport)
			s.write(putRequest("sum/other", "1").with("prove", prove))
			s.g.use(s.member(func(f *e2e.Forgery) { f.Proof, f.Size = old.Proof, old.Size }))
			s.wantError(r, behind)
		}
	}
	s.g.use(s.member(func(f *e2e.Forgery) { f.Time -= (2 * time.Hour).Microseconds() }))
	s.open(s.tenant.with("max_age_ms", 3600_000), s.g.url)
	for _, op := range strings.Fields("get get_many range history entries query") {
		s.wantError(tenantReads[op], behind)
	}
}

// checkFalsePredecessor adds to a superseded balance, and signs that it was the newest. For a tenant,
// that is left to an audit. An access key without prefixes must not accept such a receipt.
func (s *liedSession) checkFalsePredecessor() {
	key := "sum/" + s.name
	s.g.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
		editWrites("1", "996").Answer(r)
		r.Header.Del("X-Scribe-Commit") // An honest commitment would reveal the altered amount.
		if query := r.URL.Query(); query.Get("prove") == "state" {
			query.Set("prove", "signed")
			query.Del("view")
			r.URL.RawQuery = query.Encode()
		}
		return s.member(showOlderVersion).RoundTrip(r)
	}))
	for isTenant, options := range map[bool]sdkRequest{true: s.tenant, false: s.unlimited} {
		s.node.Put(key, "1000")
		s.node.Put(key, "5")
		if s.open(options, s.g.url); isTenant && s.hasKey {
			s.write(provenAdd(key, "1"))
		} else {
			s.wantError(provenAdd(key, "1"), "verification outcome_unknown")
		}
	}
}

// checkDowngrades tries to make an access key without prefixes use signed answers, which the node would serve.
func (l *tenantLedger) checkDowngrades(t *testing.T, d *driver) {
	g, forbid := startGateway(t, l.node), &e2e.Meddler{}
	forbid.Reject(403, client.CodeForbidden, "POST /v1/proof/state", "GET /v1/proof/latest", "GET /v1/proof/history", "GET /v1/proof/range", "GET /v1/proof/index")
	asTenant := &e2e.Meddler{Answer: func(r *http.Request) *http.Response {
		r.Header.Set("Authorization", "Bearer "+fieldOf[string](l.tenant, "access_key"))
		return nil
	}}
	for _, m := range []*e2e.Meddler{forbid, asTenant} {
		g.use(m)
		d.open(l.unlimited, g.url)
		for _, op := range strings.Fields("get get_many range history query") {
			d.wantError(tenantReads[op], "unprovable forbidden")
		}
	}
}
