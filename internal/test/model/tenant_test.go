package model

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"io"
	"iter"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// In every other seed, the ledger is protected, and gets a tenant once it has data. The tenant reads
// its part of the oracle with full proofs, and must receive nothing of the rest.

var tenantScope = stateproof.Scope{"t/a", "u/"}

// neighborMark is in the keys, the indexed fields and the writer of a second tenant.
const neighborMark = "neighbor-7319"

// A tenant is a verifying client with a limited access key, and the transport that records its responses.
type tenant struct {
	*client.Client
	w        *world
	server   *server // a restore may lose the access key
	secret   string
	received testkit.Output
}

// RoundTrip implements http.RoundTripper.
func (t *tenant) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.w.RoundTrip(r)
	if err != nil {
		return response, err
	}
	response.Header.Write(&t.received)
	response.Body = struct {
		io.Reader
		io.Closer
	}{io.TeeReader(response.Body, &t.received), response.Body}
	return response, nil
}

func (w *world) addKey(name, role string, prefixes ...string) (secret string) {
	key, err := w.plain.AddKey(w.ctx, client.NewAccessKey{AccessKey: client.AccessKey{Name: name, Role: role, Prefixes: prefixes}, PartialPrefix: true})
	w.must(err)
	return key.GeneratedSecret
}

func (w *world) protect(seed uint64) {
	w.adminKey, w.tenantRand = w.addKey("root", "admin"), rand.New(rand.NewPCG(seed, 1))
	w.plain = w.connect(w)
}

func (w *world) connectAs(secret string, to http.RoundTripper, verifiers ...string) *client.Client {
	return w.connectWith(to, client.Options{Key: secret, Verifiers: verifiers})
}

func (w *world) connectWith(to http.RoundTripper, o client.Options) *client.Client {
	o.HTTPClient = &http.Client{Transport: to}
	testkit.SetThresholds(&o, w.thresholds)
	c, err := client.New([]string{serverURL}, o)
	w.must(err)
	return c
}

// addTenants adds the tenant, and a neighbor that writes one document.
func (w *world) addTenants() {
	w.tenant = &tenant{w: w, server: w.server, secret: w.addKey("tenant-"+w.server.name, "writer", tenantScope...)}
	w.tenant.Client = w.connectWith(w.tenant, client.Options{Key: w.tenant.secret, Verifiers: []string{w.trust.originKey},
		AnswerLog: w.answerLog("tenant")})
	neighbor := w.connectAs(w.addKey(neighborMark+w.server.name, "writer", "t/b"), w)
	w.secrets++
	d := document{secret: secretOf(w.secrets), fields: map[string][]int{}, isOdd: true, text: "{"}
	for _, name := range fieldNames {
		d.text, d.fields[name] = d.text+`"`+name+`":[0,"`+neighborMark+`"],`, []int{0}
	}
	d.text += `"note":"` + d.secret + `"}`
	x := write{client.BatchOp{Op: client.OpPut, Key: "t/b" + neighborMark}, d}
	w.apply([]write{x}, func() (uint64, error) {
		r, err := neighbor.Put(w.ctx, x.Key, []byte(d.text), client.PutOptions{})
		return r.Seq, err
	})
}

// checkTenant has the tenant write, and runs the checks of reads in a world that has only its keys.
func (w *world) checkTenant() {
	if w.adminKey == "" {
		return
	}
	if w.tenant == nil || w.tenant.server != w.server {
		w.addTenants()
	}
	isOwn := func(key string) bool { return tenantScope.HasKey([]byte(key)) }
	own := *w
	own.rand, own.plain, own.verifying, own.config.keys = w.tenantRand, w.tenant.Client, w.tenant.Client, filter(w.config.keys, isOwn)
	pick(own.rand, []func(){own.put, own.writeBatch, own.delete, own.rewriteRange, func() {}})()
	w.oracle, w.secrets, own.oracle = own.oracle, own.secrets, oracle{}
	for _, key := range own.config.keys {
		own.oracle[key] = w.oracle[key]
	}
	own.checkKey()
	own.checkTenantLists()
	own.checkWatchedErasures(own.verifying)
	if len(w.indexes) > 0 {
		own.checkQuery(pick(own.rand, w.indexes))
	}
	w.reach("tenant with a shared index", len(w.indexes) > 0)
	w.reach("tenant after a restore", w.trust.wasRestored())
	w.checkTenantLearnedNothing(filter(w.oracle.all(), func(v *version) bool { return !isOwn(v.key) }), own.oracle.all())
}

