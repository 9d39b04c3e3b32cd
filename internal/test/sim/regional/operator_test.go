package regional

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/merkle"
)

const (
	defaultSeeds = 24
	// fullSuiteSeeds is the smallest run that must reach all of allMechanisms.
	fullSuiteSeeds = 200
)

var (
	seeds     = flag.Int("seeds", defaultSeeds, "number of seeds of TestOperator")
	firstSeed = flag.Int("from", 1, "first seed of TestOperator")
	onlySeed  = flag.Int("seed", 0, "run only this seed of TestOperator, and log its actions")
)

// An event is something that the seeds must reach. See allEvents and allMechanisms.
type event string

const (
	uploaded            event = "segment uploaded"
	evicted             event = "segment evicted"
	compacted           event = "segments compacted"
	swept               event = "object swept"
	restarted           event = "member restarted"
	cloned              event = "disk cloned"
	reusedID            event = "id of a running member reused"
	reusedIDInPartition event = "id of an unreachable member reused"
	wipedOne            event = "one disk wiped"
	wipedAll            event = "all disks wiped"
	restored            event = "archive restored"
	restoredBackup      event = "backup restored as the new archive"
	restoredReadOnly    event = "backup restored for members without a store"
	restoredNewer       event = "newer archive restored instead of a backup"
	leftArchive         event = "archive left to its newer entries"
	moved               event = "member moved"
	interrupted         event = "restart during a command"
	joinedInPartition   event = "join during a partition"
	removedInPartition  event = "removal during a partition"
	keptQuorum          event = "removal rejected to keep the quorum"
	failedOver          event = "failover"
	failedOverTwice     event = "second failover"
	failedOverRemoved   event = "failover by removed members"
	failedBack          event = "failback"
	recovered           event = "one voter recovered"
	fencedWhileRunning  event = "running old members fenced through the archive"
	fencedByArchive     event = "returning old members fenced through the archive"
	fencedBySurvivor    event = "returning old members fenced by the survivor"
	rehearsalRejected   event = "rehearsal on a fresh copy exposed by the original"
	unfencedByOriginal  event = "mistaken fence lifted by the original"
	unfencedByOperator  event = "mistaken fence lifted by the operator"
	reconciled          event = "unreplicated write appended"
	reported            event = "unreplicated write reported but not appended"
	retried             event = "unreplicated write that its client had repeated"
	watchEnded          event = "watch ended by a change of history"
	stoppedAll          event = "all machines stopped"
	crashedAll          event = "all machines lost power"
	cutFromStores       event = "all machines cut off from the stores"
	stagedSettings      event = "second environment from the settings"
	stagedRestore       event = "second environment from the archive"
	stagedBackup        event = "second environment from a backup"
	stagedDisks         event = "second environment from the disks"
	stagedRecovery      event = "second environment from a recovered disk"
	stagedWithoutFlag   event = "second environment recovered without --from-copy"
	stagingUploaded     event = "segment uploaded by the second environment"
	stagingSwept        event = "object swept by the second environment"
	stagingErasure      event = "erasure by the second environment rejected"
	keptStores          event = "stores kept beside the second environment"
	handedOver          event = "stores handed over"
	discardedFormer     event = "former owner's objects discarded"
	erased              event = "subject erased"
	decrypted           event = "value decrypted"
	resumedAfterCrash   event = "erasure resumed after a crash"
	resumedByNewLeader  event = "erasure resumed by another leader"
	resumedAfterOutage  event = "erasure resumed after an outage of the key store"
)

// allEvents returns the events that must happen in the course of the default seeds.
func allEvents() []event {
	return []event{uploaded, evicted, compacted, swept, restarted, cloned, reusedID, reusedIDInPartition, wipedOne, wipedAll, restored,
		restoredBackup, restoredReadOnly, restoredNewer, leftArchive, moved, interrupted, joinedInPartition,
		removedInPartition, keptQuorum, failedOver, failedOverTwice, failedOverRemoved, failedBack, reconciled, reported, retried, watchEnded,
		stoppedAll, crashedAll, cutFromStores, stagedSettings, stagedRestore, stagedBackup, stagedDisks, stagedRecovery, stagingUploaded,
		stagingSwept, stagingErasure, keptStores, handedOver, discardedFormer, erased, decrypted,
		recovered, fencedWhileRunning, fencedByArchive, fencedBySurvivor, stagedWithoutFlag, rehearsalRejected, unfencedByOriginal,
		unfencedByOperator}
}

// allMechanisms returns the events that show a node's background work. Only the full suite must reach them.
func allMechanisms() []event {
	return []event{resumedAfterCrash, resumedByNewLeader, resumedAfterOutage}
}

type counts map[event]int

func (c counts) add(e event) { c[e]++ }

// TestOperator simulates an operator who makes mistakes, loses regions and restores. See the
// package comment for the invariants.
func TestOperator(t *testing.T) {
	from, n := *firstSeed, *seeds
	if *onlySeed != 0 {
		from, n = *onlySeed, 1
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the live heap is tiny
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))   // the goroutines take turns anyway
	total := counts{}
	isMissing := func(e event) bool { return total[e] == 0 && n >= defaultSeeds && !t.Failed() }
	// Any change of the code changes the runs, so a rare event may need more seeds.
	for i := 0; i < n || i < 8*defaultSeeds && slices.ContainsFunc(allEvents(), isMissing); i++ {
		seed := from + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			for e, n := range runOperator(t, seed).counts {
				total[e] += n
			}
		})
	}
	for _, e := range allEvents() {
		if t.Logf("%7d × %s", total[e], e); isMissing(e) {
			t.Errorf("no seed had this event: %s", e)
		}
	}
	isFullSuite := n >= fullSuiteSeeds
	for _, e := range allMechanisms() {
		t.Logf("%7d × %s", total[e], e)
		if isFullSuite && isMissing(e) {
			t.Errorf("no seed reached this mechanism: %s", e)
		}
	}
}

