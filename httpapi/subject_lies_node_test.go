package httpapi_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A liar is a proxy in front of a real node. Each of its functions may be nil.
type liar struct {
	node     *caller
	request  func(r *http.Request, body string) string
	response func(path string, m *message)
}

// A message is a response that a liar can edit.
type message struct {
	status int
	header http.Header
	body   string
}

func (l liar) RoundTrip(r *http.Request) (*http.Response, error) {
	if r = r.Clone(r.Context()); strings.Contains(r.Header.Get("Accept"), listwire.MediaType) {
		r.Header.Del("Accept") // The lies edit lists in JSON.
	}
	if l.request != nil && r.Body != nil {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		edited := l.request(r, string(body))
		r.Body, r.ContentLength = io.NopCloser(strings.NewReader(edited)), int64(len(edited))
	}
	if r.URL.Path == "/v1/proof/state" { // The lies are about JSON. TestLiesInStateProofs has the others.
		return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody, Request: r}, nil
	}
	honest, err := l.node.http.Transport.RoundTrip(r)
	if err != nil || l.response == nil {
		return honest, err
	}
	defer honest.Body.Close()
	body, err := io.ReadAll(honest.Body)
	m := &message{honest.StatusCode, honest.Header, string(body)}
	m.header.Del("Content-Length")
	m.header.Del("Repr-Digest")
	l.response(r.URL.Path, m)
	w := httptest.NewRecorder()
	maps.Copy(w.Header(), m.header)
	w.WriteHeader(m.status)
	w.Body.WriteString(m.body)
	return w.Result(), err
}

func (m *message) replace(pattern, with string) {
	m.body = regexp.MustCompile(pattern).ReplaceAllString(m.body, with)
}

// callErased makes every response call the value of a subject erased.
func (m *message) callErased(path, subjectID string) {
	if strings.HasPrefix(path, "/v1/kv/") {
		m.status, m.body = http.StatusGone, `{"code":"erased"}`
		m.header.Set("Content-Type", "application/problem+json")
		m.header.Set("X-Scribe-Subject-Id", subjectID)
	} else if strings.Contains(m.body, "secret") || strings.Contains(m.body, "c2VjcmV0") {
		m.replace(`,"(subject_id|subject|salt)":"[^"]*"`, "")
		m.replace(`,"(value":"secret|data":"c2VjcmV0)"`, `,"subject_id":"`+subjectID+`","erased":true`)
	}
}

func parseID(t *testing.T, text string) erasure.SubjectID {
	id, err := erasure.ParseSubjectID(text)
	testkit.NoError(t, err)
	return id
}

// readsOf returns the calls that read the value of a key, which must have one version.
func readsOf(ctx context.Context, key string) map[string]func(*client.Client) error {
	errOf := func(_ any, err error) error { return err }
	return map[string]func(*client.Client) error{
		"Get":      func(c *client.Client) error { return errOf(c.Get(ctx, key, client.GetOptions{})) },
		"included": func(c *client.Client) error { return errOf(c.Get(ctx, key, client.GetOptions{InclusionOnly: true})) },
		"GetMany":  func(c *client.Client) error { return errOf(c.GetMany(ctx, []string{key}, client.GetOptions{})) },
		"Verify":   func(c *client.Client) error { return errOf(c.Verify(ctx, key, client.VerifyOptions{})) },
		"Tx": func(c *client.Client) error {
			return c.Transact(ctx, func(tx *client.Tx) error { return errOf(tx.Get(key)) })
		},
		"Range": func(c *client.Client) error {
			return errOf(describeList(c.Range(ctx, client.RangeOptions{Prefix: key}), 0))
		},
		"reverse": func(c *client.Client) error {
			return errOf(describeList(c.Range(ctx, client.RangeOptions{Prefix: key, Reverse: true}), 0))
		},
		"History": func(c *client.Client) error {
			return errOf(describeList(c.History(ctx, key, client.HistoryOptions{Values: true}), 0))
		},
		"Entries": func(c *client.Client) error {
			return errOf(describeList(c.Entries(ctx, client.EntriesOptions{Prefix: key}), 0))
		},
		"evidence": func(c *client.Client) error {
			return errOf(c.MakeEvidence(ctx, client.EvidenceOptions{Prefix: key, PartialPrefix: true}))
		},
	}
}

