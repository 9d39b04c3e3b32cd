package sim

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// oneCase selects a single case, as printed by a failure.
var oneCase = flag.String("case", "", "the only case to run, as a failed test printed it")

// isSelected reports whether a case should run.
func isSelected(name string) bool { return *oneCase == "" || *oneCase == name }

// failCase fails the test and prints the command that repeats the case.
func failCase(t *testing.T, name string, err error) {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	t.Fatalf("%v\nrepeat with: go test ./internal/test/sim -run '^%s$' -args -case '%s'", err, test, name)
}

// smallOptions returns options with which a few hundred entries fill several log files and
// segments.
func smallOptions(fs vfs.FS, method wal.AppendMethod) Options {
	return Options{
		FS:  fs,
		Dir: "data",
		WAL: wal.Options{FileBytes: 16 << 10, Method: method},
		Ledger: ledger.Options{SealBytes: 20 << 10, SealAge: -1, BlockBytes: 2 << 10, BlockCacheBytes: 1 << 20,
			CompactFanIn: 2},
	}
}

// A crashMode selects the unsynced data that survives a power cut.
type crashMode struct {
	name string
	opts vfs.CrashOptions
}

// crashModes returns modes that keep none, all, and random subsets of the unsynced data. op seeds
// the subsets.
func crashModes(op int64, subsets int) []crashMode {
	out := []crashMode{{"none", vfs.CrashOptions{Keep: vfs.KeepNone}}, {"all", vfs.CrashOptions{Keep: vfs.KeepAll}}}
	for i := range subsets {
		out = append(out, crashMode{fmt.Sprintf("random%d", i),
			vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rand.New(rand.NewPCG(uint64(op), uint64(i)))}})
	}
	return out
}

// checkRecovery opens the disk left by a crash, checks it against the model, and writes to it.
func (p *Player) checkRecovery(left vfs.FS) error {
	o := p.Options
	o.FS, o.Proposed, o.Applied = left, nil, nil
	o.Clock = &Clock{micros: p.Options.Clock.micros}
	s, err := OpenStack(o)
	if err != nil {
		return fmt.Errorf("open after the crash: %w", err)
	}
	defer s.Close()
	if err := s.Run(); err != nil {
		return fmt.Errorf("replay after the crash: %w", err)
	}
	if err := p.Model.Check(s.Ledger(), p.Acked); err != nil {
		return fmt.Errorf("after the crash: %w", err)
	}
	return checkWritable(s)
}

// checkWritable writes and seals once more, which must always be possible.
func checkWritable(s *Stack) error {
	before := s.Ledger().NextSeq()
	if _, err := s.Write(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("after"),
		Value: []byte("the crash")}}}); err != nil {
		return fmt.Errorf("write after the crash: %w", err)
	}
	if _, err := s.Seal(); err != nil {
		return fmt.Errorf("seal after the crash: %w", err)
	}
	if err := s.Settle(); err != nil {
		return fmt.Errorf("write and seal after the crash: %w", err)
	}
	l := s.Ledger()
	if got := l.Manifest().TreeSize; got <= before {
		return fmt.Errorf("after a write to %d entries and a seal the manifest has %d", before, got)
	}
	e, err := l.Get([]byte("after"), ledger.Selector{})
	if err != nil {
		return fmt.Errorf("get after the crash: %w", err)
	}
	if string(e.Value) != "the crash" || e.Seq < before {
		return fmt.Errorf("get after the crash: %q of entry %d", e.Value, e.Seq)
	}
	return checkRootMatchesEntries(l)
}

// checkRootMatchesEntries recomputes the root from the entries and compares it.
func checkRootMatchesEntries(l *ledger.Ledger) error {
	it, err := l.Entries(ledger.EntriesOptions{KeysOnly: true})
	if err != nil {
		return err
	}
	defer it.Close()
	var f tlog.Frontier
	for it.Next() {
		f.Append(it.Entry().Leaf)
	}
	if it.Err() != nil {
		return it.Err()
	}
	if size, root := l.Root(); f.Size() != size || f.Root() != root {
		return fmt.Errorf("%d entries give root %v; the ledger reports %d and %v", f.Size(), f.Root(), size, root)
	}
	return nil
}

