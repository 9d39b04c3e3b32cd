package client

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A vector is a test case that all SDKs share. sdk/testdata/README.md defines its fields.
type vector struct {
	Name, Proof, Reason  string
	Keys                 []string
	Reject, Inconclusive bool
	TooOld               bool `json:"too_old"`
	Want                 any
	Request              struct {
		Key       []byte  `json:"key_b64"`
		Start     []byte  `json:"start_b64"`
		End       []byte  `json:"end_b64"`
		Value     []byte  `json:"value_b64"`
		State     []byte  `json:"state_b64"`
		Seq       *uint64 `json:"seq,string"`
		MinAsOf   uint64  `json:"min_as_of,string"`
		FirstAsOf uint64  `json:"first_as_of,string"`
		AsOfSeq   *uint64 `json:"as_of_seq,string"`
		AsOfTime  *int64  `json:"as_of_time,string"`

		Question    []byte `json:"question_b64"`
		Record      []byte `json:"record_b64"`
		ContentType string `json:"content_type"`
		wireSubject

		From, To, Since string
		Changes         []string
		Page            bool
		Now             time.Time
	}

	t *testing.T
}

type vectorResult = map[string]any

func TestVectors(t *testing.T) {
	for kind, check := range map[string]func(*vector) (vectorResult, error){
		"checkpoint": (*vector).checkpoint, "inclusion": (*vector).inclusion, "portable": (*vector).portable,
		"consistency": (*vector).consistency, "latest": (*vector).latest, "history": (*vector).history,
		"range": (*vector).keyRange, "trust": (*vector).trust, "evidence": (*vector).evidence, "index": (*vector).index,
		"encrypted": (*vector).encrypted, "erasure": (*vector).erasure, "evidence_v2": (*vector).evidence, "answer": (*vector).signedAnswer,
	} {
		var vectors []*vector
		text, err := os.ReadFile("../sdk/testdata/" + kind + ".json")
		if err := cmp.Or(err, json.Unmarshal(text, &vectors)); err != nil || len(vectors) == 0 {
			t.Fatalf("%s has %d vectors: %v", kind, len(vectors), err)
		}
		for _, v := range vectors {
			v.t = t
			switch got, err := check(v); {
			case v.Reject && (err == nil || !strings.Contains(err.Error(), v.Reason)):
				t.Errorf("%s: %s: got %v, want an error with %q", kind, v.Name, err, v.Reason)
			case errors.Is(err, ErrClientTooOld) != v.TooOld:
				t.Errorf("%s: %s: got %v, but too_old is %t", kind, v.Name, err, v.TooOld)
			case v.Inconclusive && !isInconclusive(err):
				t.Errorf("%s: %s: %v is not inconclusive", kind, v.Name, err)
			case v.TooOld, v.Inconclusive, v.Reject && kind == "trust" && errors.Is(err, ErrInconclusive):
			case v.Reject && !Refused(err) && v.Request.State == nil:
				t.Errorf("%s: %s: %v is not a verification error", kind, v.Name, err)
			case !v.Reject && (err != nil || !reflect.DeepEqual(got, v.Want)):
				t.Errorf("%s: %s: got %v, %v\nwant %v", kind, v.Name, got, err, v.Want)
			}
		}
	}
}

// RoundTrip serves the vector's proof on every proof route, and its key changes.
func (v *vector) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.URL.Path == "/checkpoint/key/changes" {
		err := json.NewEncoder(w).Encode(map[string]any{"changes": v.Request.Changes})
		return w.Result(), err
	}
	if r.URL.Path == "/checkpoint" {
		w.Code = http.StatusNotFound
		return w.Result(), nil
	}
	_, err := w.WriteString(v.Proof)
	return w.Result(), err
}

// newClient returns a client that trusts the vector's keys, and whose server is the vector.
func (v *vector) newClient() *Client {
	c, err := New(nil, Options{Verifiers: v.Keys, HTTPClient: &http.Client{Transport: v}, Now: func() time.Time { return v.Request.Now }})
	if err != nil {
		v.t.Fatal(err)
	}
	return c
}

func describeCheckpoint(c tlog.Checkpoint) vectorResult {
	return vectorResult{"origin": c.Origin, "size": fmt.Sprint(c.Size), "root": c.Root.String()}
}

