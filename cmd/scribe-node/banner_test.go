package main

import (
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
)

type wildcardListener struct{ net.Listener }

func (wildcardListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv6unspecified, Port: 8001} }

func TestBannerSuggestsDialableAddress(t *testing.T) {
	var out strings.Builder
	p := &process{config: config.Default(), stderr: &out, addrs: &addresses{http: wildcardListener{}}}
	p.slot = new(backendSlot)
	p.slot.setPlaceholder(&placeholder{})
	if p.printBanner(); !strings.Contains(out.String(), "curl http://127.0.0.1:8001/") {
		t.Error(out.String())
	}
}

// TestBannerWaitsOnlyForAMissingKey measures the wait on a simulated clock.
func TestBannerWaitsOnlyForAMissingKey(t *testing.T) {
	for name, tc := range map[string]struct {
		required *keyRequirement
		hasKey   bool
		want     time.Duration
	}{
		"an open ledger":                   {},
		"a protected ledger":               {hasKey: true},
		"a restart with the admin key":     {required: new(keyRequirement), hasKey: true},
		"the key cannot be created so far": {required: new(keyRequirement), want: bannerKeyTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewCluster(t, 1, func(o *node.Options) {
				o.Signing.Store = func(*sign.Key) error { return nil }
			})
			n := c.Leader()
			c.Until("the ledger has a signing key", func() bool { return len(n.SigningStatus().Keys) > 0 })
			if tc.hasKey {
				add := func(keys *access.Table) (access.Change, error) {
					return keys.Add(firstKey(access.Secret{SHA256: access.Hash{1}}), "", c.Now)
				}
				_, err := c.AwaitOutcome(n.Driver().BeginKeys("", c.Now.Add(time.Minute), add))
				testkit.NoError(t, err)
			}

			synctest.Test(t, func(t *testing.T) {
				p := &process{node: &openNode{Node: n}, required: tc.required}
				p.access.ctx, p.access.watches = t.Context(), new(sync.WaitGroup)
				began := time.Now()
				<-p.awaitLedgerKeys()
				if took := time.Since(began); took != tc.want {
					t.Errorf("the banner waits for %v, want %v", took, tc.want)
				}
			})
		})
	}
}
