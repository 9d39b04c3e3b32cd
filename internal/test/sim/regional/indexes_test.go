package regional

import (
	"crypto/sha256"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// indexShare divides -seeds, because a seed of TestIndexes reads much more than one of TestOperator.
const indexShare = 10

const (
	killedInBackfill event = "leader killed during a backfill"
	changedLeader    event = "backfill resumed by another leader"
	restoredIndex    event = "index restored from an archive"
	failedOverIndex  event = "index kept by a failover"
	recreated        event = "index dropped and added again"
	queried          event = "query compared with a scan"
	calledComplete   event = "answer called complete"
	countedOmitted   event = "omitted document counted as uncovered"
)

// TestIndexes runs the incidents of TestOperator while clients write documents and add, rebuild and
// drop indexes through every machine. Every answer must account for the documents that a scan finds
// (indexcheck_test.go).
func TestIndexes(t *testing.T) {
	from, n := *firstSeed, max(*seeds/indexShare, 4) // at least one seed for each incident
	if *onlySeed != 0 {
		from, n = *onlySeed, 1
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the goroutines take turns anyway
	total := counts{}
	required := []event{killedInBackfill, changedLeader, compacted, evicted, restoredIndex, failedOverIndex, recreated, queried,
		calledComplete, countedOmitted}
	isMissing := func(e event) bool { return total[e] == 0 && n >= defaultSeeds/indexShare && !t.Failed() }
	for i := 0; i < n || i < 2*defaultSeeds && slices.ContainsFunc(required, isMissing); i++ {
		t.Run(fmt.Sprint(from+i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runIndexes(t, from+i, total) })
		})
	}
	for _, e := range required {
		if t.Logf("%7d × %s", total[e], e); isMissing(e) {
			t.Errorf("no seed had this event: %s", e)
		}
	}
}

func runIndexes(t *testing.T, seed int, total counts) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("reproduce with: go test ./internal/test/sim/regional -run 'TestIndexes$' -v -seed %d", seed)
		}
	})
	o := newOperator(t, seed, false)
	load := &indexLoad{operator: o}
	load.repeat(400*time.Millisecond, load.writeDocuments)
	load.repeat(2*time.Second, func(p *process) { p.Driver().BeginTree(load.deadline()) })
	o.runFor(2 * time.Second)
	load.killDuringBackfill()
	if size := o.awaitLeader().Ledger().NextSeq(); seed%8 == 2 { // the restore that follows then has the index
		o.runUntil("the publication of the index", func() bool { return o.awaitLeader().TierStatus().Published >= size })
	}
	load.repeat(6*time.Second, load.changeIndex)
	load.repeat(2*time.Second, func(p *process) { o.checkIndexes(p, false) })
	o.isLastIncident = true
	[]func(){o.makeMistakes, o.loseRegion, o.loseAllDisks, o.loseRegion}[seed%4]()
	o.settle()
	load.countSurvivor()
	load.recreateIndex()
	load.stopped = true
	o.checkMembers()
	load.awaitIndexes()
	o.awaitConvergence()
	for _, p := range o.members() {
		o.checkIndexes(p, p == o.leader())
	}
	o.must(o.violation)
	for e, n := range o.supervisor.counts {
		total[e] += n
	}
}

// An indexLoad writes documents and changes indexes. It ignores the outcomes, because the checks
// compare the queries with whatever a ledger holds.
type indexLoad struct {
	*operator
	sent    []ledger.Command
	stopped bool
}

func (l *indexLoad) deadline() time.Time { return l.clock().Add(writeTimeout) }

// repeat calls do with a random machine, after random pauses.
func (l *indexLoad) repeat(maxPause time.Duration, do func(*process)) {
	l.runAfter(l.upTo(maxPause), func() {
		if l.stopped {
			return
		}
		if p := pick(l.rand, l.running(func(p *process) bool { return !p.isCopy })); p != nil {
			do(p)
			p.woken = true
		}
		l.repeat(maxPause, do)
	})
}

// writeDocuments sends a new batch, or repeats an earlier one with its idempotency key.
func (l *indexLoad) writeDocuments(p *process) {
	cmd := pick(l.rand, l.sent)
	if cmd.Ops == nil || l.rand.IntN(5) > 0 {
		cmd = ledger.Command{IdempotencyKey: fmt.Sprint("documents-", len(l.sent)), IsBatch: true}
		cmd.RequestHash = sha256.Sum256([]byte(cmd.IdempotencyKey))
		for range 1 + l.rand.IntN(3) {
			op := ledger.WriteOp{Op: tlog.OpDelete, Key: fmt.Appendf(nil, "doc/%c/%d", 'a'+l.rand.IntN(2), l.rand.IntN(5))}
			if l.rand.IntN(8) > 0 {
				op.Op, op.Value = tlog.OpPut, l.drawDocument()
				if l.rand.IntN(12) == 0 {
					op.ContentType, op.Plaintext, op.Value = envelope, new(op.Value), append([]byte(ciphertextMark), op.Value...)
				}
			}
			cmd.Ops = append(cmd.Ops, op)
		}
		l.sent = append(l.sent, cmd)
	}
	p.Driver().Begin(&cmd, l.deadline())
}

