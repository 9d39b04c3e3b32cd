package httpapi_test

import (
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// setTakeover makes the key store's owner record state a takeover at the given time, or none.
func (c *caller) setTakeover(since time.Time) {
	for ctx := c.t.Context(); ; {
		was, err := ownership.Read(ctx, c.store)
		testkit.NoError(c.t, err)
		next := was
		next.KeepsFormer, next.Since = !since.IsZero(), since
		if _, err = ownership.Write(ctx, c.store, was, next); !errors.Is(err, objstore.ErrChanged) {
			testkit.NoError(c.t, err)
			return
		}
	}
}

func (c *caller) awaitDestruction() {
	testkit.Await(c.t, "no erasure is pending", func() bool { return len(c.node.Ledger().Erasure().Pending) == 0 })
}

func TestErasureAfterTakeover(t *testing.T) {
	c := startNode(t)
	c.put("u/1", "one", "ann")
	since := time.Now().UTC().Truncate(time.Second)
	c.setTakeover(since)
	until := since.Add(ownership.FormerRetention)
	r, err := c.connect(client.Options{}, nil).Erase(t.Context(), client.Subject{Name: "ann"})
	if err != nil || r.Complete || !r.DestroyAt.Equal(until) || r.PendingReason == "" {
		t.Fatalf("%+v, %v", r, err)
	}
	c.want(410, "GET /v1/kv/u/1")
	c.admin(200, "describe", "ann").has(`"destroy_at":"` + until.Format(time.RFC3339))
	c.admin(202, "erase", "ann").has(`"destroyed_through":0`, `"destroy_at"`, `"receipt"`)
	c.want(202, `POST /v1/admin/subjects/erase {"subject":"ann"}`, "User-Agent: scribe-ledger-python/0.1.0").
		has(`"pending_receipt"`).lacks(`"receipt"`)
	c.want(202, `POST /v1/admin/subjects/replay {"subject_id":"`+r.SubjectID+`","erased_through":1}`).has(`"destroy_at"`)

	c.setTakeover(time.Time{})
	c.awaitDestruction()
	c.admin(200, "describe", "ann").has(`"destroyed_through":3`).lacks("destroy_at")
}

func TestErasureDuringOutage(t *testing.T) {
	c := startNode(t)
	c.put("u/1", "one", "ann")
	c.node.Subjects().ForgetAll()
	c.isStoreDown.Store(true)
	c.admin(404, "erase", "Ann")
	c.admin(200, "describe", "ann").has(`"live_keys":1`)
	c.admin(202, "erase", "ann").has(`"erased_through":1,"destroyed_through":0`, "cannot use the key store", `"receipt"`).lacks("destroy_at")
	c.want(410, "GET /v1/kv/u/1")
	c.isStoreDown.Store(false)
	c.awaitDestruction()
}
