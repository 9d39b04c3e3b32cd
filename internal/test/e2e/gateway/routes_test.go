package gateway

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestRoutes(t *testing.T) {
	forEachAccessKey(t, func(t *testing.T, name, completeness string) {
		l := startLedger(t, e2e.NewMasterKeyFile(t).Env())
		l.MustRun("index", "add", "by-kind", "--prefix", "shop/d/", "--field", "kind")
		g := l.startGateway(name)
		guarantee := "proven.completeness=" + completeness
		g.checkTransfers()
		g.checkValues(guarantee)
		g.checkLists(guarantee)
		if name == "shop" {
			g.checkErasures(l, "--tenant", name)
		} else {
			g.checkErasures(l)
		}
		if status, text := g.send("GET", "/readyz", ""); status != 200 {
			t.Errorf("readiness: %d %s", status, text)
		}
		g.Stop()
		if log := g.Log.String(); strings.Contains(log, "shop/") || !strings.Contains(log, `"seqs":[[`) {
			t.Errorf("the log must have seqs and no keys:\n%s", log)
		}
		if completeness == "signed" {
			if e2e.FileSize(g.answers) == 0 {
				t.Error("the answer log is empty")
			}
			l.MustRun("audit", "--verifier-key", l.verifier, "--answers", g.answers)
		}
	})
}

func (g *gateway) checkTransfers() {
	g.call("transfer", transfersOf(payment("1", 70)), 200, "results.0.outcome=applied", `results.0.balances=["-70","70"]`)
	forbidden := strings.Replace(payment("3", 1), "shop/t/", "scribe/audit/", 1)
	g.call("transfer", transfersOf(payment("1", 70), payment("2", 70), payment("1", 5), forbidden), 200,
		`results.#.outcome=["applied_before","declined","conflict","unknown"]`, "results.0.amounts_unproven=",
		"results.1.reason.balance=-70", "results.3.error.status=403")

	// A record that was copied without its adds proves no amounts.
	record := g.call("get", `{"keys":["shop/t/1"]}`, 200).Get("values.0")
	g.call("batch", batchOf("copy", fmt.Sprintf(`{"op":"put","key":"shop/t/copy","value":%s,"content_type":%s}`,
		record.Get("value").Raw, record.Get("content_type").Raw)), 200)
	g.call("transfer", transfersOf(payment("copy", 70)), 200, "results.0.amounts_unproven=true")

	// An old rejection must not cancel a new attempt.
	debit := batchOf("debit", `{"op":"add","key":"shop/bob","amount":"-80","min":"0","max":null,"subject":null}`)
	g.call("batch", debit, 409, "code=bound_violated", "balance=70", "op_index=0", "proven.guarantee=current")
	g.call("transfer", transfersOf(payment("4", 10)), 200)
	g.call("batch", debit, 200, `balances=["0"]`, "repeated=")
	g.call("batch", debit, 200, `balances=["0"]`, "repeated=true")
}

func (g *gateway) checkValues(guarantee string) {
	const binaryKey = "c2hvcC//"
	written := g.call("batch", batchOf("values", `{"op":"put","key_b64":"`+binaryKey+`","value_b64":"/wA=","subject":null}`,
		put("shop/empty", "")), 200, "count=2")
	g.call("get", `{"keys":[],"keys_b64":["`+binaryKey+`"]}`, 200, "values.0.key_b64="+binaryKey, "values.0.value_b64=/wA=")
	g.call("history", `{"key_b64":"`+binaryKey+`"}`, 200, "entries.0.value_b64=/wA=")
	g.call("range", `{"prefix":"shop/empty"}`, 200, `entries.#.value=[""]`)
	asOf := g.call("get", `{"keys":["shop/empty"],"keys_b64":null,"as_of":null}`, 200, guarantee).Get("as_of").Raw
	g.call("batch", batchOf("check", `{"op":"check","prefix":"shop/","if_unchanged_since":`+asOf+`}`), 200, "count=0")
	g.call("batch", batchOf("delete", `{"op":"delete","key":"shop/empty","if_match":"`+written.Get("last_seq").Raw+`"}`), 200)
	g.call("get", `{"keys":["shop/empty"]}`, 200, "values.0.found=false", guarantee)
	g.call("get", `{"keys":["shop/empty"],"as_of":`+asOf+`}`, 200, `values.#.value=[""]`, "as_of="+asOf)
	g.call("range", `{"prefix":"shop/empty","as_of":`+asOf+`}`, 200, `entries.#.value=[""]`)
	g.call("range", `{"prefix":"shop/unused/","as_of":`+asOf+`}`, 200, "entries=[]")
}