// An encrypted document has a valid envelope. Its ciphertext is not JSON, but the oracle can read it.
const ciphertextMark = "#"

var envelope = "scribe/encrypted-v1;" + strings.Repeat("B", 120) + ";"

func (l *indexLoad) drawDocument() []byte {
	isOdd := l.rand.IntN(8) == 0 // rarely, so that many answers are complete
	if isOdd && l.rand.IntN(4) == 0 {
		return []byte("not JSON")
	}
	var members []string
	for _, name := range []string{"text", "number", "time"} {
		a, b := pick(l.rand, literals[name]), pick(l.rand, literals[name])
		values := []string{a, a, a, a, "[" + a + "," + b + "]", "null"}
		if isOdd {
			values = []string{a, "{}", "[" + a + ",{}]", "[" + a + `,"` + strings.Repeat("x", index.MaxValueBytes+1) + `"]`}
		}
		members = append(members, fmt.Sprintf("%q:%s", name, pick(l.rand, values)))
	}
	return []byte("{" + strings.Join(members, ",") + "}")
}

// literals lists the values of each field, which is named after its type, in ascending order.
var literals = map[string][]string{
	"text":   {`"a"`, `"a\u0000"`, `"ab"`, `"b"`},
	"number": {"-10", "-2.5", "0", "3", "1e2"},
	"time":   {`"1969-12-31T23:59:59Z"`, `"2026-03-01T01:00:00+02:00"`, `"2026-03-01T00:00:00Z"`},
}

func (l *indexLoad) drawDefinition(name string) *index.Definition {
	d := &index.Definition{Name: name, Prefix: pick(l.rand, []string{"doc/", "doc/", "doc/a/"})}
	for _, i := range l.rand.Perm(3)[:1+l.rand.IntN(2)] {
		t := []index.Type{index.Text, index.Number, index.Time}[i]
		f, err := index.NewField(string(t), t)
		l.must(err)
		d.Fields = append(d.Fields, f)
	}
	d.Clear = l.rand.IntN(2)
	return d
}

// changeIndex adds an index, or rebuilds or drops it if it exists.
func (l *indexLoad) changeIndex(p *process) {
	name := pick(l.rand, []string{"second", "third"})
	if x := p.Ledger().Indexes().Find(name); x != nil && x.Supplement.Clear < len(x.Fields) && l.rand.IntN(2) == 0 {
		d := *x.Definition
		d.Clear = x.Supplement.Clear + 1
		p.Driver().BeginIndexChange("", name, &d, l.deadline())
	} else if x != nil {
		p.Driver().BeginIndexChange("", name, nil, l.deadline())
	} else {
		p.Driver().BeginIndexChange("", name, l.drawDefinition(name), l.deadline())
	}
}

// setIndex adds the index "first", or drops it if d is nil, and waits for the leader to apply that.
func (l *indexLoad) setIndex(d *index.Definition) {
	l.runUntil("an index change", func() bool {
		p := l.awaitLeader()
		if (p.Ledger().Indexes().Find("first") != nil) == (d != nil) {
			return true
		}
		p.Driver().BeginIndexChange("", "first", d, l.deadline())
		p.woken = true
		return false
	})
}

// killDuringBackfill adds an index, and cuts the power of the first leaders that build it.
func (l *indexLoad) killDuringBackfill() {
	l.setIndex(l.drawDefinition("first"))
	for range 2 {
		l.runFor(l.upTo(500 * time.Millisecond))
		p := l.awaitLeader()
		if x := p.Ledger().Indexes().Building(); x != nil && x.Backfilled > 0 && p.Driver().Probe().Role == raft.Leader {
			l.count(killedInBackfill)
		}
		crash(p)
		l.runFor(l.upTo(3 * time.Second))
		p.start()
		if next := l.awaitLeader(); next != p && next.Ledger().Indexes().Building() != nil {
			l.count(changedLeader)
		}
	}
}

// countSurvivor counts the incident if the index "first", which is older, has outlasted it.
func (l *indexLoad) countSurvivor() {
	switch seen := l.supervisor.counts; {
	case l.awaitLeader().Ledger().Indexes().Find("first") == nil:
	case seen[wipedAll] > 0:
		l.count(restoredIndex)
	case seen[failedOver] > 0:
		l.count(failedOverIndex)
	}
}

func (l *indexLoad) recreateIndex() {
	l.awaitIndexes()
	l.checkIndexes(l.awaitLeader(), true)
	l.setIndex(nil)
	l.runFor(time.Second)
	l.setIndex(l.drawDefinition("first"))
	l.count(recreated)
}

func (l *indexLoad) awaitIndexes() {
	l.runUntil("the end of the backfills", func() bool { return l.awaitLeader().Ledger().Indexes().Building() == nil })
}
