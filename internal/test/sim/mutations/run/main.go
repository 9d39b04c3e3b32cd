package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"github.com/scribe-ledger/scribe/internal/test/sim/mutations"
)

func main() {
	if err := run(os.Args[1:], os.Stdout, os.Stderr); err != nil {
		if !errors.Is(err, flag.ErrHelp) {
			fmt.Fprintln(os.Stderr, err)
		}
		os.Exit(1)
	}
}

// options holds the command-line flags.
type options struct {
	only        []string
	from        int
	to          int
	list        bool
	names       bool
	first       bool
	seeds       int
	seedTimeout time.Duration
	testTimeout time.Duration
	workers     int
	control     bool
	tests       bool
	verbose     bool
}

func parseFlags(args []string, errs io.Writer) (options, error) {
	var o options
	f := flag.NewFlagSet("run", flag.ContinueOnError)
	f.SetOutput(errs)
	only := f.String("only", "", "comma-separated names of the mutations to run (default all)")
	bugs := f.String("bugs", "", "range of bug numbers to run, such as 29-53 (default all)")
	f.BoolVar(&o.list, "list", false, "list the mutations and their expected killers without running them")
	f.BoolVar(&o.names, "names", false, "print only the names of the mutations, one on each line")
	f.BoolVar(&o.first, "first", false, "stop at the first failing test, and simulate only the surviving mutants")
	f.IntVar(&o.seeds, "seeds", 150, "number of simulator seeds per mutant")
	f.DurationVar(&o.seedTimeout, "seed-timeout", time.Minute, "time limit for one seed")
	f.DurationVar(&o.testTimeout, "test-timeout", 5*time.Minute, "time limit for the tests of one package")
	f.IntVar(&o.workers, "workers", runtime.GOMAXPROCS(0), "number of mutants to run concurrently")
	f.BoolVar(&o.control, "control", true, "first run the commands on the unmodified code")
	f.BoolVar(&o.tests, "tests", true, "run the package tests as well as the simulator")
	f.BoolVar(&o.verbose, "v", false, "print the failure of each mutant")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if *only != "" {
		o.only = strings.Split(*only, ",")
		o.verbose = o.verbose || len(o.only) == 1
	}
	if *bugs != "" {
		if n, err := fmt.Sscanf(*bugs, "%d-%d", &o.from, &o.to); n != 2 || err != nil {
			return o, fmt.Errorf("run: -bugs must be a range such as 29-53, got %q", *bugs)
		}
	}
	if o.workers < 1 || o.seeds < 0 || f.NArg() > 0 {
		return o, errors.New("run: -workers must be at least 1, -seeds must not be negative, and positional arguments are not accepted")
	}
	return o, nil
}

func run(args []string, out, errs io.Writer) error {
	o, err := parseFlags(args, errs)
	if err != nil {
		return err
	}
	chosen, err := selectMutations(&o)
	if err != nil {
		return err
	}
	if o.names {
		for i := range chosen {
			fmt.Fprintln(out, chosen[i].Name)
		}
		return nil
	}
	if o.list {
		printTable(out, &o, chosen, func(i int) string { return describeExpected(&chosen[i]) })
		return nil
	}
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return fmt.Errorf("find the module: %w", err)
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	r := runner{options: o, root: strings.TrimSpace(string(root)), dir: dir, out: out}
	return r.run(chosen)
}

// includesBug reports whether the bug number is selected.
func (o *options) includesBug(bug int) bool { return o.to == 0 || (o.from <= bug && bug <= o.to) }

func selectMutations(o *options) ([]mutations.Mutation, error) {
	all := mutations.All()
	all = slices.DeleteFunc(all, func(m mutations.Mutation) bool { return !o.includesBug(m.Bug) })
	if len(o.only) == 0 {
		return all, nil
	}
	var out []mutations.Mutation
	for _, name := range o.only {
		i := slices.IndexFunc(all, func(m mutations.Mutation) bool { return m.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("run: unknown mutation %q", name)
		}
		out = append(out, all[i])
	}
	return out, nil
}

// runner runs mutants.
type runner struct {
	options
	root string // module root
	dir  string // build directory
	out  io.Writer

	mu  sync.Mutex // guards out and bar
	bar *progressbar.ProgressBar
}

func (r *runner) run(chosen []mutations.Mutation) error {
	began := time.Now()
	if r.control {
		if err := r.runControl(chosen); err != nil {
			return fmt.Errorf("control run without mutations: %w", err)
		}
	}
	if term.IsTerminal(int(os.Stderr.Fd())) {
		r.bar = progressbar.Default(int64(len(chosen)), "mutants")
	}
	verdicts := make([]verdict, len(chosen))
	next := make(chan int)
	var workers sync.WaitGroup
	for range min(r.workers, len(chosen)) {
		workers.Go(func() {
			for i := range next {
				verdicts[i] = r.evaluateMutant(&chosen[i])
				r.reportVerdict(&verdicts[i])
			}
		})
	}
	for i := range chosen {
		next <- i
	}
	close(next)
	workers.Wait()
	printTable(r.out, &r.options, chosen, func(i int) string { return verdicts[i].describeOutcome() })
	return summarize(r.out, verdicts, time.Since(began))
}

// runControl runs the selected tests and seeds on the unmodified code, where all must pass.
func (r *runner) runControl(chosen []mutations.Mutation) error {
	m := mutations.Mutation{Name: "control", SkipSim: chosen[0].SkipSim}
	for i := range chosen {
		if chosen[i].SkipSim == "" {
			m.SkipSim = ""
		}
		for _, pkg := range chosen[i].Tests {
			if !slices.Contains(m.Tests, pkg) {
				m.Tests = append(m.Tests, pkg)
			}
		}
	}
	v := r.evaluateMutant(&m)
	switch {
	case v.err != nil:
		return v.err
	case v.seed != 0:
		return fmt.Errorf("seed %d fails: %s", v.seed, v.message)
	case len(v.tests) > 0:
		return fmt.Errorf("tests fail: %s", strings.Join(v.tests, ", "))
	}
	return nil
}

func (r *runner) reportVerdict(v *verdict) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bar != nil {
		_ = r.bar.Add(1) // the progress bar is cosmetic
	}
	if r.verbose || v.survived() || v.err != nil {
		fmt.Fprintln(r.out, v.String())
	}
}

// path returns the absolute path of a file in the module.
func (r *runner) path(file string) string { return filepath.Join(r.root, filepath.FromSlash(file)) }
