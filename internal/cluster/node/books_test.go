package node_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func declareBook(c *nodetest.Cluster, n *node.Node) error {
	book, err := accounts.Parse([]byte(`{"records":"pay/","accounts":[{"prefix":"wallets/","unit":"EUR"}]}`))
	testkit.NoError(c.T, err)
	_, err = c.AwaitOutcome(n.Driver().BeginBookChange(bookplan.Change{Records: book.Records, Book: book}, time.Time{}))
	return err
}

// expectRules checks that every member rejects a put of an account, and accepts any other.
func expectRules(c *nodetest.Cluster) {
	c.T.Helper()
	c.Leader()
	c.AwaitEqualLedgers()
	for _, m := range c.Machines {
		if _, err := c.Write(m.Node, "wallets/ann", "5"); !errors.As(err, new(*accounts.Violation)) {
			c.T.Fatalf("node %d: got %v, want a violation", m.ID, err)
		}
		c.MustWrite(m.Node, "wallets", "5")
	}
}

func TestRulesWaitForConfirmedUpgrade(t *testing.T) {
	c := newOlderCluster(t, 3)
	c.MustWrite(c.Leader(), "key", "value")
	if err := declareBook(c, c.Leader()); err == nil || !strings.Contains(err.Error(), "scribe upgrade confirm") {
		t.Fatalf("got %v, want a rejection that names the confirmation", err)
	}

	c.Tick(30)
	testkit.NoError(t, c.AwaitChange(c.Leader().Driver().BeginChange(membership.Confirm, 0, time.Time{})))
	testkit.NoError(t, declareBook(c, c.Leader()))
	expectRules(c)
}

func TestLaggingMemberCannotBypassNewRules(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	lead, lagging := c.Leader(), c.Member(c.Follower().Status().NodeID)
	c.MustWrite(lead, "key", "value")
	c.Tick(30)

	lagging.Suspended = map[string]bool{"apply": true}
	testkit.NoError(t, declareBook(c, lead))
	write := lagging.Node.Driver().Begin(nodetest.Put("wallets/ann", "5"), time.Time{})
	c.Tick(5)
	if lagging.Node.Ledger().Books() != nil {
		t.Fatal("the member does not lag")
	}

	lagging.Suspended = nil
	if _, err := c.AwaitOutcome(write); !errors.Is(err, ledger.ErrStaleLookups) && !errors.As(err, new(*accounts.Violation)) {
		t.Fatalf("got %v, want a rejection", err)
	}
	if _, err := c.Read(lead, "wallets/ann"); !errors.As(err, new(*ledger.NotFoundError)) {
		t.Fatalf("reading the account: got %v", err)
	}
}

func TestRulesSurviveRestartsSnapshotsAndRestores(t *testing.T) {
	store := objstore.NewMem(objstore.MemOptions{})
	c := nodetest.NewCluster(t, 3, func(o *node.Options) {
		nodetest.TrimEarly(o)
		withColdStore(store)(o)
	})
	c.MustWrite(c.Leader(), "key", "value")
	c.Tick(30)
	testkit.NoError(t, declareBook(c, c.Leader()))
	restartAll := func() {
		for _, m := range c.Machines {
			c.Kill(m.ID)
			c.Restart(m.ID)
		}
	}

	restartAll() // replays the log
	expectRules(c)

	c.FillSegments(3)
	restartAll() // reads the manifest
	expectRules(c)

	c.Join(c.Leader(), 4, false)
	expectRules(c)

	c.SealAll(c.Leader())
	upload(c, c.Leader(), store)
	p := publication(c, c.Leader())
	testkit.NoError(t, archive.Claim(t.Context(), store, p.Identity))
	testkit.NoError(t, archive.Publish(t.Context(), store, p))
	published, err := archive.Read(t.Context(), store)
	testkit.NoError(t, err)
	expectRules(newRestoredCluster(t, c.Now, store, published))
}