// forgeReceipt returns a receipt from a ledger whose only entry is the erasure of a subject.
func forgeReceipt(t *testing.T, genuine *client.ErasureReceipt, subjectID string, key *sign.Key) string {
	r := genuine.Record
	r.Seq, r.Key = 0, erasure.StatusKey(parseID(t, subjectID))
	record, err := tlog.AppendRecord(nil, &r)
	testkit.NoError(t, err)
	note, err := sign.Checkpoint(&tlog.Checkpoint{Origin: key.Origin(), Size: 1, Root: r.LeafHash()}, key)
	testkit.NoError(t, err)
	proof, err := (&tlog.Proof{Extra: record, Checkpoint: note}).Text()
	testkit.NoError(t, err)
	forged, err := json.Marshal(map[string]string{"format": "scribe-erasure-receipt-v1", "subject_id": subjectID, "proof": proof,
		"status": string(erasure.Status{Erased: 1, Destroyed: 1}.Encode()), "verifier_key": key.Verifier()})
	testkit.NoError(t, err)
	_, err = client.CheckErasureReceipt(forged, key.Verifier())
	testkit.NoError(t, err)
	return string(forged)
}

func TestClientCatchesLiesAboutValues(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	honest := n.connect(client.Options{}, nil)
	put := func(key, subject string) string {
		_, err := honest.Put(ctx, key, []byte("secret"), client.PutOptions{Subject: subject})
		testkit.NoError(t, err)
		v, err := honest.Get(ctx, key, client.GetOptions{})
		testkit.NoError(t, err)
		return v.SubjectID
	}
	put("plain", "")
	alice, bob := put("old", "alice"), put("bob", "bob")
	receipt, err := honest.Erase(ctx, client.Subject{Name: "alice"})
	testkit.NoError(t, err)
	put("new", "alice")
	_, err = honest.Seal(ctx)
	testkit.NoError(t, err)
	stranger, err := sign.NewKey(receipt.Checkpoint.Origin, rand.Reader)
	testkit.NoError(t, err)
	traitor, err := sign.NewKey(receipt.Checkpoint.Origin, rand.Reader)
	testkit.NoError(t, err)
	trust := client.Options{Verifiers: append(n.verifiers(), traitor.Verifier())}

	// erased calls a value erased, and answers with the given receipt unless that is empty.
	erased := func(subjectID, receipt string) func(string, *message) {
		return func(path string, m *message) {
			if m.callErased(path, subjectID); receipt != "" && strings.HasPrefix(path, "/v1/proof/erasure/") {
				m.status, m.body = http.StatusOK, receipt
			}
		}
	}
	setField := func(field, header, value string) func(string, *message) {
		return func(_ string, m *message) {
			m.replace(`"`+field+`":"[^"]*"`, `"`+field+`":"`+value+`"`)
			m.header.Set(header, value)
		}
	}
	for _, lie := range []struct {
		name, key string
		tell      func(path string, m *message)
		reason    string // a pattern
	}{
		{"none", "new", func(string, *message) {}, ""},
		{"plaintext", "bob", func(_ string, m *message) { m.replace(`\bsecret\b`, "public"); m.replace(`"c2VjcmV0"`, `"cHVibGlj"`) }, "commitment|not the value"},
		{"subject", "bob", setField("subject", "X-Scribe-Subject", "eve"), "commitment|not the value"},
		{"salt", "bob", setField("salt", "X-Scribe-Salt", strings.Repeat("A", 43)+"="), "commitment|not the value"},
		{"subject id", "bob", setField("subject_id", "X-Scribe-Subject-Id", alice), "subject id|not the value|differs"},
		{"encrypted value as a plain one", "bob", func(_ string, m *message) {
			m.replace(`,"(subject_id|subject|salt)":"[^"]*"`, "")
			m.header.Del("X-Scribe-Subject")
		}, "subject|not the value|differs"},
		{"plain value as an encrypted one", "plain", func(_ string, m *message) {
			m.replace(`,"(value":"secret|data":"c2VjcmV0)"`, `$0,"subject":"bob"`)
			m.header.Set("X-Scribe-Subject", "bob")
		}, "not encrypted|not the value|unexpected"},
		{"plain value erased", "plain", erased(alice, ""), "not encrypted|not the value|differs"},
		{"erased without a receipt", "bob", erased(bob, ""), "no receipt|does not prove"},
		{"erased as another subject", "bob", erased(alice, ""), "subject id|not the value|differs"},
		{"receipt of another subject", "bob", erased(bob, string(receipt.JSON())), "is for subject|does not prove"},
		{"receipt of an earlier generation", "new", erased(alice, ""), "does not cover|does not prove"},
		{"receipt of another ledger", "bob", erased(bob, forgeReceipt(t, receipt, bob, stranger)), "not by a trusted key|does not prove"},
		{"receipt of a fork", "bob", erased(bob, forgeReceipt(t, receipt, bob, traitor)), "not the one seen before|does not prove"},
		{"erased in place of a proof", "bob", func(_ string, m *message) { m.callErased("/v1/kv/", bob) }, "does not answer the request"},
	} {
		for name, read := range readsOf(ctx, lie.key) {
			c := n.connect(trust, liar{node: n, response: lie.tell})
			if lie.key == "new" { // A remembered receipt must not cover the next generation.
				if _, err := c.Get(ctx, "old", client.GetOptions{}); !client.IsCode(err, client.CodeErased) {
					t.Fatalf("%s: the erased value: %v", lie.name, err)
				}
			}
			switch err := read(c); {
			case lie.reason == "" && err == nil:
			case lie.reason == "" || !client.Refused(err) || client.IsCode(err, client.CodeErased) || !regexp.MustCompile(lie.reason).MatchString(err.Error()):
				t.Errorf("%s: %s: got %v, want %q", lie.name, name, err, lie.reason)
			}
		}
	}
}

