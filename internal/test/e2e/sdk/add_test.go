//go:build sdk

package sdk

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkAdd checks atomic adds with and without verification, and with the access key of a tenant.
func sdkAdd(t *testing.T) {
	node := e2e.Start(t, e2e.Options{})
	verify := []string{node.VerifierKey()}
	admin := newLedgerReader(t, client.Options{}, node.URL("")).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	ledger := newLedgerReader(t, client.Options{Key: admin}, node.URL(""))
	tenant := ledger.addKey(t, client.AccessKey{Name: "tenant", Role: "writer", Prefixes: []string{t.Name() + "/"}})
	group := newDriverGroup(t)
	for mode, options := range map[string]sdkRequest{"unverified": {"access_key": admin},
		"verified": {"access_key": admin, "verify": verify}, "tenant": {"access_key": tenant, "verify": verify}} {
		checks := map[string]func(*session, *gateway){"arithmetic": (*session).checkArithmetic,
			"retries": (*session).checkRetriedAdds, "transactions": (*session).checkAddsInTransactions}
		if options["verify"] != nil {
			checks["proven"], checks["forged"] = (*session).checkProvenAdds, (*session).checkForgedAdds
		}
		for name, check := range checks {
			group.run(mode+"/"+name, func(t *testing.T, d *driver) {
				g := startGateway(t, node)
				d.open(options, g.url)
				check(newSession(t, d, node, ledger), g)
			})
		}
	}
}

func (s *session) add(key, amount string) sdkRequest { return s.on("add", key).with("amount", amount) }

func transactRequest(ops ...sdkRequest) sdkRequest { return sdkRequest{"op": "transact", "ops": ops} }

func (s *session) wantBalances(r sdkRequest, want ...string) sdkReceipt {
	s.t.Helper()
	receipt := s.write(r)
	if !slices.Equal(receipt.Balances, want) {
		s.t.Errorf("%v: the balances are %q, want %q", r, receipt.Balances, want)
	}
	return receipt
}

func (s *session) wantRejectedAdd(r sdkRequest, code, key, balance string) {
	s.t.Helper()
	if a := s.wantError(r, "add_rejected"); a.Code != code || string(a.Key) != s.prefix+key || a.Balance != balance {
		s.t.Errorf("%v: got %s for %q with the balance %q, want %s for %q with %q", r, a.Code, a.Key, a.Balance, code, key, balance)
	}
}

func (s *session) checkArithmetic(*gateway) {
	const largest, smallest = "170141183460469231731687303715884105727", "-170141183460469231731687303715884105728"
	seq := s.wantBalances(s.add("a", "100"), "100").Seq
	s.wantBalances(batchRequest(s.add("a", "-100").with("min", "0").with("if_seq", seq), s.put("note", "paid"),
		s.add("b", "100").with("max", "100")), "0", "100")
	s.wantRejectedAdd(batchRequest(s.add("b", "1"), s.add("a", "-1").with("min", "0")), "bound_violated", "a", "0")
	s.wantRejectedAdd(batchRequest(s.add("b", "1"), s.add("b", "1").with("max", "101")), "bound_violated", "b", "101")
	s.wantRejectedAdd(s.add("\xff", "1").with("max", "0"), "bound_violated", "\xff", "0")
	s.wantRejectedAdd(s.add("note", "1"), "not_an_integer", "note", "")
	s.wantError(batchRequest(s.add("a", "1").with("if_seq", seq)), "condition_failed")

	s.wantBalances(s.add("c", largest), largest)
	s.wantRejectedAdd(s.add("c", "1"), "integer_overflow", "c", largest)
	s.wantBalances(s.add("c", smallest), "-1")
	s.wantRejectedAdd(s.add("c", smallest), "integer_overflow", "c", "-1")
	s.wantError(s.add("c", smallest[1:]), "invalid")
	s.wantWrites("a=100", "a=0", "note=paid", "b=100", "c="+largest, "c=-1")
	s.check(s.on("get", "a"), s.on("history", "c"))
}

func (s *session) checkRetriedAdds(g *gateway) {
	requests := []sdkRequest{s.add("a", "1").with("max", "1"), batchRequest(s.add("a", "1")), transactRequest(s.add("a", "1"))}
	for _, lost := range []int{1, 0} { // The caller's own retry gets the original balance too.
		for i, r := range requests {
			g.use(loseResponses(lost, i == 1))
			s.wantBalances(r.with("idempotency_key", fmt.Sprint(s.prefix, i)), fmt.Sprint(i+1))
		}
	}
	s.wantWrites("a=1", "a=2", "a=3")
}

