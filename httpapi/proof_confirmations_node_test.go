package httpapi_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/witness"
)

func newAuditor(t *testing.T, name string) *witness.Auditor {
	a, err := witness.NewAuditor(name, rand.Reader)
	testkit.NoError(t, err)
	a, err = witness.ParseAuditor(a.Secret() + "\r\n")
	testkit.NoError(t, err)
	return a
}

// confirm publishes an auditor's cosignature of the current checkpoint, after applying a replacement to its text.
func (c *caller) confirm(a *witness.Auditor, oldAndNew ...string) error {
	note, err := a.Cosign(strings.NewReplacer(oldAndNew...).Replace(c.want(200, "GET /checkpoint?current=1").body), time.Now())
	testkit.NoError(c.t, err)
	return c.connect(client.Options{Key: c.secret}, nil).PublishAudit(c.t.Context(), a.Verifier(), note)
}

func TestResultsAreAuditedOnceConfirmed(t *testing.T) {
	root, auditor := startNode(t).as("root", "admin", ""), newAuditor(t, "acme")
	app, outsider, other := root.as("app", "writer", `,"tenant":"t"`), root.as("outsider", "auditor", ""), root.as("other", "reader", "")
	for _, n := range []*caller{root, app} {
		root.want(201, "PUT /v1/kv/t/a 1")
		c := n.connect(client.Options{Key: n.secret, Verifiers: n.verifiers()}, nil)
		v, err := c.Get(t.Context(), "t/a", client.GetOptions{})
		testkit.NoError(t, err)
		size := root.node.Ledger().NextSeq()
		for _, want := range []bool{false, true} {
			if got, err := c.Audited(t.Context(), v.Proven, auditor.Verifier()); err != nil || got.Entries != want || got.Complete != (want && n == root) {
				t.Errorf("got %+v, %v, want a confirmation: %t", got, err, want)
			}
			testkit.NoError(t, root.confirm(auditor))
			for range 20 { // Neither keys of the same name, nor many of them, affect the auditor's.
				testkit.NoError(t, other.confirm(newAuditor(t, "acme")))
			}
		}
		v.Proven.Checkpoint.Root[0]++
		if got, err := c.Audited(t.Context(), v.Proven, auditor.Verifier()); got.Entries || !client.Refused(err) || root.node.Ledger().NextSeq() != size {
			t.Errorf("another history: %+v, %v, with %d new entries", got, err, root.node.Ledger().NextSeq()-size)
		}
	}
	root.want(200, "POST /v1/admin/signing/rotate")
	state := root.node.Ledger().Signing()
	if stored, err := sign.Decode(state.Encode()); err != nil || !stored.Equal(state) || len(stored.Audits) != 5 {
		t.Errorf("after a rotation: %+v, %v", stored, err)
	}
	if err := root.confirm(auditor, fmt.Sprintf("\n%d\n", root.node.Ledger().NextSeq()), "\n2\n"); !client.IsCode(err, client.CodeBadRequest) {
		t.Errorf("a false root: %v", err)
	}
	if !client.IsCode(app.confirm(auditor), client.CodeForbidden) || !client.IsCode(outsider.confirm(auditor), client.CodeForbidden) {
		t.Error("an access key that cannot audit has published a confirmation")
	}
}