const document = `{"kind":"a"}`

// documentLists has the routes and fields of lists to which putDocuments adds three entries each.
var documentLists = [][2]string{
	{"range", `"prefix":"shop/d/"`},
	{"range", `"prefix":"shop/d/","reverse":true`},
	{"history", `"key":"shop/h"`},
	{"history", `"key":"shop/h","reverse":true`},
	{"query", `"index":"by-kind","eq":["a"]`},
	{"entries", `"prefix":"shop/d/"`},
}

func (g *gateway) putDocuments() {
	for _, id := range []string{"1", "2", "3"} {
		g.call("batch", batchOf(id, put("shop/d/"+id, document), put("shop/h", document)), 200)
	}
}

func (g *gateway) checkLists(guarantee string) {
	for _, list := range documentLists {
		g.call(list[0], "{"+list[1]+"}", 200, "entries=[]", "more=false", guarantee)
	}
	g.putDocuments()

	// The newest state has been reached, although no checkpoint may have been published for it.
	newest := g.call("get", `{"keys":["shop/h"]}`, 200).Get("as_of").Raw
	g.call("query", `{"index":"by-kind","eq":["a"],"limit":1,"as_of":`+newest+`}`, 200, "entries.#=1")

	for _, list := range documentLists {
		route, fields := list[0], list[1]
		all := g.call(route, "{"+fields+`,"limit":3,"keys_only":true}`, 200, "entries.#=3", "more=false", "entries.0.value=")
		first := g.call(route, "{"+fields+`,"limit":2}`, 200, "entries.#=2", "more=true", "entries.1.value="+document, guarantee)
		g.call(route, "{"+fields+`,"after":`+first.Get("cursor").Raw+"}", 200,
			"entries.#.seq=["+all.Get("entries.2.seq").Raw+"]", "more=false", guarantee)
		g.call(route, "{"+fields+`,"after":"other"}`, 400)
	}
	end := g.call("entries", `{"limit":1000}`, 200, "more=false").Get("cursor")
	g.call("entries", `{"prefix":"shop/","after":`+end.Raw+"}", 200, "entries=[]", "cursor="+end.Str, guarantee)
	g.call("query", `{"index":"by-kind"}`, 200, "coverage.complete=true")
	g.call("query", `{"index":"none"}`, 404, "code=index_not_found", "proven=")
}

func (g *gateway) checkErasures(l *ledger, tenantFlags ...string) {
	const both = `{"keys":["shop/d/s1","shop/d/s2"]}`
	g.call("batch", batchOf("subjects", `{"op":"put","key":"shop/d/s1","value":"x","subject":"ada"}`,
		`{"op":"put","key":"shop/d/s2","value":"y","subject":"ben"}`), 200)
	g.call("get", both, 200, `values.#.value=["x","y"]`, `values.#.subject=["ada","ben"]`)
	g.call("query", `{"index":"by-kind","eq":["a"]}`, 409, "code=incomplete", "coverage.uncovered=2")
	g.call("query", `{"index":"by-kind","eq":["a"],"allow_incomplete":true}`, 200, "coverage.uncovered=2", "coverage.only_erased=false")

	// A replay expires a value without months having to pass.
	inTenant := func(args ...string) string { return l.MustRun(append(args, tenantFlags...)...) }
	inTenant("erase", "ada", "--yes")
	expiry := strings.Replace(inTenant("subject", "show", "ben", "--json"), `"erased_through":0`, `"erased_through":1048574`, 1)
	e2e.WriteFiles(l.T, l.Dir, map[string]string{"expiry.ndjson": expiry})
	l.MustRun("erase", "--replay", filepath.Join(l.Dir, "expiry.ndjson"), "--yes")
	g.call("get", both, 200, "values.#.value=[]", "values.#.erased=[true,true]", "values.0.expired=", "values.1.expired=true")
	g.call("range", `{"prefix":"shop/d/s"}`, 200, "entries.#.value=[]", "entries.#.erased=[true,true]", "entries.1.expired=true")
	g.call("query", `{"index":"by-kind","eq":["a"]}`, 200, "coverage.complete=false", "coverage.only_erased=true")
}

