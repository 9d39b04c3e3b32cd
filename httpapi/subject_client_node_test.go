package httpapi_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// connect returns a Go client of the node. It sends requests through via, unless that is nil.
func (c *caller) connect(o client.Options, via http.RoundTripper) *client.Client {
	o.HTTPClient, o.Rounds = c.http, cmp.Or(o.Rounds, 1)
	if via != nil {
		o.HTTPClient = &http.Client{Transport: via}
	}
	connected, err := client.New([]string{c.url}, o)
	testkit.NoError(c.t, err)
	return connected
}

// verifiers returns the ledger's verifier keys.
func (c *caller) verifiers() []string {
	keys, err := c.connect(client.Options{}, nil).FetchVerifiers(c.t.Context())
	testkit.NoError(c.t, err)
	return keys
}

func describeEntry(e *client.Entry) string {
	return fmt.Sprintf("%s=%s(%s,%t,%t)", e.Key, e.Value, e.Subject, e.SubjectID != "", e.Erased)
}

// describeList describes at most limit entries, or all if limit is 0.
func describeList(list iter.Seq2[*client.Entry, error], limit int) (string, error) {
	var out []string
	for e, err := range list {
		if err != nil {
			return "", err
		}
		if out = append(out, describeEntry(e)); len(out) == limit {
			break
		}
	}
	return strings.Join(out, " "), nil
}

func TestClientWritesReadsAndErases(t *testing.T) {
	for _, mode := range []string{"unverified", "verified", "inclusion only", "prefixes"} {
		t.Run(mode, func(t *testing.T) {
			n, ctx := startNode(t), t.Context()
			o := client.Options{InclusionOnly: mode == "inclusion only"}
			if mode != "unverified" {
				o.Verifiers = n.verifiers()
			}
			admin := n.connect(o, nil)
			c := admin
			if mode == "prefixes" {
				add := func(key client.AccessKey) *client.Client {
					added, err := admin.AddKey(ctx, client.NewAccessKey{AccessKey: key})
					testkit.NoError(t, err)
					o.Key = added.GeneratedSecret
					return n.connect(o, nil)
				}
				admin = add(client.AccessKey{Name: "root", Role: "admin"})
				c = add(client.AccessKey{Name: "app", Role: "writer", Prefixes: []string{"k/"}, NeighborProofs: true})
			}
			writeInEveryWay(t, c)
			v, err := c.Get(ctx, "k/a", client.GetOptions{})
			if err != nil || string(v.Data) != "1" || v.Subject != "zoë" || v.ContentType != "text/plain" || len(v.Salt) != 32 {
				t.Fatalf("got %+v, %v", v, err)
			}
			receipt, err := admin.Erase(ctx, client.Subject{Name: "zoë"})
			if err != nil || receipt.Subject != "zoë" || receipt.SubjectID != v.SubjectID || !receipt.Complete {
				t.Fatalf("got %+v, %v", receipt, err)
			}
			if again, err := client.CheckErasureReceipt(receipt.JSON(), n.verifiers()...); err != nil || again.Record.Seq != receipt.Record.Seq {
				t.Errorf("the saved receipt: %+v, %v", again, err)
			}
			_, err = c.Put(ctx, "k/c", []byte("new"), client.PutOptions{Subject: "zoë"})
			testkit.NoError(t, err)
			checkReadsAfterErasure(t, c, v, mode)
		})
	}
}

// writeInEveryWay writes k/a to k/c for zoë, k/d and k/e for bob, and k/f without a subject.
func writeInEveryWay(t *testing.T, c *client.Client) {
	ctx := t.Context()
	put := func(key, value, subject string) client.BatchOp {
		return client.BatchOp{Op: client.OpPut, Key: key, Value: []byte(value), Subject: subject}
	}
	_, err := c.Put(ctx, "k/a", []byte("1"), client.PutOptions{Subject: "zoë", ContentType: "text/plain", Prove: true})
	testkit.NoError(t, err)
	_, err = c.PutReader(ctx, "k/b", io.MultiReader(strings.NewReader("2")), client.PutOptions{Subject: "zoë"})
	testkit.NoError(t, err)
	batch := c.Batch
	if len(c.Verifiers()) > 0 {
		batch = c.BatchProven
	}
	_, err = batch(ctx, []client.BatchOp{put("k/c", "3", "zoë"), client.CheckKey("k/z", client.IfAbsent()), put("k/f", "6", ""), put("k/d", "0", "bob")}, "")
	testkit.NoError(t, err)
	w := c.NewWriter(nil)
	testkit.NoError(t, errors.Join(w.Write(ctx, put("k/d", "old", "bob")), w.Write(ctx, put("k/d", "4", "bob")), w.Flush(ctx)))
	testkit.NoError(t, c.Transact(ctx, func(tx *client.Tx) error { return tx.PutWith("k/e", nil, client.TxPutOptions{Subject: "bob"}) }))
}

