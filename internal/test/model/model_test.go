package model

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
)

const (
	defaultSeeds = 10
	stepsPerSeed = 60
)

var (
	onlySeed  = flag.Uint64("seed", 0, "run only this seed")
	firstSeed = flag.Uint64("from", 1, "the first seed")
	seedCount = flag.Uint64("seeds", 0, "the number of seeds; each test has its own default")
)

// An action is an operation or a check.
type action struct {
	name   string
	weight int // the relative frequency of an operation, before a seed scales it
	run    func(*world)
}

// operations change the ledger, and the oracle with it.
var operations = []action{
	{"put", 6, (*world).put},
	{"stream", 2, (*world).putInStream},
	{"delete", 2, (*world).delete},
	{"batch", 4, (*world).writeBatch},
	{"transaction", 3, (*world).copyInTransaction},
	{"erase", 2, (*world).eraseAnySubject},
	{"add an index", 2, (*world).addIndex},
	{"rebuild an index", 1, (*world).rebuildIndex},
	{"drop an index", 1, (*world).dropIndex},
	{"seal", 2, (*world).seal},
	{"compact", 1, (*world).compact},
	{"evict", 2, (*world).evict},
	{"restart", 1, (*world).restart},
	{"wait", 1, (*world).wait},
	{"rotate the signing key", 1, (*world).rotateSigningKey},
	{"back up", 2, (*world).backUp},
	{"restore", 1, (*world).restore},
}

// checks change nothing. One follows each operation, and all follow the last one.
var checks = []action{
	{name: "check a key", run: (*world).checkKey},
	{name: "check a range", run: (*world).checkRange},
	{name: "check a filter", run: (*world).checkFilter},
	{name: "check queries", run: (*world).checkQueries},
	{name: "check a new client", run: (*world).checkNewClient},
	{name: "check an idle client", run: (*world).checkIdleClient},
	{name: "audit", run: (*world).auditServer},
}

// situations are the arguments of world.reach. The default seeds must reach each of them.
var situations = slices.Concat(documentKindNames(), []string{
	"inherited subject", "rejected put on an erased key", "transaction raced with an erasure",
	"erased an inherited subject", "erased an evicted value", "restored the backup after an erasure",
	"index before the data", "index after the data", "index with clear fields", "rebuild with more clear fields",
	"complete answer", "incomplete answer", "complete answer with an erased document", "filter used an index",
	"long key", "deleted key", "dropped index", "compaction", "evidence after a rotation", "evidence after a restore",
	"accepted a loss", "client missed several restores", "replayed an erasure", "audit after a rotation", "audit after a restore",
	"tenant with a shared index", "tenant after a restore",
	"audited an answer", "audited an extract", "audited an answer with low thresholds", "audited an extract with low thresholds",
})

func TestModel(t *testing.T) {
	required := slices.Concat(situations, slices.Sorted(maps.Keys(crossedThresholds)))
	for _, a := range slices.Concat(operations, checks) {
		required = append(required, a.name)
	}
	runSeeds(t, defaultSeeds, required, runSeed)
}

// runSeeds runs the seeds that the flags select. The default seeds must reach all that is required.
func runSeeds(t *testing.T, defaultCount uint64, required []string, run func(t *testing.T, seed uint64, reached map[string]int)) {
	first, count := *firstSeed, cmp.Or(*seedCount, defaultCount)
	if *onlySeed != 0 {
		first, count = *onlySeed, 1
	}
	reached, finished := map[string]int{}, uint64(0)
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() {
					if t.Failed() {
						t.Logf("to reproduce: go test ./internal/test/model -v -run %s -seed %d", t.Name(), seed)
					}
				})
				run(t, seed, reached)
				finished++
			})
		})
	}
	if first != 1 || finished < defaultCount || t.Failed() {
		return
	}
	for _, name := range required {
		if t.Logf("%6d %s", reached[name], name); reached[name] == 0 {
			t.Errorf("no seed has reached %q", name)
		}
	}
}

func runSeed(t *testing.T, seed uint64, reached map[string]int) {
	w := newWorld(t, seed, reached)
	run := func(a action) {
		w.logf("%s", a.name)
		reached[a.name]++
		a.run(w)
	}
	if w.config.startsWithIndex {
		w.addIndex()
	}
	for step := range stepsPerSeed {
		run(operations[pick(w.rand, w.config.operations)])
		run(pick(w.rand, checks))
		if step%5 == 4 {
			w.checkTenant()
		}
		if step%15 == 14 {
			w.checkSignedAnswers()
		}
	}
	for _, check := range checks {
		run(check)
	}
	w.backUp()
	w.checkNoRouteLeaks(w.server)
	w.countCrossedThresholds()
}