func (s *session) checkAddsInTransactions(g *gateway) {
	// interfere sets b just before the next commit, and counts the commits from then on.
	var commits atomic.Int32
	interfere := func(value string) {
		commits.Store(0)
		g.use(&e2e.Meddler{Answer: func(r *http.Request) *http.Response {
			if isWrite(r) && commits.Add(1) == 1 {
				if _, err := s.ledger.Put(r.Context(), s.prefix+"b", []byte(value), client.PutOptions{}); err != nil {
					s.t.Error(err)
				}
			}
			return nil
		}})
	}
	interfere("100")
	if s.wantBalances(transactRequest(s.add("b", "5"), s.add("a", "-5")), "105", "-5"); commits.Load() != 1 {
		s.t.Errorf("a transaction that only adds took %d commits", commits.Load())
	}
	interfere("200")
	if r := s.wantBalances(transactRequest(s.add("b", "5"), s.on("get", "b")), "205"); fmt.Sprintf("%s", r.Reads) != "[205]" {
		s.t.Errorf("a read after an add returned %s", r.Reads)
	}
	interfere("1")
	s.wantRejectedAdd(transactRequest(s.put("note", "paid"), s.add("b", "-2").with("min", "0")), "bound_violated", "b", "1")
	if commits.Load() != 1 {
		s.t.Errorf("a violated bound took %d commits", commits.Load())
	}
	s.wantWrites("b=100", "b=105", "a=-5", "b=200", "b=205", "b=1")
}

// checkProvenAdds proves an add to each kind of preceding version.
func (s *session) checkProvenAdds(*gateway) {
	s.write(batchRequest(s.put("plain", "7"), s.put("padded", " +007\n"), s.put("deleted", "9")))
	s.write(s.on("delete", "deleted"))
	first := s.add("plain", "1").with("prove", true).with("idempotency_key", s.prefix)
	s.wantBalances(first, "8")
	s.wantBalances(batchRequest(s.add("absent", "1"), s.add("padded", "1"), s.add("deleted", "1"), s.add("plain", "1"),
		s.add("plain", "1"), s.put("new", "20"), s.add("new", "1")).with("prove", true), "1", "8", "1", "9", "10", "21")
	s.wantBalances(first, "8")
}

// editWrites replaces a JSON string in the body of every write.
func editWrites(from, to string) *e2e.Meddler {
	return &e2e.Meddler{Answer: func(r *http.Request) *http.Response {
		if isWrite(r) {
			body, _ := io.ReadAll(r.Body) // The node rejects a partial body.
			body = replaceString(body, from, to)
			r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		}
		return nil
	}}
}

func replaceString(body []byte, from, to string) []byte {
	return bytes.ReplaceAll(body, []byte(strconv.Quote(from)), []byte(strconv.Quote(to)))
}

func (s *session) checkForgedAdds(g *gateway) {
	s.write(s.put("a", "100"))
	debit := s.add("a", "-10").with("prove", true)
	wantDetected := func(r sdkRequest, lie http.RoundTripper) {
		s.t.Helper()
		g.use(lie)
		s.wantError(r, "verification outcome_unknown")
	}
	wantDetected(debit, editWrites("-10", "-11"))
	wantDetected(debit.with("min", "85"), editWrites("85", "0"))
	wantDetected(debit, editBodies(func(body []byte) []byte { return replaceString(body, "69", "70") }))
	// The node rejects these for a bound or an amount that the client did not send.
	wantDetected(s.add("a", "-10").with("min", "0"), editWrites("0", "500"))
	wantDetected(s.add("a", "-10").with("min", "0"), editWrites("-10", "-500"))
	for _, code := range []client.Code{client.CodeBoundViolated, client.CodeIntegerOverflow, client.CodeNotAnInteger} {
		invented := &e2e.Meddler{}
		invented.Reject(http.StatusConflict, code, "POST /v1/batch")
		wantDetected(debit.with("min", "0"), invented)
	}
	s.wantWrites("a=100", "a=89", "a=79", "a=69")
}