func describeRecord(r *tlog.Record) any {
	if r == nil {
		return nil
	}
	return vectorResult{"op": r.Op.String(), "seq": fmt.Sprint(r.Seq), "time": fmt.Sprint(r.Time),
		"key_b64": base64.StdEncoding.EncodeToString(r.Key), "content_type": r.ContentType, "principal": r.Principal,
		"value_size": fmt.Sprint(r.ValueSize), "value_sha256": r.ValueHash.String()}
}

func describeRecords(records []tlog.Record) []any {
	out := []any{}
	for _, r := range records {
		out = append(out, describeRecord(&r))
	}
	return out
}

func (v *vector) checkpoint() (vectorResult, error) {
	c, err := v.newClient().Accept(v.t.Context(), v.Proof)
	return vectorResult{"checkpoint": describeCheckpoint(c)}, err
}

func (v *vector) inclusion() (vectorResult, error) {
	r := &v.Request
	e, err := v.newClient().verifyIncluded(v.t.Context(), string(r.Key),
		VerifyOptions{Seq: r.Seq, Value: r.Value, HasValue: r.Value != nil, NoValue: true})
	if err != nil {
		return nil, err
	}
	return vectorResult{"checkpoint": describeCheckpoint(e.Checkpoint), "record": describeRecord(&e.Record)}, nil
}

func (v *vector) portable() (vectorResult, error) {
	e, err := CheckPortable(v.Proof, v.Keys...)
	if err == nil && v.Request.Value != nil {
		err = e.CheckValue(v.Request.Value)
	}
	return vectorResult{"checkpoint": describeCheckpoint(e.Checkpoint), "record": describeRecord(&e.Record)}, err
}

// encrypted checks a response as a list does. The portable API must agree about the plaintext.
func (v *vector) encrypted() (vectorResult, error) {
	p, err := CheckPortable(v.Proof, v.Keys...)
	if err != nil {
		return nil, err
	}
	c, err := v.Request.ToContent()
	if _, _, malformed := verify.EnvelopeOf(&p.Record); err != nil || malformed != nil {
		return nil, invalidProof("value", "%w", cmp.Or(err, malformed))
	}
	e := entryOf(&p.Record)
	e.Value, e.HasValue, e.SubjectID, e.Subject, e.Salt = v.Request.Value, true, c.SubjectID, c.Subject, c.Salt
	reader := v.newClient()
	if err := reader.values.checkEntry(v.t.Context(), reader.direct(), e, &p.Record, true); err != nil {
		return nil, err
	}
	if err := p.CheckPlaintext(e.Value, e.Subject, e.Salt); err != nil {
		v.t.Errorf("%s: %v", v.Name, err)
	}
	e.ContentType = v.Request.ContentType
	return vectorResult{"checkpoint": describeCheckpoint(p.Checkpoint), "record": describeRecord(&p.Record)}, e.matchFields(entryOf(&p.Record), true)
}

func (v *vector) erasure() (vectorResult, error) {
	r, err := CheckErasureReceipt([]byte(v.Proof), v.Keys...)
	other, isNotErased := errors.AsType[*NotErasedError](err)
	if isNotErased {
		r, err = other.Receipt, nil
	}
	if err != nil {
		return nil, err
	}
	if value, noRecord := tlog.ParseRecord(v.Request.Record); noRecord == nil {
		err = r.checkCovers(&value)
	}
	got := vectorResult{"checkpoint": describeCheckpoint(r.Checkpoint.Checkpoint), "record": describeRecord(&r.Record), "subject": nil,
		"subject_id": r.SubjectID, "erased_through": fmt.Sprint(r.ErasedThrough), "complete": r.Complete, "hold": r.Hold,
		"not_erased": isNotErased}
	if r.Subject != "" {
		got["subject"] = r.Subject
	}
	return got, err
}