// A crashScript is a script for crash testing, with its log file size.
type crashScript struct {
	name      string
	method    wal.AppendMethod
	fileBytes int64
	steps     []Step
}

// crashScripts returns the long script for both append methods, and a short one in which most
// entries have their own log file, which exposes a trim that goes one entry too far.
func crashScripts() []crashScript {
	long := Script(1, 200, Sizes{Small: 600, Large: 65 << 10, Every: 60})
	return []crashScript{
		{"pwrite", wal.ByPwrite, 16 << 10, long},
		{"stores", wal.ByStores, 16 << 10, long},
		{"files", wal.ByPwrite, 4 << 10, filePerEntryScript(5)},
	}
}

// filePerEntryScript returns a script in which each entry after a seal has its own log file at the
// time of the trim.
func filePerEntryScript(rounds int) (steps []Step) {
	put := func(i int) {
		steps = append(steps, Step{Kind: StepWrite, Write: &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut,
			Key: fmt.Appendf(nil, "k/%d", i), Value: bytes.Repeat([]byte{byte(i)}, 3700)}}}}, Step{Kind: StepRun})
	}
	for i := range rounds {
		put(2 * i)
		steps = append(steps, Step{Kind: StepSeal}, Step{Kind: StepRun})
		put(2*i + 1)
		put(2*i + 1)
		steps = append(steps, Step{Kind: StepFlush}, Step{Kind: StepRun}, Step{Kind: StepFlush}, Step{Kind: StepTrim})
		steps = append(steps, Step{Kind: StepCompact}, Step{Kind: StepRun}, Step{Kind: StepCompact}, Step{Kind: StepRun},
			Step{Kind: StepCompact}, Step{Kind: StepCompact})
	}
	return steps
}

// TestCrashPoints crashes at every file system operation of the scripts.
func TestCrashPoints(t *testing.T) {
	stride := int64(1)
	if testing.Short() || raceDetector {
		stride = 13
	}
	for _, script := range crashScripts() {
		t.Run(script.name, func(t *testing.T) {
			t.Parallel()
			crashEverywhere(t, script, stride)
		})
	}
}

func crashEverywhere(t *testing.T, script crashScript, stride int64) {
	mem := vfs.NewMem()
	var p *Player
	points, clones := int64(0), 0
	crash := func(op vfs.Op) {
		// A crash at a read-only operation is equivalent to one before the next mutation.
		if !op.Kind.Mutates() || op.N%stride != 0 {
			return
		}
		points++
		for _, s := range crashModes(op.N, 5) {
			name := fmt.Sprintf("%s/%d/%s", script.name, op.N, s.name)
			if !isSelected(name) {
				continue
			}
			clones++
			if err := p.checkRecovery(mem.CrashClone(s.opts)); err != nil {
				failCase(t, name, fmt.Errorf("crash before %v: %w", op, err))
			}
		}
	}
	o := smallOptions(vfs.NewInject(mem, vfs.OnOp(crash)), script.method)
	o.WAL.FileBytes = script.fileBytes
	p = NewPlayer(o)
	if err := p.Open(); err != nil {
		t.Fatal(err)
	}
	if err := p.Play(script.steps); err != nil {
		t.Fatal(err)
	}
	if err := p.Model.Check(p.Stack.Ledger(), p.Model.Size()); err != nil {
		t.Fatal(err)
	}
	m := p.Model
	if first := p.Stack.Log().FirstIndex(); m.recorded == 0 || m.Compacted < 2 || first == 1 {
		t.Fatalf("the script is too short to test crashes: %d compactions, log begins at %d", m.Compacted, first)
	}
	if testing.Verbose() {
		t.Logf("%d crash points, %d states of the disk, %d entries", points, clones, p.Model.Size())
	}
	if err := p.Stack.Close(); err != nil {
		t.Fatal(err)
	}
}
