package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/vfs"
)

// A plan describes the ledger to audit and the amount of hashing that requires.
type plan struct {
	Dir     string
	Entries uint64
	Nodes   uint64 // in the ledger tree and in the trees of all recorded segments
	Books   int    // whose rules the audit must check
	Bare    bool   // this run is the baseline
	Hasher  bool   // the baseline uses merkle.Hasher
	Profile string
}

// figures holds the measurements of one run.
type figures struct {
	Wall, CPU time.Duration
	HeapMiB   float64 // peak memory, excluding mapped files
}

func main() {
	entries := flag.Uint64("entries", 10_000_000, "entries of the ledger")
	rounds := flag.Int("rounds", 3, "turns of each side")
	dir := flag.String("dir", "", "`directory` of the ledger, created if missing and kept afterwards (default a temporary one)")
	profile := flag.String("profile", "", "write a CPU profile of the last audit to `FILE`")
	faults := flag.Bool("faults", false, "afterwards, inject 20 faults into a copy and check that an audit finds each one")
	hasher := flag.Bool("hasher", false, "make the baseline hash with merkle.Hasher, like the audit, instead of sha256.Sum256")
	bin := flag.String("incremental", "", "instead, measure audits through a node, with the programs in this `directory`")
	reportsBin := flag.String("reports", "", "instead, measure how the cost of reports grows, with the programs in this `directory`")
	transfers := flag.Int("transfers", 0, "instead, measure the cost of account rules for this many transfers")
	child := flag.String("child", "", "for the program itself")
	flag.Parse()
	var err error
	if *child != "" {
		err = measure.Answer(*child, os.Stdout, runOnce)
	} else if *bin != "" {
		err = measureIncremental(context.Background(), *bin, int(*entries))
	} else if *reportsBin != "" {
		err = measureReports(context.Background(), *reportsBin, *dir, max(*rounds, 1))
	} else if *transfers > 0 {
		err = measureRules(*transfers, max(*rounds, 1), *profile)
	} else {
		err = run(*dir, *entries, *rounds, *profile, *faults, *hasher)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "audit:", err)
		os.Exit(1)
	}
}

func run(dir string, entries uint64, rounds int, profile string, faults, hasher bool) error {
	if dir == "" {
		var err error
		if dir, err = os.MkdirTemp("", "scribe-bench-audit-"); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
	}
	var p plan
	if b, err := os.ReadFile(filepath.Join(dir, "plan.json")); err == nil {
		if err := json.Unmarshal(b, &p); err != nil {
			return err
		}
	} else {
		began := time.Now()
		if p, err = makeLedger(dir, entries); err != nil {
			return err
		}
		b, _ := json.Marshal(p)
		if err := os.WriteFile(filepath.Join(dir, "plan.json"), b, 0o644); err != nil {
			return err
		}
		fmt.Printf("made %d entries in %s\n", p.Entries, time.Since(began).Round(time.Second))
	}
	p.Dir, p.Hasher = dir, hasher
	if err := compareRuns(p, rounds, profile); err != nil || !faults {
		return err
	}
	return findFaults(p, os.Stdout)
}

// compareRuns alternates the audit and the baseline.
func compareRuns(p plan, rounds int, profile string) error {
	if rounds <= 0 {
		return nil
	}
	wall, cpu := map[bool][]time.Duration{}, map[bool][]time.Duration{}
	for _, bare := range measure.Alternate(rounds, true, false) {
		p.Bare, p.Profile = bare, profile
		var got figures
		if err := measure.Child(context.Background(), os.Args[0], p, &got); err != nil {
			return err
		}
		wall[bare], cpu[bare] = append(wall[bare], got.Wall), append(cpu[bare], got.CPU)
		fmt.Printf("%-6s %6.2f s, processors %6.2f s, %4.0f MiB\n", map[bool]string{true: "bare", false: "audit"}[bare], got.Wall.Seconds(),
			got.CPU.Seconds(), got.HeapMiB)
	}
	fmt.Printf("%d entries, %d tree nodes: the audit has %s of the speed of reading and hashing alone; by processor time %s\n", p.Entries, p.Nodes,
		measure.Ratio(measure.Median(wall[true]), measure.Median(wall[false])), measure.Ratio(measure.Median(cpu[true]), measure.Median(cpu[false])))
	return nil
}

// runOnce runs one side in the current process, which is a child.
func runOnce(p plan) (f figures, err error) {
	began, peak := time.Now(), watchMemory()
	if p.Bare {
		err = runBaseline(p)
	} else {
		err = runAudit(p)
	}
	cpu, errCPU := measure.CPUTime(os.Getpid())
	return figures{time.Since(began), cpu, peak()}, errors.Join(err, errCPU)
}

func watchMemory() (peak func() float64) {
	return measure.WatchMemory(measure.Anonymous, 50*time.Millisecond)
}

func runAudit(p plan) error {
	if p.Profile != "" {
		f, err := os.Create(p.Profile)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	r, err := auditOf(p.Dir)
	if err != nil {
		return err
	}
	if !r.Clean() || r.Entries != p.Entries {
		return fmt.Errorf("%d entries of %d, %v", r.Entries, p.Entries, r.Findings)
	}
	if len(r.Books) != p.Books {
		return fmt.Errorf("the audit has checked %d books instead of %d", len(r.Books), p.Books)
	}
	return nil
}

func auditOf(dir string) (*audit.Report, error) {
	d, err := audit.OpenDirectory(vfs.NewOS(), dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return audit.New(nil, audit.Options{Keys: d.Keys(), Scratch: func() (audit.Scratch, error) {
		f, err := os.CreateTemp("", "scribe-bench-*")
		if err != nil {
			return f, err
		}
		err = os.Remove(f.Name())
		return f, err
	}}).Copy(context.Background(), d)
}
