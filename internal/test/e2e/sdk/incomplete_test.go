//go:build sdk

package sdk

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A paymentLedger has three folders of payments, each with an index of its own name on their time.
type paymentLedger struct {
	*ledgerReader
	url     string
	verify  []string
	secrets map[string]string // the access keys whose reads have different kinds of proof
}

// newPaymentLedger returns a ledger in which each folder has a payment of March, and a second one. In
// "good" that is older, in "bad" its time has no zone, and in "gone" it is erased.
func newPaymentLedger(t *testing.T) *paymentLedger {
	node := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	l := &paymentLedger{url: node.URL(""), verify: []string{node.VerifierKey()}}
	admin := newLedgerReader(t, client.Options{}, l.url).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	l.ledgerReader = newLedgerReader(t, client.Options{Key: admin}, l.url)
	limited := l.addKey(t, client.AccessKey{Name: "limited", Role: "writer", Prefixes: []string{"p/"}})
	l.secrets = map[string]string{"unlimited": admin, "limited": limited}

	for folder, at := range map[string]string{"good": "2025-01-01T10:00:00Z", "bad": "2026-03-06 10:00:00", "gone": "never"} {
		prefix := "p/" + folder + "/"
		_, err := l.AddIndex(t.Context(), client.IndexDefinition{Name: folder, Prefix: prefix, Fields: []client.IndexField{{Path: "at", Type: "time"}}})
		testkit.NoError(t, err)
		_, err = l.AwaitIndex(t.Context(), folder, nil)
		testkit.NoError(t, err)

		var second client.PutOptions
		if folder == "gone" {
			second.Subject = "ann"
		}
		_, err = l.Put(t.Context(), prefix+"1", fmt.Appendf(nil, `{"at":%q,"kind":"refund"}`, at), second)
		testkit.NoError(t, err)
		_, err = l.Put(t.Context(), prefix+"2", []byte(`{"at":"2026-03-05T10:00:00Z","kind":"sale"}`), client.PutOptions{})
		testkit.NoError(t, err)
	}
	_, err := l.Erase(t.Context(), client.Subject{Name: "ann"})
	testkit.NoError(t, err)
	return l
}

// sdkIncomplete checks which results fail because a filter or an index could not evaluate a document.
func sdkIncomplete(t *testing.T) {
	const sinceMarch = `at >= date("2026-03-01")`
	l := newPaymentLedger(t)
	filtered := func(r sdkRequest, filters ...string) sdkRequest { return r.with("filter", filters) }
	forEachLanguage(t, func(t *testing.T, d *driver) {
		path := filepath.Join(t.TempDir(), "evidence.html")
		readsOf := func(folder string, isVerified bool) []sdkRequest {
			prefix := "p/" + folder + "/"
			lists := []sdkRequest{
				filtered(prefixRequest("range", prefix), sinceMarch),
				filtered(prefixRequest("range", prefix), sinceMarch).with("limit", 1),
				filtered(prefixRequest("entries", prefix), sinceMarch),
				filtered(keyRequest("history", prefix+"1"), sinceMarch),
				{"op": "query", "index": folder},
				{"op": "query", "index": folder, "limit": 1},
			}
			if !isVerified {
				return lists
			}
			return append(lists,
				sdkRequest{"op": "evidence", "index": folder, "path": path},
				sdkRequest{"op": "check_evidence", "path": path, "verify": l.verify})
		}
		for _, secret := range l.secrets {
			for _, verify := range [][]string{l.verify, nil} {
				isVerified := verify != nil
				d.open(sdkRequest{"verify": verify, "access_key": secret}, l.url)
				for _, r := range append(readsOf("good", isVerified), readsOf("gone", isVerified)...) {
					d.decode(r, new(any))
				}
				for _, r := range readsOf("bad", isVerified) {
					d.decode(r.with("allow_incomplete", true), new(any))
					d.wantError(r, "incomplete")
				}

				// Another condition rules out the payment, whatever its time is.
				d.decode(filtered(prefixRequest("range", "p/bad/"), sinceMarch, `kind == "sale"`), new(any))
			}
		}
	})
}

// sdkNotReached reads at the ledger's last seq, and beyond it, with every read that takes a seq.
func sdkNotReached(t *testing.T) {
	const key = "p/good/2"
	l := newPaymentLedger(t)
	forEachLanguage(t, func(t *testing.T, d *driver) {
		path := filepath.Join(t.TempDir(), "evidence.html")
		readsAt := func(seq uint64) []sdkRequest {
			return []sdkRequest{
				keyRequest("get", key).with("as_of", seq),
				keyRequest("get", key).with("as_of", seq).with("stale", true),
				keyRequest("get", "p/absent").with("as_of", seq),
				keyRequest("get", key).with("seq", seq),
				{"op": "get_many", "keys": [][]byte{[]byte(key)}, "as_of": seq},
				prefixRequest("range", "p/good/").with("as_of", seq),
				prefixRequest("range", "p/absent/").with("as_of", seq),
				keyRequest("history", key).with("as_of", seq),
				keyRequest("statement", key).with("before", seq+1),
				prefixRequest("entries", "p/").with("from", seq+1),
				{"op": "query", "index": "good", "as_of": seq},
				{"op": "evidence", "index": "good", "as_of": seq, "path": path},
			}
		}
		for _, secret := range l.secrets {
			d.open(sdkRequest{"verify": l.verify, "access_key": secret}, l.url)
			for i, beyond := range readsAt(1 << 40) {
				if a := d.wantError(beyond, "inconclusive"); !strings.Contains(a.Message, "has not reached") {
					t.Errorf("%v: %v", beyond, a)
				}

				// Neither the client's pin nor, usually, the published checkpoint covers this write.
				written, err := l.Put(t.Context(), "other", nil, client.PutOptions{})
				testkit.NoError(t, err)
				d.decode(readsAt(written.Seq)[i], new(any))
			}
		}
	})
}
