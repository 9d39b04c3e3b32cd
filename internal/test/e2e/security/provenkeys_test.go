package security

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func isUnknownAndRefused(err error) bool {
	return client.Refused(err) && errors.As(err, new(*client.OutcomeUnknownError)) &&
		!client.IsCode(err, client.CodeKeyNotFound, client.CodePreconditionFailed)
}

func TestReplayedReceiptsAreRejected(t *testing.T) {
	t.Parallel()
	s, ctx := e2e.Start(t, e2e.Options{}), t.Context()
	ops := []client.BatchOp{{Op: client.OpPut, Key: "door", Value: []byte("locked"), ContentType: " text/plain\t"}}
	put := func(o client.PutOptions) func(*client.Client) error {
		return func(c *client.Client) error { _, err := c.Put(ctx, "door", []byte("locked"), o); return err }
	}
	keys := 0
	for name, write := range map[string]func(*client.Client) error{
		"put":        put(client.PutOptions{ContentType: " text/plain "}),
		"proven put": put(client.PutOptions{Prove: true}),
		"put with the caller's key": func(c *client.Client) error {
			keys++
			return put(client.PutOptions{Prove: true, IdempotencyKey: fmt.Sprint(keys)})(c)
		},
		"upload": func(c *client.Client) error {
			_, err := c.PutReader(ctx, "door", io.MultiReader(strings.NewReader("locked")), client.PutOptions{})
			return err
		},
		"delete": func(c *client.Client) error {
			s.Put("door", "open")
			_, err := c.Delete(ctx, "door", client.DeleteOptions{Prove: true})
			return err
		},
		"batch":        func(c *client.Client) error { _, err := c.Batch(ctx, ops, ""); return err },
		"proven batch": func(c *client.Client) error { _, err := c.BatchProven(ctx, ops, ""); return err },
		"writer": func(c *client.Client) error {
			w := c.NewWriter(nil)
			return errors.Join(w.Write(ctx, ops[0]), w.Flush(ctx))
		},
	} {
		c, m := e2e.MeddledClient(t, s, client.Options{})
		m.ReplayWrites(t)
		if err := write(c); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := write(c); !isUnknownAndRefused(err) {
			t.Errorf("%s, replayed to the same client: %v", name, err)
		}
		// A client that has only seen a later checkpoint must notice too, unless it chose the key.
		if _, err := c.Get(ctx, "door", client.GetOptions{}); err != nil && name != "delete" {
			t.Errorf("reading after %s: %v", name, err)
		}
		other, n := e2e.MeddledClient(t, s, client.Options{Pin: c.Pin()})
		n.Answer = m.Answer
		if err := write(other); !isUnknownAndRefused(err) && name != "put with the caller's key" {
			t.Errorf("%s, replayed to another client: %v", name, err)
		}
	}
}

func TestRetryWithCallersKeyGetsOldReceipt(t *testing.T) {
	t.Parallel()
	s, ctx := e2e.Start(t, e2e.Options{}), t.Context()
	c, _ := e2e.MeddledClient(t, s, client.Options{})
	o := client.PutOptions{Prove: true, IdempotencyKey: "payment-1", If: client.IfAbsent()}
	first, err := c.Put(ctx, "a", []byte("1"), o)
	if err != nil || first.Repeated || first.Proven.Guarantee != client.Current {
		t.Fatalf("%+v, %v", first, err)
	}
	if _, err := c.Put(ctx, "a", []byte("2"), client.PutOptions{Prove: true}); err != nil {
		t.Fatal(err)
	}
	restarted, _ := e2e.MeddledClient(t, s, client.Options{Pin: c.Pin()})
	for _, c := range []*client.Client{c, restarted} {
		if again, err := c.Put(ctx, "a", []byte("1"), o); err != nil || again.Seq != first.Seq || !again.Repeated || again.Proof == "" {
			t.Errorf("%+v, %v", again, err)
		}
	}
}