func checkReadsAfterErasure(t *testing.T, c *client.Client, old *client.Value, mode string) {
	ctx := t.Context()
	wantErased := func(what string, err error) {
		t.Helper()
		e, ok := errors.AsType[*client.Error](err)
		if !ok || e.Code != client.CodeErased || e.Seq != old.Seq || e.SubjectID != old.SubjectID ||
			mode != "unverified" && e.Proven.Guarantee == client.Unverified {
			t.Errorf("%s: got %#v", what, err)
		}
	}
	_, err := c.Get(ctx, "k/a", client.GetOptions{})
	wantErased("Get", err)
	_, err = c.GetReader(ctx, "k/a", client.GetOptions{Version: client.AtSeq(old.Seq)})
	wantErased("GetReader", err)
	_, err = c.Verify(ctx, "k/a", client.VerifyOptions{Value: old.Data, HasValue: true})
	wantErased("Verify", err)
	e, err := c.Verify(ctx, "k/a", client.VerifyOptions{})
	if err != nil || !e.Erased || e.ValueChecked || e.CheckPlaintext(old.Data, old.Subject, old.Salt) != nil {
		t.Errorf("Verify: %+v, %v", e, err)
	}
	if e, err := c.Verify(ctx, "k/d", client.VerifyOptions{Value: []byte("4"), HasValue: true}); err != nil || e.Subject != "bob" {
		t.Errorf("Verify with the value: %+v, %v", e, err)
	}
	if _, err := c.Verify(ctx, "k/d", client.VerifyOptions{Value: []byte("5"), HasValue: true}); !client.Refused(err) {
		t.Errorf("Verify with another value: %v", err)
	}
	many, err := c.GetMany(ctx, []string{"k/a", "k/d"}, client.GetOptions{})
	if err != nil || !many.Values[0].Erased || many.Values[0].Data != nil || many.Values[1].Subject != "bob" {
		t.Errorf("GetMany: %+v, %v", many, err)
	}

	wantList := func(want string, list iter.Seq2[*client.Entry, error]) {
		t.Helper()
		if got, err := describeList(list, strings.Count(want, " ")+1); got != want || err != nil {
			t.Errorf("got %s, %v\nwant %s", got, err, want)
		}
	}
	wantList("k/a=(,true,true) k/b=(,true,true) k/c=new(zoë,true,false) k/d=4(bob,true,false) k/e=(bob,true,false) k/f=6(,false,false)",
		c.Range(ctx, client.RangeOptions{Prefix: "k/"}))
	wantList("k/b=(,true,true) k/c=(,true,false)", c.Range(ctx, client.RangeOptions{Prefix: "k/", Start: "k/b", KeysOnly: true}))
	wantList("k/c=new(zoë,true,false) k/b=(,true,true)", c.Range(ctx, client.RangeOptions{Prefix: "k/", End: "k/d", Reverse: true}))
	wantList("k/c=(,true,false) k/c=(,true,true)", c.History(ctx, "k/c", client.HistoryOptions{}))
	wantList("k/c=new(zoë,true,false) k/c=(,true,true)", c.History(ctx, "k/c", client.HistoryOptions{Values: true}))
	if mode != "prefixes" { // Such an access key cannot prove a feed.
		const ofZoe = "k/a=(,true,true) k/b=(,true,true) k/c=(,true,true) k/c=new(zoë,true,false)"
		wantList(ofZoe, c.Entries(ctx, client.EntriesOptions{Filter: &client.Filter{SubjectID: old.SubjectID}}))
		wantList(ofZoe, c.Watch(ctx, client.WatchOptions{From: new(uint64(0)), Filter: &client.Filter{SubjectID: old.SubjectID}}))
		_, err = c.ReplayRoot(ctx, 0, nil)
		testkit.NoError(t, err)
	}
	testkit.NoError(t, c.Transact(ctx, func(tx *client.Tx) error {
		_, err := tx.Get("k/a")
		wantErased("Tx.Get", err)
		return tx.Delete("k/a")
	}))
	if _, err := c.Get(ctx, "k/a", client.GetOptions{}); !client.IsCode(err, client.CodeKeyNotFound) && mode != "inclusion only" {
		t.Errorf("after the delete: %v", err)
	}
}