func TestTransactionAcrossRestore(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	g := l.startGateway("alice")
	const get = `{"keys":["k"]}`
	commit := func(id string, read gjson.Result) string {
		return fmt.Sprintf(`{"idempotency_key":%q,"position":%s,"ops":[{"op":"check","key":"k","if_unchanged_since":%s},%s]}`,
			id, read.Get("position").Raw, read.Get("as_of").Raw, put("k", id))
	}
	backup, restored := filepath.Join(l.Dir, "backup"), filepath.Join(l.Dir, "restored")
	l.MustRun("backup", backup)
	read := g.call("get", get, 200)
	g.call("batch", commit("lost", read), 200)
	g.call("batch", commit("late", read), 412, "code=precondition_failed", "proven.guarantee=current")
	read = g.call("get", get, 200, "values.0.value=lost")

	l.Nodes[0].Kill()
	g.call("get", get, 503, "code=unavailable")
	g.call("transfer", transfersOf(payment("1", 1)), 504, "outcome_unknown=true")
	l.MustRun("restore", backup, restored)
	l.Nodes[0] = e2e.Start(t, e2e.Options{Dir: restored})
	g.proxy.node.Store(l.Nodes[0])
	for range 3 { // These reuse the lost seqs.
		l.MustRun("put", "other", "v")
	}
	g.call("get", get, 503, "code=inconclusive")
	e2e.WantOutput(t, nil, 1, "gateway --probe --listen "+g.Addr, "not ready")

	l.saveVerifier()
	l.MustRun("trust", "accept-loss", "--verifier-key", l.verifier, "--state", g.state)
	e2e.Eventually(t, func() string {
		_, _, failure := e2e.Run(t, nil, "scribe", "gateway", "--probe", "--listen", g.Addr)
		return failure
	})
	g.call("batch", commit("stale", read), 409, "code=history_changed")
	g.call("entries", `{"after":`+read.Get("position").Raw+"}", 409, "code=history_changed")
	g.call("batch", commit("fresh", g.call("get", get, 200, "values.0.found=false")), 200)
}

// The gateway proves a cursor's position after a restore. A cursor from before the backup must pass.
func TestCursorsOutlastARestore(t *testing.T) {
	forEachAccessKey(t, func(t *testing.T, name, _ string) {
		l := startLedger(t)
		l.MustRun("index", "add", "by-kind", "--prefix", "shop/d/", "--field", "kind")
		g := l.startGateway(name)
		g.putDocuments()

		var continuations []func()
		for _, list := range documentLists {
			route, fields := list[0], list[1]
			last := g.call(route, "{"+fields+"}", 200, "entries.#=3").Get("entries.2.seq").Raw
			cursor := g.call(route, "{"+fields+`,"limit":2}`, 200).Get("cursor").Raw
			continuations = append(continuations, func() {
				g.call(route, "{"+fields+`,"after":`+cursor+"}", 200, "entries.#.seq=["+last+"]", "more=false")
			})
		}

		backup, restored := filepath.Join(l.Dir, "backup"), filepath.Join(l.Dir, "restored")
		l.MustRun("backup", backup)
		l.MustRun("put", "shop/d/lost", `{"kind":"a"}`)
		g.Stop()
		l.Nodes[0].Kill()
		l.MustRun("restore", backup, restored)
		l.Nodes[0] = e2e.Start(t, e2e.Options{Dir: restored})
		l.MustRun("disaster", "done", "access")
		l.MustRun("put", "other", "v")
		l.saveVerifier()

		g = l.startGateway(name)
		for _, continueList := range continuations {
			continueList()
		}
	})
}

// Every state up to the newest has been reached, including one inside a batch.
func TestEveryReachedStateCanBePaged(t *testing.T) {
	forEachAccessKey(t, func(t *testing.T, name, _ string) {
		l := startLedger(t)
		l.MustRun("index", "add", "by-kind", "--prefix", "shop/d/", "--field", "kind")
		g := l.startGateway(name)
		g.putDocuments()
		l.MustRun("put", "other", "v")
		documents := g.call("entries", `{"prefix":"shop/d/"}`, 200).Get("entries.#.seq").Array()
		newest := g.call("get", `{"keys":["shop/h"]}`, 200).Get("as_of").Int()

		for asOf := documents[0].Int(); asOf <= newest; asOf++ {
			want := 0
			for _, seq := range documents {
				if seq.Int() < asOf {
					want++
				}
			}
			g.call("get", fmt.Sprintf(`{"keys":["shop/h"],"as_of":%d}`, asOf), 200, fmt.Sprint("as_of=", asOf))
			for _, list := range documentLists {
				route, fields := list[0], list[1]
				if hasAsOf := route == "range" || route == "query"; !hasAsOf {
					continue
				}
				if got := g.countByPage(route, fmt.Sprintf(`%s,"as_of":%d`, fields, asOf)); got != want {
					t.Errorf("%s %s as of %d: got %d entries, want %d", route, fields, asOf, got, want)
				}
			}
		}
	})
}

