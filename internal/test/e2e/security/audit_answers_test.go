package security

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
)

// TestAuditOfKeptAnswers asks random questions while a ledger changes. An audit must confirm the ledger
// with the honest answers, and report exactly the falsified ones.
func TestAuditOfKeptAnswers(t *testing.T) {
	t.Parallel()
	file, verifier := e2e.Keygen(t, "example.com/ledger")
	secret, _ := os.ReadFile(file)
	key, err := sign.ParseKey(string(secret))
	testkit.NoError(t, err)
	n := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_SIGNING_KEY_FILE=" + file}})
	keys, logs, rnd := e2e.Protect(t, n), t.TempDir(), rand.New(rand.NewPCG(1, 2))
	tenant := keys.Add("tenant", "--role", "reader", "--prefix", "d/a/", "--prefix", "d/c/")
	state, log := filepath.Join(keys.Dir, "state"), filepath.Join(logs, "answers")
	keys.MustRun("audit", "keygen", "test", "--to", keys.File("auditor"))
	run := func(status int, wanted ...string) {
		t.Helper()
		code, out, stderr := e2e.Run(t, nil, "scribe", "audit", "--endpoint", n.URL(""), "--access-key-file", keys.File("alice"), "--verifier-key", verifier,
			"--state", state, "--answers", logs, "--cosign", keys.File("auditor"))
		if code != status || strings.Contains(out, "confirmed ") != (status != 5) ||
			slices.ContainsFunc(wanted, func(text string) bool { return !strings.Contains(out+stderr, text) }) {
			t.Fatalf("exit %d, want %d and %q\n%.3000s%s", code, status, wanted, out, stderr)
		}
	}
	signed := func(s stateproof.Statement) []byte {
		signatures, err := sign.Answer(s.Append(nil), key)
		testkit.NoError(t, err)
		return s.KeptLine(signatures)
	}
	var last *e2e.Forgery
	var honest, lies []byte
	member := &e2e.DishonestMember{Node: n, Key: key, Lie: func(f *e2e.Forgery) { last = f }}
	times, web := []int64{0}, &http.Client{Transport: member}
	for round := range 6 {
		for range 40 {
			k := fmt.Sprintf("d/%c/%d", 'a'+rnd.IntN(3), rnd.IntN(8))
			if n.Put(k, e2e.Pick(rnd, `{"tag":"a"}`, `{"tag":"b"}`, `{"tag":["a","c"]}`, `{}`, "text")); rnd.IntN(5) == 0 {
				n.Del(k)
			}
			times = append(times, time.Now().UnixMicro())
		}
		keys.MustRun("index", "add", fmt.Sprint("by-tag", round/3), "--prefix", "d/", "--field", "tag")
		count := 0
		for range 150 {
			q := randomQuestion(rnd, n.Status().TreeSize, e2e.Pick(rnd, times...), fmt.Sprint("by-tag", round/3))
			for caller, more := e2e.Pick(rnd, tenant, keys.Secret("alice")), true; more; more, q.Cursor = len(last.Cursor) > 0, last.Cursor {
				last = nil
				resp, err := (&e2e.Process{T: t, Addr: n.Addr}).Try(web, "POST", "/v1/proof/answer", (&stateproof.AnswerRequest{Question: q}).Append(nil),
					"Content-Type", stateproof.AnswerMediaType, "Authorization", "Bearer "+caller)
				if testkit.NoError(t, err); last == nil {
					t.Fatalf("%+v: %s", q, resp.Body)
				}
				honest, count = append(honest, signed(last.Statement)...), count+1
				lies = append(lies, signed(e2e.Pick(rnd, falsify(last.Statement)...))...)
			}
		}
		testkit.NoError(t, os.WriteFile(log, honest, 0o600))
		if round%3 == 2 { // Rotate the log, and drop the index before its answers are checked.
			testkit.NoError(t, os.Rename(log, fmt.Sprint(log, round)))
			honest = nil
			n.Do("DELETE", fmt.Sprint("/v1/admin/indexes/by-tag", round/3), nil)
		}
		n.Seal()
		run(0, fmt.Sprintf(" %d kept answers", count), "all holds")
	}
	last.Checkpoint.Size += 1000
	testkit.NoError(t, os.WriteFile(log, slices.Concat(lies[:99], signed(last.Statement), last.KeptLine(last.Signatures), lies[:99]), 0o600))
	run(0, "1 pending", "2 unreadable, 1 not signed", "skipped or pending")
	testkit.NoError(t, os.WriteFile(log, []byte(`{"format":"scribe-answer-v2"}`), 0o600))
	run(1, "upgrade to check this")
	testkit.NoError(t, os.WriteFile(log, []byte("\x1f\x8b"), 0o600))
	run(1, "skipped     the answer log "+log+" is not fully checked", "skipped or pending")

	testkit.NoError(t, os.Remove(log))
	confirmed, _, _ := bytes.Cut(n.Get("/v1/audits").Body, []byte("]"))
	old, current := n.Put("d/a/x", "1").Seq, n.Put("d/a/x", "2").Seq
	for result, problem := range map[uint64]string{0: fmt.Sprint("omits entry ", current), old + 1: fmt.Sprint("superseded by entry ", current)} {
		member.Lie = func(f *e2e.Forgery) { f.Show(result) }
		_, _ = e2e.VerifyingClient(t, n.URL(""), verifier, client.Options{Key: tenant, HTTPClient: web, AnswerLog: log}).Get(t.Context(), "d/a/x", client.GetOptions{})
		run(5, problem, "1 new")
	}
	testkit.NoError(t, cmp.Or(os.Remove(log), os.Remove(state+".lies")))
	run(5, "0 new, 2 known", fmt.Sprint("up to entry ", n.Put("later", "").Seq))
	testkit.NoError(t, os.WriteFile(log, lies, 0o600))
	run(5, "There may be more")
	kept, _ := os.ReadFile(state + ".lies")
	for line := range bytes.Lines(lies) {
		if s, _, _ := stateproof.ParseKeptAnswer(line); !bytes.Contains(kept, line) {
			t.Fatalf("not reported: %+v to %+v", s, s.Question)
		}
	}
	if body := n.Get("/v1/audits").Body; !bytes.HasPrefix(body, confirmed) || !bytes.Contains(body, []byte("auditor/test")) {
		t.Errorf("the confirmation %s became %s", confirmed, body)
	}

	// Someone who knows only a later key gets no verdict until the earlier one is added, for each form of a log.
	keys.MustRun("signing", "rotate", "--overlap", "0s")
	earlier, later := verifier, strings.TrimSpace(string(n.Get("/checkpoint/key").Body))
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err = w.Write(kept)
	testkit.NoError(t, cmp.Or(err, w.Close()))
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(kept)
	for _, text := range [][]byte{kept, compressed.Bytes(), wide} {
		state, verifier = state+"x", later
		testkit.NoError(t, os.WriteFile(log, text, 0o600))
		run(1, "add it with --verifier-key")
		verifier = earlier
		run(5, "There may be more")
	}
}