func TestConfirmedEvidenceRevealsNoMore(t *testing.T) {
	root, auditor := startNode(t).as("root", "admin", ""), newAuditor(t, "acme")
	app := root.as("app", "writer", `,"tenant":"t","manage_subjects":true`)
	app.want(201, "PUT /v1/kv/t/a 1", "X-Scribe-Subject: ann")
	app.want(200, `POST /v1/admin/subjects/erase {"subject":"ann"}`, "Content-Type: application/json")
	l, waits := root.node.Ledger(), 0
	c := app.connect(client.Options{Key: app.secret, Verifiers: app.verifiers(), Sleep: func(context.Context, time.Duration) error {
		for waits++; l.NextSeq() < 65; { // The first confirmation ends with a subtree of one entry.
			root.want(201, "PUT /v1/kv/rival 7")
		}
		return root.confirm(auditor)
	}}, nil)
	f, err := c.MakeEvidence(t.Context(), client.EvidenceOptions{Prefix: "t/", Auditor: auditor.Verifier()})
	testkit.NoError(t, err)
	rival, err := l.Get([]byte("rival"), ledger.Selector{})
	if testkit.NoError(t, err); waits != 2 || reveals(f.JSON(), ledger.WithLeaf(rival).Leaf[:], 1) {
		t.Errorf("after %d confirmations:\n%s", waits, f.JSON())
	}
	page, err := f.HTML()
	testkit.NoError(t, err)
	f, err = client.CheckEvidence(page, app.verifiers()...)
	testkit.NoError(t, err)
	if got, err := f.ConfirmedBy(auditor.Verifier()); err != nil || !got.Complete || !f.Records[0].Erased {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, err := f.ConfirmedBy(newAuditor(t, "acme").Verifier()); got.Entries || !errors.Is(err, client.ErrNotAudited) {
		t.Errorf("another key of the same name: %+v, %v", got, err)
	}
	later, err := c.MakeEvidence(t.Context(), client.EvidenceOptions{Prefix: "t/", History: true})
	testkit.NoError(t, err)
	_, audit, _ := strings.Cut(string(f.JSON()), `"audit":`)
	if _, err := client.CheckEvidence(fmt.Appendf(nil, `%s,"audit":%s`, bytes.TrimSuffix(later.JSON(), []byte("}\n")), audit), app.verifiers()...); !client.Refused(err) ||
		!strings.Contains(err.Error(), "not in the confirmed checkpoint") {
		t.Errorf("the confirmation of another file: %v", err)
	}
}

// forgeFile returns a file of one record with another value, or none if that is empty, as any member can
// record it without the signing key.
func (c *caller) forgeFile(file, value string) string {
	var doc map[string]any
	s, err := verify.CheckStatement(file)
	testkit.NoError(c.t, errors.Join(err, json.Unmarshal([]byte(file), &doc)))
	x, r, shown := s.Extract, s.Records[0].Record, doc["records"].([]any)[0].(map[string]any)
	r.ValueHash = sha256.Sum256([]byte(value))
	leaf, _ := tlog.AppendRecord(nil, &r)
	if x.Root, doc["leaves"], shown["value"], shown["value_sha256"] = r.LeafHash(), [][]byte{leaf}, value, r.ValueHash.String(); value == "" {
		x.Root, x.Count, doc["leaves"], doc["records"] = merkle.EmptyRoot(), 0, []any{}, []any{}
	}
	seq, err := c.node.RecordExtract(c.t.Context(), x, 1)
	testkit.NoError(c.t, err)
	signed, err := c.node.Covering(c.t.Context(), seq+1)
	testkit.NoError(c.t, err)
	p, err := prove.New(c.node.Ledger()).Prove(x.Key(), ledger.Selector{}, func(uint64) (sign.Signed, error) { return signed, nil })
	testkit.NoError(c.t, err)
	doc["extract"] = map[string]any{"record": p.Record, "index": seq, "proof": json.RawMessage(jsonenc.AppendHashes(nil, p.Inclusion))}
	doc["checkpoint"], doc["id"] = signed.Note, s.Claim.ID(&signed.Checkpoint).String()
	forged, _ := json.Marshal(doc)
	return string(forged)
}

func TestEvidenceIsComparedWithAVerifiedRead(t *testing.T) {
	n, began := startNode(t), time.Now()
	n.want(201, "PUT /v1/kv/t/a 1000")
	for _, value := range []string{"1000", "9999", ""} {
		c := n.connect(client.Options{Verifiers: n.verifiers()}, transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path != "/v1/proof/evidence" {
				return n.http.Transport.RoundTrip(r)
			}
			return liar{node: n, response: func(_ string, m *message) { m.body = n.forgeFile(m.body, value) }}.RoundTrip(r)
		}))
		for _, o := range []client.EvidenceOptions{{Prefix: "t/"}, {Prefix: "t/", History: true}, {Start: "g", End: "u", FromTime: began.Add(-time.Hour)}} {
			if _, err := c.MakeEvidence(t.Context(), o); value == "1000" && err != nil || value != "1000" && !strings.Contains(fmt.Sprint(err), "a verified read") {
				t.Errorf("%q in %+v: %v", value, o, err)
			}
		}
	}
}

func TestLaterVersionsAreNotViolations(t *testing.T) {
	_, evidenceErr := client.CheckEvidence([]byte(`{"claim":7,"format":"scribe-evidence-v100"}`))
	_, otherErr := client.CheckEvidence([]byte(`{"format":"scribe-erasure-receipt-v2"}`))
	_, portableErr := client.CheckPortable("c2sp.org/tlog-proof@v2\n")
	for _, err := range []error{evidenceErr, otherErr, portableErr} {
		if !errors.Is(err, client.ErrClientTooOld) || !strings.Contains(err.Error(), "upgrade to check this") {
			t.Error(err)
		}
	}
}