func (v *vector) consistency() (vectorResult, error) {
	c := v.newClient()
	from, err := c.Accept(v.t.Context(), v.Request.From)
	if err != nil {
		return nil, err
	}
	to, err := c.Accept(v.t.Context(), v.Request.To)
	if err != nil {
		return nil, err
	}
	// Accept requests no proof if it must be empty.
	proof, err := converted(verify.ParseConsistency([]byte(v.Proof), from.Size, to.Size))
	if err := cmp.Or(err, merkle.VerifyConsistency(from.Size, to.Size, from.Root, to.Root, proof)); err != nil {
		return nil, invalidProof("history", "%w", err)
	}
	return vectorResult{"checkpoint": describeCheckpoint(to)}, nil
}

func (v *vector) latest() (_ vectorResult, err error) {
	var l *Latest
	if r := &v.Request; r.Since == "" {
		l, err = CheckLatest([]byte(v.Proof), LatestClaim{Key: string(r.Key), Verifiers: v.Keys, AsOf: r.MinAsOf})
	} else {
		c := v.newClient()
		if _, err = c.Accept(v.t.Context(), r.Since); err == nil {
			l, err = c.segments.fetchLatest(v.t.Context(), c.direct(), string(r.Key), LatestOptions{}, r.MinAsOf, true)
		}
	}
	if err != nil {
		return nil, err
	}
	got := vectorResult{"checkpoint": describeCheckpoint(l.Checkpoint), "as_of": fmt.Sprint(l.AsOf), "record": describeRecord(l.Newest)}
	if l.content.HasValue {
		got["value_b64"] = base64.StdEncoding.EncodeToString(l.content.Value)
	}
	return got, nil
}

func (v *vector) history() (vectorResult, error) {
	var sel Selector
	if r := &v.Request; r.AsOfSeq != nil {
		sel = AsOfSeq(*r.AsOfSeq)
	} else if r.AsOfTime != nil {
		sel = AsOfTime(time.UnixMicro(*r.AsOfTime))
	}
	page, err := converted(verify.CheckVersions([]byte(v.Proof), string(v.Request.Key), sel.canSelect))
	if err != nil {
		return nil, err
	}
	c, err := v.newClient().Accept(v.t.Context(), page.Note)
	return vectorResult{"checkpoint": describeCheckpoint(c), "as_of": fmt.Sprint(page.AsOf), "from": fmt.Sprint(page.From),
		"records": describeRecords(page.Records)}, err
}

func (v *vector) keyRange() (vectorResult, error) {
	r := &v.Request
	claim := CompleteClaim{Start: string(r.Start), End: string(r.End), Verifiers: v.Keys, AsOf: r.FirstAsOf}
	if r.AsOfSeq != nil {
		claim.atMost = *r.AsOfSeq + 1
	}
	p, err := CheckComplete([]byte(v.Proof), claim)
	if err != nil {
		return nil, err
	}
	got := vectorResult{"checkpoint": describeCheckpoint(p.Checkpoint), "as_of": fmt.Sprint(p.AsOf), "next": nil,
		"end_b64": base64.StdEncoding.EncodeToString([]byte(p.End)), "records": describeRecords(p.Newest)}
	if p.Next != "" {
		got["next"] = p.Next
	}
	return got, nil
}

// evidence also checks that the HTML form has the same outcome.
func (v *vector) evidence() (vectorResult, error) {
	page, err := (&EvidenceFile{document: v.Proof}).HTML()
	fromPage, pageErr := checkAnyEvidence(page, v.Keys...)
	f, fileErr := checkAnyEvidence([]byte(v.Proof), v.Keys...)
	if err != nil || (pageErr == nil) != (fileErr == nil) || f != nil && !reflect.DeepEqual(f.Records, fromPage.Records) {
		v.t.Errorf("%s: the page (%v, %v) differs from the document (%v)", v.Name, err, pageErr, fileErr)
	}
	if fileErr != nil {
		return nil, fileErr
	}
	if f.Claim.Query == nil && f.Claim.AsOfTime.IsZero() == f.Claim.ToTime.IsZero() {
		v.t.Errorf("%s: the claim must have exactly one end: %+v", v.Name, f.Claim)
	}
	return describeFile(f), nil
}

// index verifies an evidence file, or a page as a client does that has requested one.
func (v *vector) index() (vectorResult, error) {
	if !v.Request.Page {
		return v.evidence()
	}
	s, err := converted(verify.CheckIndexStatement(v.Proof))
	if err != nil {
		return nil, err
	}
	f, err := indexAttestation(s).trust(v.Keys)
	if err != nil {
		return nil, err
	}
	return describeFile(f), nil
}