// TestAuditOfConcurrentAnswers checks that writes and index changes during a read cause no finding.
func TestAuditOfConcurrentAnswers(t *testing.T) {
	t.Parallel()
	n, log := e2e.Start(t, e2e.Options{}), filepath.Join(t.TempDir(), "answers")
	n.Put("d/0", `{"tag":"a"}`)
	c := e2e.VerifyingClient(t, n.URL(""), strings.TrimSpace(string(n.Get("/checkpoint/key").Body)), client.Options{SignedAnswers: true, AnswerLog: log})
	ctx, stop := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for ctx.Err() == nil { // Calls fail while there is no index, and at the end.
				_, _ = c.Put(ctx, "d/0", []byte(`{"tag":"a"}`), client.PutOptions{})
				_, _ = c.Get(ctx, "d/0", client.GetOptions{Version: client.AsOfTime(time.Now().Add(time.Second))})
				_, _ = c.Put(ctx, "d/1", []byte(`{"tag":"a"}`), client.PutOptions{})
				for range c.Query(ctx, "by-tag", client.QueryOptions{}) {
				}
			}
		})
	}
	for range 6 {
		n.CLI(0, "index", "add", "by-tag", "--prefix", "d/", "--field", "tag")
		n.Do("DELETE", "/v1/admin/indexes/by-tag", nil)
	}
	stop()
	callers.Wait()
	out := n.CLI(0, "audit", "--answers", log)
	wantText(t, out, "kept answers", "all holds")
}

func randomQuestion(rnd *rand.Rand, size uint64, micros int64, indexName string) *stateproof.Question {
	key := func() []byte { return fmt.Append(nil, e2e.Pick(rnd, "d/a/", "d/c/"), rnd.IntN(9)) }
	q := &stateproof.Question{Kind: stateproof.AskKeys + stateproof.QuestionKind(rnd.IntN(5)), Limit: e2e.Pick[uint64](rnd, 2, 7, 1000),
		AsOf: e2e.Pick(rnd, 0, 1+rnd.Uint64N(size)), Key: key(), First: e2e.Pick(rnd, 0, rnd.Uint64N(size)),
		Keys: []stateproof.KeyAt{{Key: string(key())}, {Key: string(key()), Before: rnd.Uint64N(size)}}, Time: micros,
		Span: stateproof.Span{Start: e2e.Pick(rnd, nil, key()), End: e2e.Pick(rnd, nil, key())}, Index: indexName, Eq: e2e.Pick(rnd, nil, []string{"a"})}
	if q.ByTime = q.AsOf == 0 && rnd.IntN(3) == 0; q.Kind == stateproof.AskRange || q.Kind == stateproof.AskQuery {
		q.Reverse, q.Superseded = rnd.IntN(2) == 0, rnd.IntN(2) == 0
	}
	return q
}