// TestOperatorIsReproducible checks that the goroutines of the HTTP clients do not affect a run.
func TestOperatorIsReproducible(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, seed := range []int{1, 2, 4} { // without subjects
		a, b := runOperator(t, seed), runOperator(t, seed)
		if a.root != b.root || a.took != b.took || !maps.Equal(a.counts, b.counts) {
			t.Errorf("seed %d has two outcomes: %v and %v", seed, a, b)
		}
	}
}

// An outcome summarizes a run.
type outcome struct {
	counts counts
	took   time.Duration
	root   merkle.Hash
}

func runOperator(t *testing.T, seed int) (out outcome) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("reproduce with: go test ./internal/test/sim/regional -run 'TestOperator$' -v -seed %d", seed)
			}
		})
		o := newOperator(t, seed, seed%3 == 0)
		if o.subjects != nil {
			o.subjects.interruptErasure()
		}
		for left := 1 + seed%2; left > 0; left-- {
			o.isLastIncident = left == 1
			incidents := []func(){o.makeMistakes, o.loseRegion, o.loseRegion, o.loseAllDisks, o.loseZone, o.loseZone}
			if o.subjects != nil || o.rand.IntN(2) == 0 {
				o.planStaging()
				incidents = append(incidents, o.loseProduction, o.loseProduction, o.loseProduction)
			} else {
				incidents = append(incidents, o.rehearseOnFreshCopy, o.rehearseOnFreshCopy, o.rehearseOnFreshCopy)
			}
			pick(o.rand, incidents)()
			o.settle()
		}
		o.subjects.check()
		o.checkMembers()
		out.counts, out.took = o.supervisor.counts, o.now
		_, out.root = o.awaitLeader().Ledger().Root()
	})
	return out
}

// An operator runs one ledger through a series of incidents.
type operator struct {
	*world
	load     *workload
	subjects *subjectLoad // may be nil
	watcher  *watcher
	shell    *caller // for the operator's commands

	bucket         *bucket
	home           string         // the voters' region
	size           map[string]int // the intended number of members, by region
	cluster        string         // the cluster that must survive
	lastID         uint64
	isLastIncident bool
	located        []string         // the argument of --at
	voters         []*process       // the voters before the current incident
	failovers      []*failover.Plan // those of the current incident
	recoveredFrom  string           // the cluster that a recovery has ended in the current incident

	ctx     context.Context // ends with the run
	clients sync.WaitGroup
}

func regions() []string { return []string{"eu", "us", "ap"} }

func newOperator(t *testing.T, seed int, hasSubjects bool) *operator {
	w := newEmptyWorld(t, seed, 25*time.Millisecond, 250*time.Millisecond)
	time.Sleep(time.Until(w.clock())) // the bubble's clock and the world's now agree
	w.lease = pick(w.rand, []time.Duration{0, 2 * time.Second})
	w.supervisor = &supervisor{w: w, counts: counts{}, maxLocalBytes: pick(w.rand, []int64{1, 1, 4 << 10}),
		deleteAfter: pick(w.rand, []time.Duration{2 * time.Second, 4 * time.Second})}
	o := &operator{world: w, shell: newCaller(w, 0), bucket: newBucket(w), home: "eu", ctx: t.Context(),
		size: map[string]int{"eu": pick(w.rand, []int{1, 3}), "us": pick(w.rand, []int{1, 1, 2}), "ap": pick(w.rand, []int{0, 1, 1})}}
	t.Cleanup(func() {
		synctest.Wait() // for the requests that the end of the test has canceled
		o.removeStaging()
		crash(o.all...) // releases the requests that wait for a node
		w.supervisor.handover.Add(1)
		o.clients.Wait()
		time.Sleep(time.Minute) // the choice of a subject's key outlives its caller
	})
	if hasSubjects {
		cryptotest.SetGlobalRandom(t, uint64(seed))
		w.supervisor.keys = newBucket(w)
	}
	o.logf("members %v, fence_after %v", o.size, o.lease)
	first := o.newMachine(o.newID(), o.home)
	first.start()
	o.cluster = first.ClusterID()
	o.repairMembers()
	o.load = startWorkload(w, o.cluster)
	if hasSubjects {
		o.subjects = startSubjects(o)
	}
	o.watcher = newWatcher(w, 1)
	o.clients.Go(func() { o.watcher.run(o.ctx) })
	o.runFor(2*time.Second + o.upTo(2*time.Second))
	return o
}

// logf logs an action if a single seed is run.
func (w *world) logf(format string, args ...any) {
	if *onlySeed != 0 {
		w.t.Helper()
		w.t.Logf("%v: %s", w.now, fmt.Sprintf(format, args...))
	}
}

func (o *operator) count(e event) { o.supervisor.counts.add(e) }

func (o *operator) newID() uint64 {
	o.lastID++
	return o.lastID
}

func (o *operator) newMachine(id uint64, region string) *process {
	p := o.addMachine(id, region)
	p.bucket, p.clusterName = o.bucket, "production"
	return p
}

// running returns the running machines for which holds is true, or all of them if it is nil.
func (w *world) running(holds func(*process) bool) []*process {
	return slices.DeleteFunc(slices.Clone(w.all), func(p *process) bool { return p.Node == nil || holds != nil && !holds(p) })
}

// pick returns a random element, or the zero value if there is none.
func pick[T any](r *rand.Rand, from []T) (x T) {
	if len(from) == 0 {
		return x
	}
	return from[r.IntN(len(from))]
}
