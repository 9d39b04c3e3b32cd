//go:build years

package years

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	accounts          = 50
	paymentsPerSecond = 100
	paymentsPerFile   = 25 // a file has 1 MiB; the store must keep up with them on two slow cores
)

// A shop is a tenant that writes verified payments, and files that fill the disks. Each write is a
// function of its number, so two counts describe what the ledger must contain.
type shop struct {
	t               *testing.T
	payments, files *stream

	// Each client has one endpoint and one round, so that no retry hides a rejection.
	verifying, plain []*client.Client
}

func openShop(c *cluster) *shop {
	c.scribe("admin", "key", "add", "shop", "--tenant", "shop", "--to", c.File("shop.key"))
	s := &shop{t: c.t}
	const interval = time.Second / paymentsPerSecond
	s.payments = &stream{t: c.t, name: "payments", write: s.pay, writers: 64, interval: interval}
	s.files = &stream{t: c.t, name: "files", write: s.putFile, writers: 2, interval: paymentsPerFile * interval}
	verifiers := c.verifiers()
	for _, m := range c.members {
		o := client.Options{Key: c.Secret("shop"), Rounds: 1}
		s.plain = append(s.plain, c.newClient(m, o))
		o.Verifiers = verifiers
		s.verifying = append(s.verifying, c.newClient(m, o))
	}
	return s
}

// startWriting writes further files and their share of payments in the background.
func (s *shop) startWriting(files int) {
	s.files.start(files)
	s.payments.start(files * paymentsPerFile)
}

// isIdle reports whether all writes have ended.
func (s *shop) isIdle() bool { return s.files.isIdle() && s.payments.isIdle() }

// tolerate sets the errors after which a write is repeated. Any other error fails the test.
func (s *shop) tolerate(codes ...client.Code) {
	s.files.tolerate(codes)
	s.payments.tolerate(codes)
}

// scatteredKey returns the nth key under a prefix. Like random ids, the keys have no order.
func scatteredKey(prefix string, n int) string {
	hash := sha256.Sum256(fmt.Append(nil, prefix, n))
	return fmt.Sprintf("%s%x", prefix, hash[:16])
}

func payment(n int) client.Transfer {
	amount := int64(1 + n%997)
	return client.Transfer{Key: scatteredKey("shop/payments/", n), Adds: []client.TransferAdd{
		{Key: fmt.Sprint("shop/balances/customer-", n%accounts), Amount: big.NewInt(-amount)},
		{Key: "shop/balances/till", Amount: big.NewInt(amount)},
	}}
}

// file returns the key and the incompressible value of the nth file.
func file(n int) (key string, value []byte) {
	key = scatteredKey("shop/files/", n)
	value = make([]byte, mib)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(key))).Read(value) // it never fails
	return key, value
}

func (s *shop) pay(ctx context.Context, n, attempt int) error {
	result, err := s.verifying[(n+attempt)%len(s.verifying)].SubmitTransfer(ctx, payment(n))
	if err != nil {
		return err
	}
	wasAppliedEarlier := attempt > 0 && result.Outcome == client.TransferAppliedBefore
	if result.Outcome != client.TransferApplied && !wasAppliedEarlier {
		return fmt.Errorf("the outcome is %s", result.Outcome)
	}
	return nil
}

func (s *shop) putFile(ctx context.Context, n, attempt int) error {
	key, value := file(n)
	_, err := s.plain[(n+attempt)%len(s.plain)].Put(ctx, key, value, client.PutOptions{IdempotencyKey: key})
	return err
}

// checkPayments checks with proofs that a member has every payment, and has applied each once.
func (s *shop) checkPayments(c *cluster, m *member) {
	s.t.Helper()
	reader := c.newClient(m, client.Options{Key: c.Secret("shop"), Verifiers: c.verifiers()})
	records := s.list(reader, "shop/payments/")
	if len(records) != s.payments.count {
		s.t.Fatalf("node %d has %d payments, want %d", m.id, len(records), s.payments.count)
	}
	wantBalances := map[string]int64{}
	for n := range s.payments.count {
		transfer := payment(n)
		if records[transfer.Key] == "" {
			s.t.Fatalf("node %d lacks payment %d", m.id, n)
		}
		for _, add := range transfer.Adds {
			wantBalances[add.Key] += add.Amount.Int64()
		}
	}
	balances := s.list(reader, "shop/balances/")
	for key, want := range wantBalances {
		if balances[key] != fmt.Sprint(want) {
			s.t.Fatalf("%s is %q at node %d, want %d", key, balances[key], m.id, want)
		}
	}
}

func (s *shop) list(reader *client.Client, prefix string) map[string]string {
	s.t.Helper()
	values := map[string]string{}
	for entry, err := range reader.Range(s.t.Context(), client.RangeOptions{Prefix: prefix}) {
		testkit.NoError(s.t, err)
		values[entry.Key] = string(entry.Value)
	}
	return values
}

// checkFiles checks that a member has the content of every file.
func (s *shop) checkFiles(c *cluster, m *member) {
	s.t.Helper()
	reader := c.newClient(m, client.Options{Key: c.Secret("shop")})
	for n := range s.files.count {
		key, want := file(n)
		got, err := reader.Get(s.t.Context(), key, client.GetOptions{})
		testkit.NoError(s.t, err)
		if !bytes.Equal(got.Data, want) {
			s.t.Fatalf("file %d differs at node %d", n, m.id)
		}
	}
}

// wantNothingLost checks the members, audits the ledger, and checks a restore from the bucket. It
// ends the cluster.
func (s *shop) wantNothingLost(c *cluster) {
	s.t.Helper()
	s.t.Log(s.payments)
	s.t.Log(s.files)
	began := time.Now()
	for _, m := range c.members {
		s.checkPayments(c, m)
	}
	c.audit()
	restored := c.restoreFromArchive()
	s.checkPayments(restored, restored.members[0])
	s.checkFiles(restored, restored.members[0])
	s.t.Logf("audited and restored in %v", time.Since(began).Round(time.Second))
}
