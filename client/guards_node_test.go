package client_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"os"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// connectEachWay returns clients that verify nothing, that verify proofs, and that have a tenant's signed answers.
func connectEachWay(t *testing.T) map[string]*client.Client {
	s, ctx := nodetest.Start(t, nodetest.ServerOptions{}), t.Context()
	admin, err := s.Client.AddKey(ctx, client.NewAccessKey{AccessKey: client.AccessKey{Name: "root", Role: "admin"}})
	testkit.NoError(t, err)
	plain := s.Connect(client.Options{Key: admin.GeneratedSecret})
	tenant, err := plain.AddKey(ctx, client.NewAccessKey{AccessKey: client.AccessKey{Name: "shop", Tenant: "shop"}})
	testkit.NoError(t, err)
	verifiers, err := plain.FetchVerifiers(ctx)
	testkit.NoError(t, err)

	_, err = plain.Put(ctx, "shop/a", []byte(`{"n":9}`), client.PutOptions{})
	testkit.NoError(t, err)
	return map[string]*client.Client{
		"plain":    plain,
		"verified": s.Connect(client.Options{Key: admin.GeneratedSecret, Verifiers: verifiers}),
		"tenant":   s.Connect(client.Options{Key: tenant.GeneratedSecret, Verifiers: verifiers}),
	}
}

func firstError[T any](list iter.Seq2[T, error]) error {
	for _, err := range list {
		if err != nil {
			return err
		}
	}
	return nil
}

func wantRejection(t *testing.T, what string, err error, isRejected bool) {
	t.Helper()
	if client.IsCode(err, client.CodeBadRequest) != isRejected || (!isRejected && err != nil) {
		t.Errorf("%s: got %v, want a rejection: %t", what, err, isRejected)
	}
}

func TestReversedPeriodsAreRejected(t *testing.T) {
	text, err := os.ReadFile("../sdk/testdata/times.json")
	testkit.NoError(t, err)
	var vectors struct {
		Periods []struct {
			From, To time.Time
			Reject   bool
		}
	}
	testkit.NoError(t, json.Unmarshal(text, &vectors))

	ctx := t.Context()
	for name, c := range connectEachWay(t) {
		for _, p := range vectors.Periods {
			f := &client.Filter{From: p.From, To: p.To}
			for read, err := range map[string]error{
				"range":     firstError(c.Range(ctx, client.RangeOptions{Prefix: "shop/", Filter: f})),
				"entries":   firstError(c.Entries(ctx, client.EntriesOptions{Prefix: "shop/", Filter: f})),
				"history":   firstError(c.History(ctx, "shop/a", client.HistoryOptions{Filter: f})),
				"statement": firstError(c.Statement(ctx, "shop/a", client.StatementOptions{From: p.From, To: p.To})),
			} {
				wantRejection(t, name+" "+read+" from "+p.From.String(), err, p.Reject)
			}
		}
	}
}

func TestReversedQueriesAreRejected(t *testing.T) {
	clients, ctx := connectEachWay(t), t.Context()
	_, err := clients["plain"].AddIndex(ctx, client.IndexDefinition{Name: "n", Prefix: "shop/", Fields: []client.IndexField{{Path: "n", Type: "number"}}})
	testkit.NoError(t, err)
	_, err = clients["plain"].AwaitIndex(ctx, "n", nil)
	testkit.NoError(t, err)

	for name, c := range clients {
		for bounds, isReversed := range map[[2]string]bool{{"10", "9"}: true, {"9", "10"}: false, {"9", "9"}: false, {"", "-1"}: false} {
			what := name + " from " + bounds[0] + " to " + bounds[1]
			wantRejection(t, what, firstError(c.Query(ctx, "n", client.QueryOptions{From: bounds[0], To: bounds[1]})), isReversed)
			if name != "plain" {
				_, err := c.MakeEvidence(ctx, client.EvidenceOptions{Query: &client.IndexQuery{Index: "n", From: bounds[0], To: bounds[1]}})
				wantRejection(t, "evidence of "+what, err, isReversed)
			}
		}
	}
}

func TestMissingKeysFailAScrubAndARestore(t *testing.T) {
	store, ctx := objstore.NewMem(objstore.MemOptions{}), t.Context()
	s := nodetest.Start(t, nodetest.ServerOptions{KeyStore: store})
	c := s.Client
	var backups [2]bytes.Buffer
	for i, name := range []string{"ann", "bob"} {
		_, err := c.Put(ctx, name, []byte("v"), client.PutOptions{Subject: name})
		testkit.NoError(t, err)
		_, err = c.BackUpKeyStore(ctx, &backups[i])
		testkit.NoError(t, err)
	}

	page, err := store.List(ctx, "subjects/", "", 0)
	testkit.NoError(t, err)
	for _, o := range page.Objects {
		testkit.NoError(t, store.Delete(ctx, o.Key))
	}
	s.Node.Subjects().ForgetAll()

	if r, err := c.RestoreKeyStore(ctx, &backups[0]); !errors.Is(err, client.ErrKeysMissing) || r.Missing != 1 {
		t.Errorf("restore of the older backup: %+v, %v", r, err)
	}
	if r, err := c.Scrub(ctx); !errors.Is(err, client.ErrNotRepaired) || len(r.Findings) != 1 {
		t.Errorf("scrub without a key: %+v, %v", r, err)
	}

	_, err = c.RestoreKeyStore(ctx, &backups[1])
	testkit.NoError(t, err)
	_, err = c.Scrub(ctx)
	testkit.NoError(t, err)
}
