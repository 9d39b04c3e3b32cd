package model

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// withTenant runs test in a world that has a tenant.
func withTenant(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, map[string]int{})
		w.addTenants()
		test(w)
	})
}

// putKeys writes n keys with a prefix in one batch.
func (w *world) putKeys(prefix string, n int) {
	var ops []client.BatchOp
	for i := range n {
		ops = append(ops, client.BatchOp{Op: client.OpPut, Key: fmt.Sprint(prefix, i), Value: []byte("v")})
	}
	_, err := w.plain.Batch(w.ctx, ops, "")
	w.must(err)
}

type proxy func(*http.Request) (*http.Response, error)

func (p proxy) RoundTrip(r *http.Request) (*http.Response, error) { return p(r) }

func firstError(list iter.Seq2[*client.Entry, error]) error {
	for _, err := range list {
		if err != nil {
			return err
		}
	}
	return nil
}

func TestProxyCannotHideTenantEntries(t *testing.T) {
	withTenant(t, func(w *world) {
		w.putKeys("t/a", 3)
		other := w.addKey("narrow", "reader", "t/a0", "t/a2")
		isAnswer := func(r *http.Request) bool { return r.URL.Path == "/v1/proof/answer" }
		edit := func(change func(*stateproof.Proof)) proxy {
			return func(r *http.Request) (*http.Response, error) {
				response, err := w.RoundTrip(r)
				w.must(err)
				body, _ := io.ReadAll(response.Body)
				if p, err := stateproof.DecodeAnswer(body); err == nil {
					change(p.Proof)
					body = p.Append(nil)
				}
				response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
				return response, nil
			}
		}
		divert := func(selects func(*http.Request) bool, change func(*http.Request)) proxy {
			return func(r *http.Request) (*http.Response, error) {
				if r = r.Clone(r.Context()); selects(r) {
					change(r)
				}
				return w.RoundTrip(r)
			}
		}
		asOther := func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+other) }
		for name, lie := range map[string]proxy{
			"no leaves":          edit(func(p *stateproof.Proof) { p.Parts, p.Entries, p.Hashes = nil, nil, nil }),
			"an earlier state":   edit(func(p *stateproof.Proof) { p.Size = 1 }),
			"an old server":      divert(isAnswer, func(r *http.Request) { r.URL.Path += "s" }),
			"a narrower key":     divert(func(r *http.Request) bool { return r.URL.Path != "/v1/proof/access" }, asOther),
			"another definition": divert(func(*http.Request) bool { return true }, asOther),
		} {
			connect := func() *client.Client { return w.connectAs(w.tenant.secret, lie, w.trust.originKey) }
			_, getErr := connect().Get(w.ctx, "t/a1", client.GetOptions{})
			for read, err := range map[string]error{
				"get":     getErr,
				"range":   firstError(connect().Range(w.ctx, client.RangeOptions{Prefix: "t/a"})),
				"history": firstError(connect().History(w.ctx, "t/a1", client.HistoryOptions{})),
				"entries": firstError(connect().Entries(w.ctx, client.EntriesOptions{Prefix: "t/a"})),
			} {
				if !client.Refused(err) && !errors.Is(err, client.ErrUnprovable) && !client.IsCode(err, client.CodeForbidden) {
					w.t.Errorf("%s, %s: got %v, want a failure", name, read, err)
				}
			}
		}
		omits := divert(func(r *http.Request) bool { return r.URL.Path == "/v1/watch" }, asOther)
		watch := w.watch(w.connectAs(w.tenant.secret, omits, w.trust.originKey), "", 2)
		if err := firstError(watch); !client.Refused(err) || !strings.Contains(err.Error(), "omits") {
			w.t.Errorf("a watch without t/a1: got %v, want an omission", err)
		}
	})
}

func TestPrefixWatchSkipsOtherEntries(t *testing.T) {
	withTenant(t, func(w *world) {
		w.putKeys("busy/", 5000)
		w.putKeys("quiet/", 2)
		tap := &tenant{w: w}
		c := w.connect(tap, w.trust.originKey)
		c.AcceptSignedAnswers()
		got := w.collect(w.watch(c, "quiet/", 2))
		if n := len(tap.received.String()); len(got) != 2 || n > 10_000 {
			w.t.Errorf("got %v in %d bytes, want two entries in at most 10,000", got, n)
		}
	})
}

func TestRangeBeyondPrefixesIsNotComplete(t *testing.T) {
	withTenant(t, func(w *world) {
		for prefix, isOwn := range map[string]bool{"t/a": true, "t/": false, "t/b": false} {
			for _, err := range w.tenant.VerifyRange(w.ctx, client.CompleteOptions{Prefix: prefix}) {
				if isOwn && err != nil || !isOwn && !client.IsCode(err, client.CodeForbidden) {
					w.t.Errorf("%s: got %v", prefix, err)
				}
			}
		}
	})
}

