//go:build upgrade

package routine

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A tenant writes through a verifying client: the previous release's scribe until the cluster is
// upgraded, and then package client. Each stream repeats a write until it is acknowledged.
type tenant struct {
	*production
	client  *client.Client
	streams []*stream
	stopped atomic.Bool
	running sync.WaitGroup
}

type stream struct {
	name       string
	write      func(ctx context.Context, n int64) error
	command    func(n int64) []string // the same write, for scribe
	isUpgraded bool
	acked      atomic.Int64
	failure    atomic.Pointer[error] // the last one
}

const balanceKey = "shop/balances/ann"

func valueOf(key string) []byte { return []byte(strings.Repeat(key, 40)) }

func (s *stream) key(n int64) string { return fmt.Sprintf("shop/%s/%08d", s.name, n) }

func startTenant(p *production) *tenant {
	p.mustRun("admin", "key", "add", "shop", "--tenant", "shop", "--manage-subjects", "--to", p.File("shop.key"))
	verifier := p.mustRun("admin", "checkpoint", "--verifier-key")
	testkit.NoError(p.t, os.WriteFile(p.File("ledger.key"), []byte(verifier), 0o600))
	trust := p.HTTP.Transport.(*http.Transport).TLSClientConfig.Clone()
	c, err := client.New([]string{p.URL(1), p.URL(2), p.URL(3), p.URL(4)}, client.Options{TLS: trust, Key: p.Secret("shop"),
		Verifiers: strings.Fields(verifier), StateFile: p.File("shop.trust")})
	testkit.NoError(p.t, err)
	n := &tenant{production: p, client: c}
	payments := &stream{name: "payments", command: func(int64) []string { return []string{"add", balanceKey, "1"} }}
	payments.write = func(ctx context.Context, i int64) error {
		_, _, err := c.Add(ctx, balanceKey, big.NewInt(1), client.AddOptions{IdempotencyKey: payments.key(i), Prove: true})
		return err
	}
	n.streams = []*stream{payments, n.newPuts("orders", ""), n.newPuts("visits", "regular")}
	p.t.Cleanup(n.stop)
	return n
}

func (n *tenant) newPuts(name, subject string) *stream {
	s := &stream{name: name}
	s.command = func(i int64) []string {
		if subject == "" {
			return []string{"put", s.key(i), string(valueOf(s.key(i)))}
		}
		return []string{"put", s.key(i), string(valueOf(s.key(i))), "--subject", subject}
	}
	s.write = func(ctx context.Context, i int64) error {
		key := s.key(i)
		_, err := n.client.Put(ctx, key, valueOf(key), client.PutOptions{IdempotencyKey: key, Subject: subject, Prove: true})
		return err
	}
	return s
}

func (n *tenant) startStreams() {
	for _, s := range n.streams {
		n.running.Go(func() {
			for ; !n.stopped.Load(); time.Sleep(50 * time.Millisecond) {
				n.attempt(s)
			}
		})
	}
}

func (n *tenant) attempt(s *stream) {
	ctx, cancel := context.WithTimeout(n.t.Context(), 10*time.Second)
	defer cancel()
	i, isViolation := s.acked.Load(), false
	var err error
	if s.isUpgraded {
		err = s.write(ctx, i)
		isViolation = client.Refused(err)
	} else if status, out := n.runIn(*e2e.Older, "shop", append(s.command(i), "--idempotency-key", s.key(i), "--verifier-key", n.File("ledger.key"))...); status != 0 {
		err, isViolation = errors.New(out), status == 5
	}
	if err == nil {
		s.acked.Add(1)
		s.isUpgraded = n.isUpgraded.Load()
		return
	}
	if s.failure.Store(&err); isViolation {
		n.t.Errorf("the client rejects the response to %s: %v", s.key(i), err)
	}
}

func (n *tenant) stop() {
	n.stopped.Store(true)
	n.running.Wait()
}

// awaitWrites waits until each stream has had further writes acknowledged.
func (n *tenant) awaitWrites() {
	n.t.Helper()
	for _, s := range n.streams {
		want := s.acked.Load() + 3
		testkit.Eventually(n.t, patience, func() string {
			if failure := s.failure.Load(); s.acked.Load() < want && failure != nil {
				return fmt.Sprintf("%s: %v", s.name, *failure)
			} else if s.acked.Load() < want {
				return s.name
			}
			return ""
		})
	}
}

// wantErased checks, with a proof, that a key's value is erased.
func (n *tenant) wantErased(key string) {
	n.t.Helper()
	_, err := n.client.Get(n.t.Context(), key, client.GetOptions{})
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeErased {
		n.t.Fatalf("%s is not erased: %v", key, err)
	}
}

// checkWrites stops the streams, and checks with proofs that each write was applied exactly once.
func (n *tenant) checkWrites() {
	n.stop()
	for _, s := range n.streams {
		was := s.acked.Load()
		if n.attempt(s); s.acked.Load() == was { // its last write may have had an unknown outcome
			n.t.Fatal(*s.failure.Load())
		}
		n.t.Logf("%d %s", s.acked.Load(), s.name)
	}
	balance, err := n.client.Get(n.t.Context(), balanceKey, client.GetOptions{})
	testkit.NoError(n.t, err)
	if want := fmt.Sprint(n.streams[0].acked.Load()); string(balance.Data) != want {
		n.t.Errorf("the balance is %s after %s payments", balance.Data, want)
	}
	for _, s := range n.streams[1:] {
		for i := range s.acked.Load() {
			if v, err := n.client.Get(n.t.Context(), s.key(i), client.GetOptions{}); err != nil || string(v.Data) != string(valueOf(s.key(i))) {
				n.t.Fatalf("%s is lost: %v", s.key(i), err)
			}
		}
	}
}