func TestAlteredWritesAreRejected(t *testing.T) {
	t.Parallel()
	s, ctx := e2e.Start(t, e2e.Options{}), t.Context()
	s.Put("a", "0")
	s.Put("a", "1")
	c, m := e2e.MeddledClient(t, s, client.Options{})
	for header, o := range map[string]client.PutOptions{
		"Content-Type":                {ContentType: "text/plain"},
		"If-Match":                    {If: client.IfSeq(0), Prove: true},
		"If-None-Match":               {If: client.IfAbsent(), Prove: true},
		"X-Scribe-If-Unchanged-Since": {If: client.IfUnchangedSince(1), Prove: true},
	} {
		m.Answer = func(r *http.Request) *http.Response { r.Header.Del(header); return nil }
		if _, err := c.Put(ctx, "a", []byte("x"), o); !isUnknownAndRefused(err) {
			t.Errorf("without %s: %v", header, err)
		}
	}
	m.Answer = func(r *http.Request) *http.Response {
		if r.Method == http.MethodPost {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(bytes.Replace(body, []byte("100"), []byte("900"), 1)))
		}
		return nil
	}
	if _, err := c.BatchProven(ctx, []client.BatchOp{{Op: client.OpPut, Key: "b", Value: []byte("100")}}, ""); !isUnknownAndRefused(err) {
		t.Errorf("a batch with another value: %v", err)
	}
}

func TestRejectionsAreProven(t *testing.T) {
	t.Parallel()
	s, ctx := e2e.Start(t, e2e.Options{}), t.Context()
	s.Put("live", "1")
	writes := func(c *client.Client, deleted, created string) (errs [5]error) {
		_, errs[0] = c.Delete(ctx, deleted, client.DeleteOptions{})
		_, errs[1] = c.Batch(ctx, []client.BatchOp{{Op: client.OpDelete, Key: deleted}}, "")
		w := c.NewWriter(nil)
		errs[2] = errors.Join(w.Write(ctx, client.BatchOp{Op: client.OpDelete, Key: deleted}), w.Flush(ctx))
		_, errs[3] = c.Put(ctx, created, nil, client.PutOptions{If: client.IfAbsent()})
		_, errs[4] = c.PutReader(ctx, created, io.MultiReader(strings.NewReader("x")), client.PutOptions{If: client.IfAbsent()})
		return errs
	}
	c, _ := e2e.MeddledClient(t, s, client.Options{})
	for i, err := range writes(c, "none", "live") {
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Proven.Guarantee != client.Current {
			t.Errorf("honest rejection %d: %v", i, err)
		}
	}
	for status, code := range map[int]client.Code{404: client.CodeKeyNotFound, 412: client.CodePreconditionFailed} {
		c, m := e2e.MeddledClient(t, s, client.Options{})
		m.Reject(status, code, "PUT", "DELETE", "POST")
		for i, err := range writes(c, "live", "none") {
			if !isUnknownAndRefused(err) {
				t.Errorf("false %d for write %d: %v", status, i, err)
			}
		}
		// A rejected request for the proof must not be mistaken for a rejection of the write.
		c, m = e2e.MeddledClient(t, s, client.Options{})
		m.Reject(status, code, "GET /v1/proof/")
		for i, err := range writes(c, "none", "live") {
			if !isUnknownAndRefused(err) || client.IsCode(err, code) {
				t.Errorf("%d for the proof of rejection %d: %v", status, i, err)
			}
		}
	}
	// The key is created between an honest rejection and its proof.
	c, m := e2e.MeddledClient(t, s, client.Options{})
	m.Answer = func(r *http.Request) *http.Response {
		if strings.HasPrefix(r.URL.Path, "/v1/proof/") {
			m.Answer = nil
			s.Put("late", "1")
		}
		return nil
	}
	if _, err := c.Delete(ctx, "late", client.DeleteOptions{}); err != nil {
		t.Errorf("a delete that races with a put: %v", err)
	}
	// The key is deleted between an honest rejection and its proof, and the write cannot be resent.
	c, m = e2e.MeddledClient(t, s, client.Options{})
	m.Answer = func(r *http.Request) *http.Response {
		if strings.HasPrefix(r.URL.Path, "/v1/proof/") {
			m.Answer = nil
			s.Do("DELETE", "/v1/kv/live", nil).WantStatus(200)
		}
		return nil
	}
	_, err := c.PutReader(ctx, "live", io.MultiReader(strings.NewReader("x")), client.PutOptions{If: client.IfAbsent()})
	if client.Refused(err) || !client.IsCode(err, client.CodePreconditionFailed) {
		t.Errorf("a put that races with a delete: %v", err)
	}
}

func TestAlteredLargeValueIsRefused(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	s.Put("large", strings.Repeat("v", 100_000))
	c, m := e2e.MeddledClient(t, s, client.Options{})
	m.Answer = func(r *http.Request) *http.Response {
		if !strings.HasPrefix(r.URL.Path, "/v1/kv/") {
			return nil
		}
		a := s.Get(r.URL.RequestURI())
		a.Body[0] ^= 1
		return &http.Response{StatusCode: a.Status, Header: a.Header, ContentLength: -1, Body: io.NopCloser(bytes.NewReader(a.Body))}
	}
	if _, err := c.Get(t.Context(), "large", client.GetOptions{}); !client.Refused(err) {
		t.Errorf("a value that does not match its digest: %v", err)
	}
}