func TestTenantReadsAppendNothing(t *testing.T) {
	withTenant(t, func(w *world) {
		w.awaitIndex(w.plain.AddIndex(w.ctx, client.IndexDefinition{Name: "i", Prefix: "t/", Fields: []client.IndexField{{Path: "n", Type: "number"}}}))
		past := time.Now()
		count := func(c *client.Client, n string) int {
			return len(w.collect(c.Query(w.ctx, "i", client.QueryOptions{Eq: []string{n}})))
		}
		for want := range 2 {
			time.Sleep(time.Minute) // for seals and their records
			before := w.size()
			for range 2 {
				w.collect(w.tenant.Entries(w.ctx, client.EntriesOptions{}))
				w.collect(w.tenant.Range(w.ctx, client.RangeOptions{}))
				w.collect(w.tenant.Range(w.ctx, client.RangeOptions{Prefix: "u/", AsOfSeq: new(uint64(1))}))
				_, err := w.tenant.Get(w.ctx, "u/1", client.GetOptions{Version: client.AsOfTime(past)})
				if got := count(w.tenant.Client, "1") + count(w.tenant.Client, "2"); got != want || !client.IsCode(err, client.CodeKeyNotFound) {
					w.t.Fatalf("got %d results and %v, want %d and an absent key", got, err, want)
				}
			}
			if n := w.size() - before; n > 0 {
				w.t.Errorf("the reads have appended %d entries", n)
			}
			_, err := w.plain.Put(w.ctx, "t/a1", []byte(`{"n":1}`), client.PutOptions{})
			w.must(err)
		}
		strict, err := client.New([]string{serverURL}, client.Options{HTTPClient: &http.Client{Transport: w}, Key: w.tenant.secret,
			Verifiers: []string{w.trust.originKey}, MaxAge: 3 * time.Second})
		w.must(err)
		for range 3 { // each fails if its answer is too old
			time.Sleep(5 * time.Second)
			count(strict, "1")
			time.Sleep(5 * time.Second)
			w.collect(strict.Range(w.ctx, client.RangeOptions{Consistency: client.Consistency{Stale: true}}))
		}
	})
}

func (w *world) size() uint64 {
	status, err := w.plain.Status(w.ctx)
	w.must(err)
	return status.TreeSize
}

func TestAccessKeyFromBeforeExtractsIsNotDowngraded(t *testing.T) {
	withTenant(t, func(w *world) {
		w.putKeys("t/a", 1)
		secret := w.addKey("older", "reader", "t/a")
		w.must(w.server.node.ChangeKeys(w.ctx, "test", func(keys *access.Table) (access.Change, error) {
			value := bytes.Replace(keys.Value("older"), []byte(`,"extracts":true`), nil, 1)
			if bytes.Equal(value, keys.Value("older")) {
				return access.Change{}, errors.New("the access key has no extracts to remove")
			}
			return access.Change{Prefix: keys.Prefix(), Basis: keys.Revision(), Key: keys.EntryKey("older"), Value: value}, nil
		}))
		var isBlocked bool
		c := w.connectAs(secret, proxy(func(r *http.Request) (*http.Response, error) {
			if r = r.Clone(r.Context()); isBlocked && r.URL.Path == "/v1/proof/answer" {
				r.URL.Path += "s"
			}
			return w.RoundTrip(r)
		}), w.trust.originKey)
		for _, isBlocked = range []bool{false, true, false} {
			v, err := c.Get(w.ctx, "t/a0", client.GetOptions{})
			if isBlocked && (!errors.Is(err, client.ErrUnprovable) || !strings.Contains(err.Error(), "no route")) || !isBlocked && (err != nil || !v.Proven.Signed) {
				w.t.Errorf("blocked route: %t; got %+v, %v", isBlocked, v, err)
			}
		}
	})
}

func TestConcurrentTenantReadsAreCurrent(t *testing.T) {
	withTenant(t, func(w *world) {
		var callers sync.WaitGroup
		for i := range 8 {
			callers.Go(func() {
				for n := range 15 {
					key, value := fmt.Sprint("u/", i), fmt.Sprint(n)
					_, putErr := w.plain.Put(w.ctx, key, []byte(value), client.PutOptions{})
					if v, err := w.tenant.Get(w.ctx, key, client.GetOptions{}); putErr != nil || err != nil || string(v.Data) != value {
						w.t.Errorf("%s: got %+v, %v, want %s", key, v, errors.Join(putErr, err), value)
					}
				}
			})
		}
		callers.Wait()
		w.auditServer()
	})
}