// rewriteRange reads a range and writes a key in one transaction.
func (w *world) rewriteRange() {
	x := w.drawPut()
	x.Subject, x.NoSubject = "", true
	w.apply([]write{x}, func() (uint64, error) {
		r, err := w.verifying.TransactWith(w.ctx, client.TxOptions{}, func(tx *client.Tx) error {
			w.collect(tx.Range(client.TxRangeOptions{Prefix: "t/a", KeysOnly: true}))
			return tx.PutWith(x.Key, x.Value, client.TxPutOptions{NoSubject: true})
		})
		return r.Receipt.LastSeq, err
	})
}

// watch returns the first n changes of a prefix.
func (w *world) watch(c *client.Client, prefix string, n int) iter.Seq2[*client.Entry, error] {
	return func(yield func(*client.Entry, error) bool) {
		for e, err := range c.Watch(w.ctx, client.WatchOptions{Prefix: prefix, From: new(uint64(0))}) {
			if n--; !yield(e, err) || n == 0 {
				return
			}
		}
	}
}

func (w *world) checkTenantLists() {
	c, o := w.verifying, client.RangeOptions{AsOfSeq: w.drawAsOf(), PageSize: w.drawPageSize()}
	w.wantResults("the tenant's range", w.collect(c.Range(w.ctx, o)), resultsOf(w.oracle.asOf(o.AsOfSeq).live()))
	w.wantResults("the tenant's range by time", w.collect(c.Range(w.ctx, client.RangeOptions{AsOfTime: time.Now()})), resultsOf(w.oracle.live()))
	byKey := func(list []result) []result {
		slices.SortStableFunc(list, func(a, b result) int { return strings.Compare(a.key, b.key) })
		return list
	}
	all := resultsOf(w.oracle.all())
	w.wantResults("the tenant's entries", byKey(w.collect(c.Entries(w.ctx, client.EntriesOptions{}))), all)
	if len(all) > 0 {
		w.wantResults("the tenant's watch", byKey(w.collect(w.watch(c, "", len(all)))), all)
	}
	_, history := w.makeEvidence(client.EvidenceOptions{Prefix: "t/a", History: true})
	w.wantResults("the tenant's evidence", byKey(history), filter(all, func(r result) bool { return r.key[0] == 't' }))
}

// checkTenantLearnedNothing searches all that the tenant has received for the data of others.
func (w *world) checkTenantLearnedNothing(others, own []*version) {
	needles := []string{neighborMark}
	for _, v := range others {
		needles = append(needles, `"key":"`+v.key+`"`)
		if !v.isDelete && !slices.ContainsFunc(own, func(o *version) bool { return o.secret == v.secret }) {
			sum := sha256.Sum256([]byte(v.text))
			needles = append(needles, v.secret, string(sum[:]))
		}
	}
	received := []byte(w.tenant.received.String())
	for _, needle := range needles {
		forms := []string{needle, hex.EncodeToString([]byte(needle))}
		for shift := range 3 { // base64 has three alignments
			whole := []byte(needle[shift : shift+(len(needle)-shift)/3*3])
			forms = append(forms, base64.StdEncoding.EncodeToString(whole), base64.URLEncoding.EncodeToString(whole))
		}
		for i, form := range forms {
			// A part of a numbered secret can also be a part of the tenant's own.
			if isUnique := i < 2 || needle == neighborMark || len(needle) == sha256.Size; isUnique && bytes.Contains(received, []byte(form)) {
				w.t.Fatalf("the tenant has received %q as %q", needle, form)
			}
		}
	}
}