// TestVerifiedLists lists a node, and an archive whose last segment has no record.
func TestVerifiedLists(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{Env: e2e.NoCompaction()})
	for _, key := range []string{"a/1", "a/2", "b"} {
		s.Put(key, "v")
		s.Seal()
	}
	s.Publish()
	node, archive := []string{"--endpoint", s.URL("")}, []string{"--bucket", filepath.Join(s.Dir, "cold")}
	for _, list := range []struct {
		args    string
		sources [][]string
	}{
		{"range --reverse", [][]string{node, archive}},
		{"range --as-of-seq 2", [][]string{node, archive}},
		{"range a/ --as-of-time 2100-01-01", [][]string{node, archive}},
		{"entries --prefix a/", [][]string{node, archive}},
		{"watch a/ --from 0 --limit 2", [][]string{node}},
	} {
		for _, source := range list.sources {
			args := slices.Concat(strings.Fields(list.args), source, []string{"--json"})
			_, want, _ := e2e.Run(t, nil, "scribe", args...)
			code, got, errs := e2e.Run(t, nil, "scribe", append(args, "--verifier-key", s.VerifierKey())...)
			if code != 0 || got != want || !strings.Contains(got, "a/2") {
				t.Errorf("scribe %s: exit %d, %s%s, want %s", args, code, got, errs, want)
			}
		}
	}
}

