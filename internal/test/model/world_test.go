package model

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A world is the state of one seed.
type world struct {
	t       *testing.T
	ctx     context.Context
	rand    *rand.Rand
	config  configuration
	reached map[string]int

	thresholds *threshold.Set // of the node and the clients; nil for the defaults
	wallOffset *atomic.Int64  // the nanoseconds by which the node's wall clock is ahead of the virtual time

	oracle    oracle
	indexes   []client.IndexDefinition
	secrets   int      // the number of secrets drawn
	erased    []string // the secrets of all erased versions, also of those that a restore has lost
	destroyed []string // the contents of the objects that erasures have removed from the key store

	server                 *server
	plain, verifying, idle *client.Client // idle verifies too
	backup                 backupState
	trust                  trustState
	answers                answerState
	audits                 map[string]*audit.State // by source
	catalogs               string                  // has a folder for each source, if the thresholds are low

	adminKey   string // empty unless the ledger is protected
	tenant     *tenant
	tenantRand *rand.Rand

	// isLikeEmbedded starts nodes without a cluster name, so that they keep no checklist after a restore.
	isLikeEmbedded bool
}

// newEmptyWorld starts an unprotected ledger. The adjustments can change the configuration that the
// seed has drawn.
func newEmptyWorld(t *testing.T, seed uint64, reached map[string]int, adjustments ...func(*world)) *world {
	w := &world{t: t, ctx: t.Context(), rand: rand.New(rand.NewPCG(seed, 0)), reached: reached,
		oracle: oracle{}, backup: backupState{store: newStore("backup")}, audits: map[string]*audit.State{}}
	w.wallOffset = new(atomic.Int64)
	w.config = drawConfiguration(w.rand)
	w.config.hasLowThresholds = hasLowThresholds(seed)
	if w.config.hasLowThresholds {
		w.thresholds = threshold.Lower(lowThresholds())
	}
	w.catalogs = t.TempDir()
	w.answers = answerState{dir: t.TempDir(), rand: rand.New(rand.NewPCG(seed, 2))}
	for _, adjust := range adjustments {
		adjust(w)
	}
	w.logf("%+.24v", w.config)
	w.server = w.newServer()
	w.start(w.server)
	return w
}

// newWorld is like newEmptyWorld, and also connects the clients. It protects every other ledger.
func newWorld(t *testing.T, seed uint64, reached map[string]int, adjustments ...func(*world)) *world {
	w := newEmptyWorld(t, seed, reached, adjustments...)
	w.plain = w.connect(w)
	if seed%2 == 0 {
		w.protect(seed)
	}
	key := w.fetchKey()
	w.trust, w.verifying, w.idle = trustState{firstKey: key, originKey: key}, w.connect(w, key), w.connect(w, key)
	return w
}

// logf logs a step if only one seed runs.
func (w *world) logf(format string, args ...any) {
	if w.t.Helper(); *onlySeed != 0 {
		w.t.Logf(format, args...)
	}
}

// reach counts a situation if it has occurred.
func (w *world) reach(situation string, hasOccurred bool) {
	if !slices.Contains(situations, situation) && !slices.Contains(expirySituations, situation) {
		panic(fmt.Sprintf("%q is not in situations", situation))
	}
	if hasOccurred {
		w.reached[situation]++
	}
}

func (w *world) must(err error) {
	w.t.Helper()
	testkit.NoError(w.t, err)
}

func (w *world) oneIn(n int) bool { return w.rand.IntN(n) == 0 }

func (w *world) clients() []*client.Client { return []*client.Client{w.plain, w.verifying} }

func (w *world) collect(list iter.Seq2[*client.Entry, error]) (results []result) {
	w.t.Helper()
	for e, err := range list {
		w.must(err)
		results = append(results, result{e.Key, string(e.Value), e.Subject, e.Op == client.OpDelete, e.Erased})
	}
	return results
}