// countByPage returns the length of a list, which it reads in pages of two entries.
func (g *gateway) countByPage(route, fields string) (count int) {
	for after := "null"; ; {
		page := g.call(route, "{"+fields+`,"limit":2,"after":`+after+"}", 200)
		count += len(page.Get("entries").Array())
		if !page.Get("more").Bool() {
			return count
		}
		after = page.Get("cursor").Raw
	}
}

// Each request is next to one that the gateway rejects before it contacts the ledger.
func TestRequestsAtTheLimitsAreAccepted(t *testing.T) {
	t.Parallel()
	g := startLedger(t, e2e.NewMasterKeyFile(t).Env()).startGateway("alice")
	const (
		debit, credit = `{"key":"a","amount":"-1"}`, `{"key":"b","amount":"1"}`
		adds          = `"adds":[` + debit + "," + credit + "]"
		maxItems      = 1000
	)
	repeat := func(element string, count int) string { return element + strings.Repeat(","+element, count-1) }
	for _, fields := range []string{
		`"key":"zero","adds":[{"key":"a","amount":"0"},{"key":"b","amount":"0"}]`,
		`"key":"one account","adds":[{"key":"a","amount":"-1"},{"key":"a","amount":"1"}]`,
		`"key":"equal bounds","adds":[` + debit + `,{"key":"c","amount":"1","min":"1","max":"1"}]`,
		`"key":"many adds","adds":[` + repeat(debit+","+credit, maxItems/2) + "]",
		`"key":"t/data/1",` + adds,
		`"key":"` + strings.Repeat("k", tlog.MaxKeyBytes) + `",` + adds,
		`"key":"subject","subject":"ada",` + adds,
		`"key":"long data","data":"[` + repeat("0", maxItems+1) + `]",` + adds,
		`"key":"repeated name in data","data":"{\"a\":1,\"a\":\"\ud83d\ude00\"}",` + adds,
		"\r\n\t\"Key\" : \"other case\",\r\n\t" + adds,
	} {
		request := transfersOf("{" + fields + "}")
		g.call("transfer", request, 200, "results.0.outcome=applied")
		g.call("transfer", request, 200, "results.0.outcome=applied_before", "results.0.amounts_unproven=")
	}
}

func TestCursorOfEntriesPassesOtherKeys(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	g := l.startGateway("alice")
	g.call("batch", batchOf("first", put("rare/1", "v")), 200)
	others := make([]string, 1000)
	for i := range others {
		others[i] = put(fmt.Sprint("other/", i), "v")
	}
	var lastOther uint64
	for i := range 5 {
		lastOther = g.call("batch", batchOf(fmt.Sprint(i), others...), 200).Get("last_seq").Uint()
	}
	cursor := g.call("entries", `{"prefix":"rare/"}`, 200, `entries.#.key=["rare/1"]`, "more=false").Get("cursor")
	if end, _ := position.Parse(cursor.Str); end.Size <= lastOther {
		t.Errorf("the cursor is %s, so the next call reads the entries up to %d again", cursor, lastOther)
	}
	g.call("batch", batchOf("second", put("rare/2", "v")), 200)
	g.call("entries", `{"prefix":"rare/","after":`+cursor.Raw+"}", 200, `entries.#.key=["rare/2"]`)
	cursor = g.call("entries", `{"prefix":"rare/","limit":1}`, 200, "more=true").Get("cursor")
	g.call("entries", `{"prefix":"rare/","after":`+cursor.Raw+"}", 200, `entries.#.key=["rare/2"]`)

	// A list that stops at every run of other keys still finds each entry once.
	c, err := client.New([]string{g.proxy.URL}, client.Options{Key: g.secret, Verifiers: strings.Fields(l.MustRun("checkpoint", "--verifier-key"))})
	testkit.NoError(t, err)
	var keys []string
	var after string
	calls := 0
	for more := true; more; calls++ {
		more = false
		o := client.EntriesOptions{Prefix: "rare/", After: after, OnSkip: func(reached string) bool {
			after, more = reached, true
			return false
		}}
		for e, err := range c.Entries(t.Context(), o) {
			testkit.NoError(t, err)
			keys = append(keys, e.Key)
		}
	}
	if got := strings.Join(keys, " "); got != "rare/1 rare/2" || calls < 4 {
		t.Errorf("%d calls have found %q, want both keys in at least four", calls, got)
	}
}