// A proxy that replays the last state cannot hide a write whose receipt had no proof.
func TestReadsCoverOwnWrites(t *testing.T) {
	t.Parallel()
	s, ctx := e2e.Start(t, e2e.Options{}), t.Context()
	s.Put("a", "old")
	c, m := e2e.MeddledClient(t, s, client.Options{UnprovenWrites: true})
	var proof []byte
	m.Answer = func(r *http.Request) *http.Response {
		if !strings.HasPrefix(r.URL.Path, "/v1/proof/latest/") {
			return nil
		}
		if proof == nil {
			resp, err := http.DefaultTransport.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			proof, _ = io.ReadAll(resp.Body)
		}
		return &http.Response{StatusCode: 200, Body: io.NopCloser(bytes.NewReader(proof))}
	}
	if _, err := c.Get(ctx, "a", client.GetOptions{}); err != nil {
		t.Fatal(err)
	}
	r, err := c.Put(ctx, "a", []byte("new"), client.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if v, err := c.Get(ctx, "a", client.GetOptions{}); !client.Refused(err) {
		t.Errorf("a replayed proof: %+v, %v", v, err)
	}
	m.Answer = nil
	if v, err := c.Get(ctx, "a", client.GetOptions{}); err != nil || v.Seq != r.Seq || v.Proven.AsOf <= r.Seq {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestReadsAreNotDowngradedToInclusion(t *testing.T) {
	t.Parallel()
	s, ctx := e2e.Start(t, e2e.Options{}), t.Context()
	k := e2e.Protect(t, s)
	limited := k.Add("orders", "--role", "writer", "--prefix", "orders/")
	neighbors := k.Add("neighbors", "--role", "reader", "--prefix", "orders/", "--neighbor-proofs")
	whole := k.Add("whole", "--role", "reader")
	s.Put("orders/1", "old")
	s.Put("orders/1", "new")
	read := func(c *client.Client) (got [3]client.Guarantee, errs [3]error) {
		for i, version := range []client.Selector{{}, client.AsOfTime(time.Now().Add(time.Hour))} {
			var v *client.Value
			if v, errs[i] = c.Get(ctx, "orders/1", client.GetOptions{Version: version}); v != nil {
				got[i] = v.Proven.Guarantee
			}
		}
		for e, err := range c.History(ctx, "orders/1", client.HistoryOptions{Values: true, PageSize: 1}) {
			if errs[2] = err; e != nil {
				got[2] = e.Proven.Guarantee
			}
		}
		return got, errs
	}
	for secret, want := range map[string]client.Guarantee{limited: client.Current, neighbors: client.Current, whole: client.Current} {
		for _, o := range []client.Options{{Key: secret}, {Header: http.Header{"Authorization": {"Bearer " + secret}}}} {
			c, _ := e2e.MeddledClient(t, s, o)
			if got, errs := read(c); got != [3]client.Guarantee{want, want, want} || errors.Join(errs[:]...) != nil {
				t.Errorf("proven %q, want %q: %v", got, want, errs)
			}
		}
	}
	strong := []string{"GET /v1/proof/latest", "GET /v1/proof/history", "GET /v1/proof/range", "POST /v1/proof/answer"}
	for name, meddle := range map[string]func(*e2e.Meddler){
		"403":                  func(m *e2e.Meddler) { m.Reject(403, client.CodeForbidden, strong...) },
		"403 without evidence": func(m *e2e.Meddler) { m.Reject(403, client.CodeForbidden, append(strong, "GET /v1/proof/access")...) },
		"an old server":        func(m *e2e.Meddler) { m.Reject(404, client.CodeNoRoute, append(strong, "GET /v1/proof/access")...) },
		"another's evidence": func(m *e2e.Meddler) {
			m.Reject(404, client.CodeNoRoute, "POST /v1/proof/answer")
			hide := m.Answer
			m.Answer = func(r *http.Request) *http.Response { r.Header.Set("Authorization", "Bearer "+limited); return hide(r) }
		},
	} {
		for _, secret := range []string{limited, neighbors, whole} {
			c, m := e2e.MeddledClient(t, s, client.Options{Key: secret})
			meddle(m)
			if got, errs := read(c); got != [3]client.Guarantee{} || errs[0] == nil || errs[1] == nil || errs[2] == nil {
				t.Errorf("%s: proven %q, %v", name, got, errs)
			}
		}
	}

	c, _ := e2e.MeddledClient(t, s, client.Options{Key: limited})
	if _, err := c.Get(ctx, "orders/none", client.GetOptions{}); !client.IsCode(err, client.CodeKeyNotFound) {
		t.Errorf("a missing key: %v", err)
	}
	if _, err := c.Get(ctx, "other", client.GetOptions{}); !client.IsCode(err, client.CodeForbidden) {
		t.Errorf("a key outside the prefix: %v", err)
	}
	if _, err := c.Put(ctx, "orders/1", nil, client.PutOptions{If: client.IfAbsent()}); !client.IsCode(err, client.CodePreconditionFailed) {
		t.Errorf("a failed condition: %v", err)
	}
	ops := []client.BatchOp{{Op: client.OpPut, Key: "orders/2", If: client.IfAbsent()}, {Op: client.OpDelete, Key: "orders/1"}}
	if r, err := c.BatchProven(ctx, ops, ""); err != nil || r.Proven.Guarantee != client.Current {
		t.Errorf("a batch: %+v, %v", r, err)
	}
}

// A writer stores a copy of the reader's access key entry, with a prefix added, and a proxy presents
// it as evidence.
func TestLookAlikeAccessKeyIsRejected(t *testing.T) {
	t.Parallel()
	s, ctx := e2e.Start(t, e2e.Options{}), t.Context()
	k := e2e.Protect(t, s)
	secret := k.Add("whole", "--role", "reader")
	admin, _ := e2e.MeddledClient(t, s, client.Options{Key: k.Secret("alice")})
	entry, err := admin.Get(ctx, "scribe/audit/keys/whole", client.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	value := bytes.Replace(entry.Data, []byte(`"role"`), []byte(`"prefixes":["a"],"role"`), 1)
	var proofs []string
	for _, key := range []string{"a", "a/keys/alice", "a/keys/whole"} {
		r, err := admin.Put(ctx, key, value, client.PutOptions{Prove: true})
		if err != nil {
			t.Fatal(err)
		}
		proofs = append(proofs, r.Proof)
	}
	e, err := admin.Verify(ctx, "scribe/audit/keys/alice", client.VerifyOptions{})
	if err != nil {
		t.Fatal(err)
	}
	genuine, _ := e.Portable()
	for _, first := range []string{proofs[1], genuine} {
		c, m := e2e.MeddledClient(t, s, client.Options{Key: secret})
		m.Reject(403, client.CodeForbidden, "GET /v1/proof/latest")
		forbid := m.Answer
		m.Answer = func(r *http.Request) *http.Response {
			if r.URL.Path != "/v1/proof/access" {
				return forbid(r)
			}
			body, _ := json.Marshal(map[string]any{"value_b64": value, "proof": proofs[2], "first_proof": first})
			return &http.Response{StatusCode: 200, Body: io.NopCloser(bytes.NewReader(body))}
		}
		if v, err := c.Get(ctx, "a", client.GetOptions{}); !client.Refused(err) {
			t.Errorf("%+v, %v", v, err)
		}
	}
}

func TestVerifiedCommands(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	k := e2e.Protect(t, s)
	key := strings.TrimSpace(k.MustRun("checkpoint", "--verifier-key"))
	for _, step := range [][2]string{
		{"put a/1 old --if-none-match *", `"guarantee":"current"`},
		{"put a/1 new", `"guarantee":"inclusion"`},
		{"get a/1", `"guarantee":"current"`},
		{"get a/1 --inclusion-only", `"guarantee":"inclusion"`},
		{"history a/1 --values", `"value":"old"`},
		{"del a/1", `"guarantee":"inclusion"`},
		{"put a/2 x", `"proven"`},
		{"del --prefix a/ --yes", `"deleted":1`},
	} {
		if out := k.MustRun(append(strings.Fields(step[0]), "--json", "--verifier-key", key)...); !strings.Contains(out, step[1]) {
			t.Errorf("scribe %s: %s", step[0], out)
		}
	}
}

// The evidence must work under another reserved prefix, after the first access key is revoked.
func TestOwnPrefixesWithAnotherReservedPrefix(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_ACCESS_RESERVED_PREFIX=system/"}})
	k := e2e.Protect(t, s)
	k.Use(k.Add("bob", "--role", "admin"))
	k.MustRun("key", "add", "orders", "--role", "reader", "--prefix", "orders/", "--to", k.File("orders"), "--access-key-file", k.File("bob"))
	k.MustRun("key", "revoke", "alice", "--access-key-file", k.File("bob"))
	s.Put("orders/1", "1")
	c, _ := e2e.MeddledClient(t, s, client.Options{Key: k.Secret("orders")})
	var keys []string
	for e, err := range c.Range(t.Context(), client.RangeOptions{}) { // beyond the prefixes, which the client must prove
		if err != nil || e.Proven.Guarantee != client.Current {
			t.Fatalf("%+v, %v", e, err)
		}
		keys = append(keys, e.Key)
	}
	if len(keys) != 1 || keys[0] != "orders/1" {
		t.Errorf("got %q, want orders/1", keys)
	}
}

// Neither an archive nor a node without the signing key can sort its last entries on demand.
func TestCurrentReadsWithoutSealing(t *testing.T) {
	t.Parallel()
	file, key := e2e.Keygen(t, "example.com/ledger")
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_SIGNING_KEY_FILE=" + file}})
	c, _ := e2e.MeddledClient(t, s, client.Options{})
	ops := []client.BatchOp{{Op: client.OpPut, Key: "a", Value: []byte("old")}, {Op: client.OpPut, Key: "a", Value: []byte("new")}}
	for i := range 3000 {
		ops = append(ops, client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("n", i)})
	}
	if _, err := c.BatchProven(t.Context(), ops, ""); err != nil {
		t.Fatal(err)
	}
	check := func(source ...string) string {
		for args, want := range map[string]string{"get a": "new", "get a --as-of-seq 0": "old", "history a --json --values": `"old"`, "get none": "key_not_found"} {
			if _, out, errs := e2e.Run(t, nil, "scribe", slices.Concat(strings.Fields(args), source, []string{"--verifier-key", key})...); !strings.Contains(out+errs, want) {
				return fmt.Sprintf("scribe %s %s: %s%s", args, source, out, errs)
			}
		}
		return ""
	}
	s.Stop()
	s = e2e.Start(t, e2e.Options{Dir: s.Dir})
	s.Put("n1", "unsigned")
	if failure := check("--endpoint", s.URL("")); failure != "" {
		t.Error(failure)
	}
	if code, out, _ := e2e.Run(t, nil, "scribe", "get", "n1", "--verifier-key", key, "--endpoint", s.URL("")); code == 0 {
		t.Errorf("an unsigned version was skipped: %q", out)
	}
	if code, _, errs := e2e.Run(t, nil, "scribe", "audit", "--verifier-key", key, "--endpoint", s.URL("")); code != 1 || !strings.Contains(errs, "no_signer") {
		t.Errorf("an audit that cannot reach the last entry: exit %d, %s", code, errs)
	}
	s.Stop()
	s = e2e.Start(t, e2e.Options{Dir: s.Dir, Env: []string{"SCRIBE_SIGNING_KEY_FILE=" + file}})
	c, _ = e2e.MeddledClient(t, s, client.Options{})
	if _, err := c.Seal(t.Context()); err != nil {
		t.Fatal(err)
	}
	e2e.Eventually(t, func() string {
		e2e.Run(t, nil, "scribe", "tier", "--endpoint", s.URL(""))
		return check("--bucket", filepath.Join(s.Dir, "cold"))
	})
}
