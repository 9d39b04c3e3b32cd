package httpapi_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/admin/auditfeed"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// lookupCounter counts the lookups of index queries.
type lookupCounter struct {
	httpapi.EntryReader
	count *atomic.Int64
}

func (b lookupCounter) QueryIndex(q ledger.IndexQuery) (ledger.IndexIterator, error) {
	it, err := b.EntryReader.QueryIndex(q)
	return countedQuery{it, b.count}, err
}

type countedQuery struct {
	ledger.IndexIterator
	count *atomic.Int64
}

func (it countedQuery) Next() bool {
	it.count.Add(1)
	return it.IndexIterator.Next()
}

// uncoveredPut returns a put that the index of startSearch cannot evaluate.
func uncoveredPut(key, subject string) client.BatchOp {
	return client.BatchOp{Op: client.OpPut, Key: key, Value: []byte(`{"customer":[5,6]}`), Subject: subject}
}

func coverageAsOf(t *testing.T, c *client.Client, seq *uint64) (v client.IndexCoverage) {
	t.Helper()
	o := client.QueryOptions{Eq: []string{"5"}, AsOfSeq: seq, OnCoverage: func(found client.IndexCoverage) { v = found }}
	seqsOf(t, c.Query(t.Context(), "i", o))
	return v
}

func TestOnlyErasedFollowsTheLedger(t *testing.T) {
	for _, erased := range []int{99, 255, prove.MaxUncoveredWork + 1} {
		t.Run(fmt.Sprint(erased), func(t *testing.T) { testOnlyErased(t, erased) })
	}
}

func testOnlyErased(t *testing.T, erased int) {
	admin, clients := startSearch(t)
	write := func(ops ...client.BatchOp) client.BatchReceipt {
		receipt, err := clients[0].Batch(t.Context(), ops, "")
		testkit.NoError(t, err)
		return receipt
	}
	want := func(when string, seq *uint64, isOnlyErased bool) {
		t.Helper()
		for mode, c := range clients {
			if v := coverageAsOf(t, c, seq); v.OnlyErased != isOnlyErased || v.IsComplete() {
				t.Errorf("%s, mode %d: the coverage is %+v", when, mode, v)
			}
		}
	}
	for first := 0; first < erased; first += 1000 {
		var ops []client.BatchOp
		for i := first; i < min(first+1000, erased); i++ {
			ops = append(ops, uncoveredPut(fmt.Sprint("t/old/", i), "ann"))
		}
		write(ops...)
	}
	want("before the erasure", nil, false)
	admin.admin(200, "erase", "ann")
	want("after the erasure", nil, true)

	late := write(client.BatchOp{Op: client.OpPut, Key: "other"}, uncoveredPut("t/z", "ben"))
	want("inside the batch", &late.FirstSeq, true)
	want("with a readable document", nil, false)
	admin.want(200, "DELETE /v1/kv/t/z")
	want("after its deletion", nil, true)
	want("before its deletion", &late.LastSeq, false)
	write(uncoveredPut("t/old/98", "ben"))
	want("after a replacement", nil, false)
	admin.admin(200, "erase", "ben")
	want("after the second erasure", nil, true)

	lookups := new(atomic.Int64)
	count := func(r httpapi.EntryReader) httpapi.EntryReader { return lookupCounter{r, lookups} }
	admin.serve(httpapi.New(httpapi.Options{Backend: httpapi.Always(wrapReads(wiring.NewBackend(admin.node), count))}))
	for range 2 {
		admin.want(201, `PUT /v1/kv/t/new {"customer":5,"n":1}`)
		lookups.Store(0)
		admin.want(200, "GET /v1/index/i?eq=5")
	}
	if n := lookups.Load(); n > 400 {
		t.Errorf("a repeated query takes %d lookups", n)
	}
}

func TestReadableDocumentCannotPassForErased(t *testing.T) {
	admin, clients := startSearch(t)
	admin.put("t/a", `{"customer":[5,6]}`, "ann")
	admin.put("t/b", `{"customer":[5,6]}`, "ben")
	admin.admin(200, "erase", "ann")
	keys := clients[1].Verifiers()
	log := filepath.Join(t.TempDir(), "answers.jsonl")
	signed := client.Options{Key: admin.secret, Verifiers: keys, SignedAnswers: true, AnswerLog: log}
	relay := liar{node: admin, response: func(_ string, m *message) {
		m.header.Set("X-Scribe-List", m.header.Get("X-Scribe-List")+"&only_erased=1")
	}}
	for _, o := range []client.Options{signed, {Key: admin.secret, Verifiers: keys}} {
		if v := coverageAsOf(t, admin.connect(o, relay), nil); v.OnlyErased || v.Uncovered != 2 {
			t.Errorf("a relay gets the coverage %+v accepted", v)
		}
	}

	// The node now signs the claim for that answer. A later erasure does not excuse it.
	line, err := os.ReadFile(log)
	testkit.NoError(t, err)
	answer, signatures, err := stateproof.ParseKeptAnswer(line)
	testkit.NoError(t, err)
	claim, err := sign.Answer(answer.AppendOnlyErased(nil), admin.node.SigningKeys()...)
	testkit.NoError(t, err)
	lie := filepath.Join(t.TempDir(), "lie.jsonl")
	testkit.NoError(t, os.WriteFile(lie, answer.KeptLine(signatures+answer.MarkOnlyErased(claim)), 0o600))
	admin.admin(200, "erase", "ben")
	file, err := clients[2].MakeEvidence(t.Context(), client.EvidenceOptions{Query: &client.IndexQuery{Index: "i", Eq: []string{"5"}}})
	testkit.NoError(t, err)
	if !file.Index.Coverage.OnlyErased || !coverageAsOf(t, admin.connect(signed, nil), nil).OnlyErased {
		t.Fatal("the true claim is missing")
	}

	auditor := audit.New(nil, audit.Options{Keys: keys, Answers: []string{log, lie},
		Scratch: func() (audit.Scratch, error) { return vfs.NewMem().Create("scratch") }})
	defer auditor.Close()
	report, err := auditor.Feed(t.Context(), &auditfeed.Server{Client: clients[0]})
	testkit.NoError(t, err)
	if f := report.Findings; len(f) != 1 || f[0].File != lie || !strings.Contains(f[0].Problem, "all uncovered documents are erased") {
		t.Errorf("the audit finds %+v", f)
	}
}
