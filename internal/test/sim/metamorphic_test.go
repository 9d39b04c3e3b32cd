package sim

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

var (
	metaSeed = flag.Uint64("metamorphic.seed", 0, "the only seed of TestMetamorphic to run")
	metaOps  = flag.Int("metamorphic.ops", 0, "operations of TestMetamorphic; default a number that takes seconds")
)

// TestMetamorphic applies the same random operations, including restarts and power cuts, to
// differently configured ledgers and compares every response. It needs no model: the configuration
// must not affect any result.
//
//	go test ./internal/test/sim -run '^TestMetamorphic$' -args -metamorphic.ops 10000    # as many as `make metamorphic`
func TestMetamorphic(t *testing.T) {
	seeds, ops := []uint64{1, 2}, 600
	if testing.Short() || raceDetector {
		seeds, ops = seeds[:1], 250
	}
	if *metaOps > 0 {
		seeds, ops = seeds[:1], *metaOps
	}
	if *metaSeed > 0 {
		seeds = []uint64{*metaSeed}
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			p, err := runOps(plan(seed, ops))
			if err != nil {
				n, err := shrink(seed, p.done, err)
				t.Fatalf("seed %d, operation %d: %v\n%vrepeat with: go test ./internal/test/sim -run '^TestMetamorphic$' -args "+
					"-metamorphic.seed %d -metamorphic.ops %d", seed, n, err, formatLastOps(plan(seed, n)), seed, n)
			}
			if testing.Verbose() {
				t.Logf("%d operations in %.1f s: %v", ops, time.Since(began).Seconds(), p)
			}
			if err := p.checkCoverage(ops); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// maxShrink bounds the search for a shorter failing run.
const maxShrink = time.Minute

// shrink searches for the shortest prefix of a seed's operations that fails when followed by a full
// read, since corruption often surfaces only in a later operation. It returns the prefix length and
// its error.
func shrink(seed uint64, n int, err error) (int, error) {
	until := time.Now().Add(maxShrink)
	lo := 0 // bisection; a non-monotonic failure yields a longer prefix, but never a passing one
	for lo+1 < n && time.Now().Before(until) {
		mid := (lo + n) / 2
		if p, e := runOps(plan(seed, mid)); e != nil {
			n, err = min(mid, p.done), e
		} else {
			lo = mid
		}
	}
	return n, err
}

// formatLastOps formats the last operations.
func formatLastOps(ops []metaOp) string {
	const n = 12
	var b strings.Builder
	for i := max(0, len(ops)-n); i < len(ops); i++ {
		fmt.Fprintf(&b, "%6d  %v\n", i+1, ops[i])
	}
	return b.String()
}

// A harness holds all subjects and their lineages.
type harness struct {
	subjects  []*subject
	lines     []*lineage
	done      int // operations completed
	restarts  int
	crashes   int
	responses int
}

func (p *harness) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d responses compared, %d restarts, %d power cuts", p.responses, p.restarts, p.crashes)
	for _, s := range p.subjects {
		m := s.stack.Ledger().Manifest()
		fmt.Fprintf(&b, "\n  %-30s %6d entries, %4d segments with %6d, %4d recorded", s.name, s.stack.Ledger().NextSeq(),
			len(m.Segments), m.TreeSize, s.countRecorded())
	}
	return b.String()
}

// runOps applies the operations to all subjects and finally reads everything.
func runOps(ops []metaOp) (p *harness, err error) {
	p = &harness{}
	defer func() {
		for _, s := range p.subjects {
			for _, h := range s.openIters {
				h.it.Close()
			}
			if s.stack != nil && err != nil {
				_ = s.close() // the run has already failed
			}
		}
	}()
	for i, v := range variants() {
		v.options = withRandomBlockSize(v.options, ops[0].b, uint64(i))
		leads := v.lineage == len(p.lines)
		if leads {
			p.lines = append(p.lines, newLineage())
		}
		s := &subject{variant: v, line: p.lines[v.lineage], isLeader: leads, mem: vfs.NewMem(), clock: &Clock{}}
		p.subjects = append(p.subjects, s)
		if err := s.open(); err != nil {
			return p, fmt.Errorf("%s: %w", s.name, err)
		}
	}
	for _, o := range append(ops[:len(ops):len(ops)], metaOp{do: doDrain}, metaOp{do: doAll}) {
		p.done++
		if err := p.do(o); err != nil {
			return p, fmt.Errorf("%v: %w", o, err)
		}
	}
	p.done = len(ops)
	return p, nil
}

// withRandomBlockSize gives each incarnation of a subject a random block size, covering the
// configurable range and smaller sizes.
func withRandomBlockSize(options func(incarnation int) Options, seed, subject uint64) func(incarnation int) Options {
	r := rand.New(rand.NewPCG(seed, subject))
	return func(incarnation int) Options {
		o := options(incarnation)
		o.Ledger.BlockBytes = 1 << r.IntN(17)
		return o
	}
}

// tick is the time between operations in microseconds. It exceeds the number of clock reads in one
// operation, so client writes have the same timestamps in all lineages.
const tick = 1000

func (p *harness) do(o metaOp) error {
	now := int64(p.done) * tick
	for _, s := range p.subjects {
		s.clock.micros = now
	}
	switch o.do {
	case doWrite, doSeal:
		for _, g := range p.lines {
			if o.do == doSeal {
				g.appendSeal(now)
			} else if err := g.appendWrite(o.cmd, now); err != nil {
				return err
			}
		}
		if !o.run {
			return p.forEach(^uint64(0), (*subject).proposeMissing)
		}
		return p.run()
	case doFlush:
		return p.forEach(o.who, (*subject).flush)
	case doCompact:
		return p.forEach(o.who, (*subject).compact)
	case doTrim:
		return p.forEach(o.who, func(s *subject) error {
			_, err := s.stack.Trim()
			return err
		})
	case doPrepare:
		return p.forEach(o.who, func(s *subject) error { return s.stack.Prepare() })
	case doRestart:
		return p.forEach(o.who, func(s *subject) error {
			p.restarts++
			return s.restart()
		})
	case doCrash:
		return p.forEach(o.who, func(s *subject) error {
			p.crashes++
			return s.crash(o)
		})
	}
	if err := p.run(); err != nil {
		return err
	}
	return p.compareRead(o)
}

// forEach calls do for the subjects selected by the bit mask who.
func (p *harness) forEach(who uint64, do func(*subject) error) error {
	for i, s := range p.subjects {
		if who>>i&1 == 0 {
			continue
		}
		if err := do(s); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

// run applies all commands on all subjects and compares the results of client commands.
func (p *harness) run() error {
	if err := p.forEach(^uint64(0), (*subject).run); err != nil {
		return err
	}
	first := p.lines[0].collectResults()
	for i, g := range p.lines[1:] {
		if got, want := strings.Join(g.collectResults(), "\n"), strings.Join(first, "\n"); got != want {
			return fmt.Errorf("writes to lineage %d give %s\nand to the first %s", i+1, got, want)
		}
	}
	p.responses += len(first)
	return nil
}

// compareRead runs a read on all subjects and compares the responses.
func (p *harness) compareRead(o metaOp) error {
	first := make([]*response, len(p.lines))
	for i, s := range p.subjects {
		a, err := s.query(o)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		p.responses++
		if first[s.lineage] == nil {
			first[s.lineage] = a
		} else if err := firstDifference(&first[s.lineage].exact, &a.exact); err != nil {
			return fmt.Errorf("%s differs from the leader of its lineage: %w", s.name, err)
		}
		if err := firstDifference(&first[0].common, &a.common); err != nil && i > 0 {
			return fmt.Errorf("%s differs from %s: %w", s.name, p.subjects[0].name, err)
		}
	}
	return nil
}

// firstDifference returns an error that describes the first differing line of two responses.
func firstDifference(want, got *bytes.Buffer) error {
	if bytes.Equal(want.Bytes(), got.Bytes()) {
		return nil
	}
	a, b := strings.Split(want.String(), "\n"), strings.Split(got.String(), "\n")
	i := 0
	for i < min(len(a), len(b))-1 && a[i] == b[i] {
		i++
	}
	return fmt.Errorf("in line %d of %d and %d\n%s\nand not\n%s", i+1, len(a), len(b), b[i], a[i])
}

// countRecorded returns the number of segment records in the log, including compactions.
func (s *subject) countRecorded() int {
	size := s.stack.Ledger().NextSeq()
	return int(size) - s.line.countBefore(size)
}

// checkCoverage returns an error if the operations exercised too few seals, trims, compactions or
// restarts.
func (p *harness) checkCoverage(ops int) error {
	trimmed, merged := 0, 0
	for _, s := range p.subjects {
		segments, recorded := len(s.stack.Ledger().Manifest().Segments), s.countRecorded()
		if segments == 0 || recorded < ops/250 {
			return fmt.Errorf("%s has %d segments, and %d are recorded, after %d operations", s.name, segments, recorded, ops)
		}
		if segments < recorded*2/3 {
			merged++
		}
		if s.stack.Log().FirstIndex() > 1 {
			trimmed++
		}
		if err := s.close(); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if ops >= 600 && (trimmed < 5 || merged == 0) {
		return fmt.Errorf("of %d subjects, only %d trimmed their logs and %d compacted their segments", len(p.subjects),
			trimmed, merged)
	}
	if p.restarts == 0 || p.crashes == 0 || p.restarts+p.crashes < ops/50 {
		return fmt.Errorf("%d restarts and %d power cuts in %d operations: too few", p.restarts, p.crashes, ops)
	}
	return nil
}