// falsify returns false variants of a true statement.
func falsify(truth stateproof.Statement) (lies []stateproof.Statement) {
	var s stateproof.Statement
	add := func(applies bool, edit func()) {
		if s = truth; applies {
			s.Results, s.Leaves = slices.Clone(s.Results), slices.Clone(s.Leaves)
			edit()
			lies = append(lies, s)
		}
	}
	n, kind := len(truth.Leaves), truth.Question.Kind
	isList, isQuery := kind != stateproof.AskKeys, kind == stateproof.AskQuery
	add(true, func() { s.Checkpoint.Root[0]++ })
	add(true, func() { s.Size++ })
	add(truth.Size > 0, func() { s.Size-- })
	add(n > 0, func() { s.Leaves[n-1][0]++ })
	add(n > 0 && !isList, func() { s.Results, s.Leaves = make([]uint64, len(s.Results)), nil })
	add(n > 1 && isList, func() { s.Results, s.Leaves = s.Results[1:], s.Leaves[1:] })
	add(n > 0 && isList && (isQuery || !truth.More), func() { s.Results, s.Leaves = s.Results[:n-1], s.Leaves[:n-1] })
	add(n > 0, func() { s.Results, s.Leaves = append(s.Results, slices.Max(s.Results)), append(s.Leaves, s.Leaves[0]) })
	add(n > 1 && isList, func() { slices.Reverse(s.Results); slices.Reverse(s.Leaves) })
	add(truth.More, func() { s.More, s.Cursor = false, nil })
	add(isQuery, func() { s.Definition = bytes.Replace(s.Definition, []byte("text"), []byte("time"), 1) })
	add(isQuery, func() { s.Supplement += 2 })
	add(isQuery && truth.Size > 0, func() { s.Supplement, s.Uncovered, s.Exact = 0, 0, true })
	add(isQuery && len(truth.Question.Cursor) == 0, func() { s.Uncovered++ })
	return lies
}

// TestAuditResumesAfterIndexChanges checks that the server's lists by prefix have all that the auditor needs
// to count an index's rows, also for an index of the whole ledger with its access keys and encrypted values.
func TestAuditResumesAfterIndexChanges(t *testing.T) {
	t.Parallel()
	n := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	keys := e2e.Protect(t, n)
	audit := func() string { return keys.MustRun("audit", "--state", filepath.Join(keys.Dir, "state")) }
	keys.MustRun("put", "d/old", `{"tag":"a"}`)
	audit()
	for i, change := range [][]string{
		{"put", "d/personal", `{"tag":"b"}`, "--subject", "ann"},
		{"index", "add", "by-tag", "--prefix", "d/", "--field", "tag"},
		{"index", "add", "everything", "--field", "tag"},
		{"index", "drop", "by-tag"},
		{"index", "drop", "everything"},
	} {
		keys.MustRun(change...)
		keys.MustRun("put", fmt.Sprint("d/", i), `{"tag":"a"}`)
		wantText(t, audit(), "entries were audited; --all reads them again", "all holds")
	}
}

// TestAuditBehindFaultyProxy checks that a proxy's maintenance page is neither a finding nor a success.
func TestAuditBehindFaultyProxy(t *testing.T) {
	t.Parallel()
	n, dir := e2e.Start(t, e2e.Options{}), t.TempDir()
	n.Put("a", "")
	args := []string{"audit", "--state", filepath.Join(dir, "state"), "--cosign", filepath.Join(dir, "key")}
	n.CLI(0, "audit", "keygen", "test", "--to", args[4])
	n.CLI(0, args...)
	for target, status := range map[string]int{"/v1/proof/consistency": 1, "/v1/audits": 1, "keys_only": 0} {
		n.Put("a", "")
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.RequestURI, target) {
				fmt.Fprint(w, "<h1>Maintenance</h1>")
				return
			}
			testkit.NewProxy(&url.URL{Scheme: "http", Host: n.Addr}).ServeHTTP(w, r)
		}))
		if code, out, stderr := e2e.Run(t, nil, "scribe", append(args, "--endpoint", proxy.URL)...); code != status || strings.Contains(out, "all holds") {
			t.Errorf("%s: exit %d, want %d\n%s%s", target, code, status, out, stderr)
		}
		proxy.Close()
	}
}