func describeFile(f *EvidenceFile) vectorResult {
	records, neighbors, encrypted := []any{}, []any{}, []any{}
	for _, e := range f.Records {
		records = append(records, describeRecord(&e.Record))
		secret := vectorResult{"seq": fmt.Sprint(e.Seq), "subject_id": e.SubjectID, "content_type": e.ContentType, "erased": e.Erased}
		if e.Subject != "" {
			secret["subject"], secret["value_b64"] = e.Subject, base64.StdEncoding.EncodeToString(e.Value)
		}
		if e.SubjectID != "" {
			encrypted = append(encrypted, secret)
		}
	}
	for _, key := range f.NeighborKeys {
		neighbors = append(neighbors, base64.StdEncoding.EncodeToString([]byte(key)))
	}
	got := vectorResult{"checkpoint": describeCheckpoint(f.Checkpoint.Checkpoint), "id": f.ID.String(), "records": records,
		"neighbor_keys_b64": neighbors}
	if len(encrypted) > 0 && f.Index == nil {
		got["encrypted"] = encrypted
	}
	add := func(name, item string) {
		list, _ := got[name].([]any)
		got[name] = append(list, item)
	}
	for _, total := range f.Totals {
		add("totals", total.Path)
	}
	if f.Index != nil {
		for _, prefix := range f.Index.LimitedTo {
			add("prefixes_b64", base64.StdEncoding.EncodeToString([]byte(prefix)))
		}
		got["size"], got["other_rows"] = fmt.Sprint(f.Index.Size), fmt.Sprint(len(f.Index.OtherRows))
		got["uncovered"] = fmt.Sprint(f.Index.Coverage.Uncovered) + map[bool]string{false: "+"}[f.Index.Coverage.Exact]
	} else {
		got["other_records"] = fmt.Sprint(f.OtherRecords)
	}
	return got
}

func (v *vector) trust() (vectorResult, error) {
	c, got := v.newClient(), vectorResult{}
	if v.Request.State != nil {
		stored, err := trust.Parse(v.Request.State)
		if err != nil {
			return nil, err
		}
		c.mergeKeys(stored.Keys)
		got["pin"] = describeCheckpoint(stored.Pin.Checkpoint)
	}
	_ = c.followKeys(v.t.Context(), c.direct()) // It fails if the keys stay the same.
	seen, err := c.Accept(v.t.Context(), v.Proof)
	var trusted []any
	for _, key := range slices.Sorted(slices.Values(c.Verifiers())) {
		trusted = append(trusted, key)
	}
	got["checkpoint"], got["trusted"] = describeCheckpoint(seen), trusted
	return got, err
}

// signedAnswer returns the statement as an auditor reads it from the client's answer log.
func (v *vector) signedAnswer() (vectorResult, error) {
	body, err := base64.StdEncoding.DecodeString(v.Proof)
	if err != nil {
		v.t.Fatal(err)
	}
	q, err := stateproof.ParseQuestion(v.Request.Question)
	if err != nil {
		return nil, invalidProof("document", "%w", err)
	}
	c, log := v.newClient(), filepath.Join(v.t.TempDir(), "answers.log")
	c.AcceptSignedAnswers()
	if err := c.KeepAnswers(log); err != nil {
		v.t.Fatal(err)
	}
	s, err := c.answers.verify(v.t.Context(), c.direct(), body, expectedAnswer{question: q, hasConsent: true})
	if err != nil {
		return nil, err
	}
	line, err := os.ReadFile(log)
	if err != nil {
		v.t.Fatal(err)
	}
	kept, _, err := stateproof.ParseKeptAnswer(line)
	if err != nil {
		v.t.Fatal(err)
	}
	found := slices.DeleteFunc(s.answer.results, func(r *tlog.Record) bool { return r == nil })
	return vectorResult{"checkpoint": describeCheckpoint(s.answer.Checkpoint), "as_of": fmt.Sprint(s.Size),
		"records": describeRecords(verify.Records(found)), "statement_b64": base64.StdEncoding.EncodeToString(kept.Append(nil))}, nil
}