func TestClientMakesEvidence(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	c := n.connect(client.Options{Verifiers: n.verifiers()}, nil)
	writeInEveryWay(t, c)
	check := func(o client.EvidenceOptions, want string) *client.EvidenceFile {
		t.Helper()
		o.Start = "k/b"
		f, err := c.MakeEvidence(ctx, o)
		testkit.NoError(t, err)
		page, err := f.HTML()
		testkit.NoError(t, err)
		f, err = client.CheckEvidence(page, n.verifiers()...)
		testkit.NoError(t, err)
		var got []string
		for _, r := range f.Records {
			got = append(got, describeEntry(&client.Entry{Key: string(r.Key), Value: r.Value, Subject: r.Subject, SubjectID: r.SubjectID, Erased: r.Erased}))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %s\nwant %s", got, want)
		}
		return f
	}
	before := check(client.EvidenceOptions{}, "k/b=2(zoë,true,false) k/c=3(zoë,true,false) k/d=4(bob,true,false) k/e=(bob,true,false) k/f=6(,false,false)")
	// Without a receipt, no checkpoint covers this erasure, which also follows the period.
	_, err := n.node.Subjects().Erase(ctx, parseID(t, before.Records[0].SubjectID))
	testkit.NoError(t, err)
	const erased = "k/b=(,true,true) k/c=(,true,true) "
	check(before.Claim, erased+"k/d=4(bob,true,false) k/e=(bob,true,false) k/f=6(,false,false)")
	_, err = c.Erase(ctx, client.Subject{Name: "bob"})
	testkit.NoError(t, err)
	n.isStoreDown.Store(true) // Neither of these needs a key.
	after := check(client.EvidenceOptions{}, erased+"k/d=(,true,true) k/e=(,true,true) k/f=6(,false,false)")
	bare := check(client.EvidenceOptions{NoValues: true, End: "k/c"}, "k/b=(,true,false)")
	if bytes.Contains(after.JSON(), []byte("zoë")) || bytes.Contains(bare.JSON(), []byte("erasures")) {
		t.Errorf("the files reveal too much:\n%s\n%s", after.JSON(), bare.JSON())
	}
}

func TestClientManagesSubjectsAndKeys(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	c, zoe := n.connect(client.Options{}, nil), client.Subject{Name: "zoë"}
	writeInEveryWay(t, c)
	var backup bytes.Buffer
	if objects, err := c.BackUpKeyStore(ctx, &backup); objects != 3 || err != nil {
		t.Fatalf("%d objects, %v", objects, err)
	}
	held, err := c.Hold(ctx, zoe)
	testkit.NoError(t, err)
	if _, err := c.Erase(ctx, zoe); !client.IsCode(err, client.CodeLegalHold) {
		t.Errorf("with a hold: %v", err)
	}
	if _, err := c.Erase(ctx, client.Subject{Name: "Zoë"}); !client.IsCode(err, client.CodeSubjectNotFound) {
		t.Errorf("another name: %v", err)
	}
	_, err = c.Release(ctx, client.Subject{ID: held.ID})
	testkit.NoError(t, err)
	_, err = c.ReplaySubject(ctx, client.SubjectStatus{ID: held.ID, ErasedThrough: 1})
	testkit.NoError(t, err)
	var listed []string
	for s, err := range c.Subjects(ctx) {
		testkit.NoError(t, err)
		listed = append(listed, fmt.Sprint(s.ID, s.ErasedThrough, s.DestroyedThrough, s.Hold))
	}
	if len(listed) != 1 || listed[0] != fmt.Sprint(held.ID, 1, 1, false) {
		t.Errorf("listed %q", listed)
	}

	n.loseObjects("subjects/")
	if _, err := c.Get(ctx, "k/d", client.GetOptions{}); !client.IsCode(err, client.CodeSubjectKeyMissing) {
		t.Errorf("without its key: %v", err)
	}
	whole := backup.String()
	lines := strings.SplitAfter(whole, "\n")
	for _, broken := range []string{"", strings.Join(lines[:3], ""), lines[0] + lines[3], whole + whole, "{}\n"} {
		if _, err := c.RestoreKeyStore(ctx, strings.NewReader(broken)); err == nil || len(n.objects("subjects/")) > 0 {
			t.Errorf("restored %q: %v", broken, err)
		}
	}
	if r, err := c.RestoreKeyStore(ctx, strings.NewReader(strings.ReplaceAll(whole, "\n", "\r\n"))); r.Live != 1 || r.Restored+r.Skipped != 3 || err != nil {
		t.Errorf("restored %+v, %v", r, err)
	}
	n.loadMasterKeys(t, "E", "A")
	if version, err := c.RotateMasterKey(ctx); version != 2 || err != nil {
		t.Errorf("version %d, %v", version, err)
	}
	if s, err := c.DescribeSubject(ctx, zoe); s.LiveKeys != 0 || s.ErasedThrough != 1 || err != nil {
		t.Errorf("described %+v, %v", s, err)
	}
	_, err = c.Get(ctx, "k/d", client.GetOptions{})
	testkit.NoError(t, err)
}

// JSON would replace invalid UTF-8, and a header would lose its spaces.
func TestClientRejectsNamesThatWouldBeAltered(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	c := n.connect(client.Options{}, nil)
	for _, name := range []string{"a\xff", " a"} {
		op := client.BatchOp{Op: client.OpPut, Key: "k", Subject: name}
		_, putErr := c.Put(ctx, "k", nil, client.PutOptions{Subject: name})
		_, batchErr := c.Batch(ctx, []client.BatchOp{op}, "")
		if putErr == nil || batchErr == nil || c.NewWriter(nil).Write(ctx, op) == nil {
			t.Errorf("%q: %v, %v", name, putErr, batchErr)
		}
	}
	n.want(404, "GET /v1/kv/k")
}