func TestClientCatchesAlteredWrites(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	trust := client.Options{Verifiers: n.verifiers()}
	ops := []client.BatchOp{{Op: client.OpPut, Key: "a", Subject: "carol"}, {Op: client.OpPut, Key: "b", Value: []byte("secret"), Subject: "alice"}}
	writes := map[string]func(*client.Client) error{
		"Put": func(c *client.Client) error {
			_, err := c.Put(ctx, "b", []byte("secret"), client.PutOptions{Subject: "alice"})
			return err
		},
		"Batch": func(c *client.Client) error {
			_, err := c.Batch(ctx, ops, "")
			return err
		},
		"Writer": func(c *client.Client) error {
			w := c.NewWriter(nil)
			return errors.Join(w.Write(ctx, ops[0]), w.Write(ctx, ops[1]), w.Flush(ctx))
		},
	}
	for i, lie := range []struct {
		reason string
		alter  func(r *http.Request, body string) string
	}{
		{"stored without its subject", func(r *http.Request, body string) string {
			r.Header.Del("X-Scribe-Subject")
			r.URL.Path = strings.Replace(r.URL.Path, "/erasable/", "/kv/", 1)
			return strings.Replace(body, `,"subject":"alice"`, "", 1)
		}},
		{"another value or subject", func(r *http.Request, body string) string {
			if r.Method == http.MethodPut {
				r.Header.Set("X-Scribe-Subject", "eve")
			}
			return strings.Replace(body, "alice", "eve", 1)
		}},
		{"another value or subject", func(_ *http.Request, body string) string { return strings.Replace(body, "secret", "public", 1) }},
	} {
		for name, write := range writes {
			err := write(n.connect(trust, liar{node: n, request: lie.alter}))
			if !client.Refused(err) || !errors.As(err, new(*client.OutcomeUnknownError)) || !strings.Contains(err.Error(), lie.reason) {
				t.Errorf("%d: %s: got %v, want %q", i, name, err, lie.reason)
			}
		}
	}
}

func TestClientCatchesFalseErasures(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	var earlier string // the response to the erasure of alice
	c := n.connect(client.Options{Verifiers: n.verifiers()}, liar{node: n, response: func(path string, m *message) {
		if strings.HasSuffix(path, "/erase") && earlier == "" {
			earlier = m.body
		} else if strings.HasSuffix(path, "/erase") {
			m.body = earlier
		}
	}})
	for i, step := range [][2]string{{"alice", "<nil>"}, {"alice", "an earlier erasure"}, {"bob", "another subject"}} {
		_, err := c.Put(ctx, "k", nil, client.PutOptions{Subject: step[0]})
		testkit.NoError(t, err)
		if _, err = c.Erase(ctx, client.Subject{Name: step[0]}); client.Refused(err) != (i > 0) || !strings.Contains(fmt.Sprint(err), step[1]) {
			t.Errorf("step %d: got %v, want %q", i, err, step[1])
		}
	}
}
