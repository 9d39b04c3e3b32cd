package sim

import (
	"errors"
	"fmt"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// faultSizes keeps values small, since larger ones would exercise no further operations.
var faultSizes = Sizes{Small: 500, Large: 20 << 10, Every: 15}

const faultOps = 60

// failure is one way in which an operation fails.
type failure struct {
	name    string
	applies func(vfs.OpKind) bool
	make    func(n int64) *vfs.Fault
}

func always(vfs.OpKind) bool { return true }

func onWrites(k vfs.OpKind) bool { return k == vfs.OpWriteAt }

func failures() []failure {
	return []failure{
		{"once", always, func(n int64) *vfs.Fault { return vfs.FailOnce(n, nil) }},
		{"forever", always, func(n int64) *vfs.Fault { return vfs.FailFrom(n, nil) }},
		{"once-done", vfs.OpKind.Mutates, func(n int64) *vfs.Fault { return vfs.FailOnce(n, nil).Persisted() }},
		{"forever-done", vfs.OpKind.Mutates, func(n int64) *vfs.Fault { return vfs.FailFrom(n, nil).Persisted() }},
		{"once-short", onWrites, func(n int64) *vfs.Fault { return vfs.FailOnce(n, nil).ShortWrite(700) }},
		{"forever-short", onWrites, func(n int64) *vfs.Fault { return vfs.FailFrom(n, nil).ShortWrite(16) }},
		{"once-full", always, func(n int64) *vfs.Fault { return vfs.FailOnce(n, unix.ENOSPC) }},
		{"forever-full", always, func(n int64) *vfs.Fault { return vfs.FailFrom(n, unix.ENOSPC) }},
	}
}

// TestFaults fails every call of a script, once and permanently, in each way that the call can
// fail.
func TestFaults(t *testing.T) {
	stride := 1
	if testing.Short() || raceDetector {
		stride = 11
	}
	for _, method := range []wal.AppendMethod{wal.ByPwrite, wal.ByStores} {
		t.Run(method.String(), func(t *testing.T) {
			t.Parallel()
			ops := listOperations(t, method)
			cases := 0
			for n := 0; n < len(ops); n += stride {
				for _, f := range failures() {
					name := fmt.Sprintf("%v/%d/%s", method, n, f.name)
					if !f.applies(ops[n].Kind) || !isSelected(name) {
						continue
					}
					cases++
					if err := playWithFault(method, f.make(int64(n))); err != nil {
						failCase(t, name, fmt.Errorf("%v fails %s: %w", ops[n], f.name, err))
					}
				}
			}
			if testing.Verbose() {
				t.Logf("%d operations, %d failures", len(ops), cases)
			}
		})
	}
}

// listOperations lists the file system operations of a script without faults.
func listOperations(t *testing.T, method wal.AppendMethod) (ops []vfs.Op) {
	note := vfs.OnOp(func(op vfs.Op) { ops = append(ops, op) })
	p := NewPlayer(smallOptions(vfs.NewInject(vfs.NewMem(), note), method))
	if err := p.Open(); err != nil {
		t.Fatal(err)
	}
	if err := p.Play(Script(2, faultOps, faultSizes)); err != nil {
		t.Fatal(err)
	}
	if n, first := len(p.Stack.Ledger().Manifest().Segments), p.Stack.Log().FirstIndex(); n < 2 || first == 1 {
		t.Fatalf("the script is too short to test faults: %d segments, log begins at %d", n, first)
	}
	if err := p.Stack.Close(); err != nil {
		t.Fatal(err)
	}
	return ops
}

// playWithFault plays a script as far as a node would, then checks the durable state.
func playWithFault(method wal.AppendMethod, fault *vfs.Fault) error {
	mem := vfs.NewMem()
	looking := false // suspends the fault for the check; a full disk is still readable
	p := NewPlayer(smallOptions(vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
		if looking {
			return vfs.Decision{}
		}
		return fault.Hook(op)
	}), method))
	ended := p.Open()
	if ended == nil {
		ended = p.playUntilFatal(Script(2, faultOps, faultSizes))
	}
	switch {
	case errors.Is(ended, ErrWrong):
		return ended
	case ended == nil && p.Acked != p.Model.Size():
		// A write may remain pending only because it waits for space.
		if err := p.Stack.Log().Err(); err != nil {
			return fmt.Errorf("the script finished with a poisoned log: %w", err)
		}
	case ended != nil && !errors.Is(ended, vfs.ErrInjected) && !errors.Is(ended, unix.ENOSPC):
		return fmt.Errorf("the error does not name its cause: %w", ended)
	}
	for _, s := range crashModes(0, 1) {
		if err := p.checkRecovery(mem.CrashClone(s.opts)); err != nil {
			return fmt.Errorf("the stack stopped with %v; after a crash keeping %s: %w", ended, s.name, err)
		}
	}
	if p.Stack != nil {
		if ended == nil {
			looking = true
			if err := p.Model.Check(p.Stack.Ledger(), p.Acked); err != nil {
				return fmt.Errorf("the stack continued after the fault: %w", err)
			}
		}
		looking = false
		_ = p.Stack.Close() // it may hit the fault again
	}
	if fault.Fired() == 0 {
		return errors.New("the fault never fired")
	}
	return nil
}

// playUntilFatal plays steps, ignoring background failures, until an error would stop the node.
func (p *Player) playUntilFatal(steps []Step) error {
	for _, step := range steps {
		if err := p.Do(step); err != nil && !errors.Is(err, ErrBackground) {
			return err
		}
		if err := p.Stack.Log().Err(); err != nil {
			return err
		}
	}
	return nil
}

// TestFullDisk fills the disk at every step of a script and frees space some steps later. The stack
// must reject work or continue with the remaining space, and must finally hold all entries.
func TestFullDisk(t *testing.T) {
	stride := 1
	if testing.Short() || raceDetector {
		stride = 9
	}
	script := Script(3, faultOps, faultSizes)
	for _, method := range []wal.AppendMethod{wal.ByPwrite, wal.ByStores} {
		rejected := 0
		for at := 0; at < len(script); at += stride {
			for _, free := range []int64{0, 6 << 10, 40 << 10} {
				name := fmt.Sprintf("%v/%d/%d", method, at, free)
				if !isSelected(name) {
					continue
				}
				n, err := playFull(method, script, at, free)
				if err != nil {
					failCase(t, name, fmt.Errorf("disk full at step %d with %d bytes left: %w", at, free, err))
				}
				rejected += n
			}
		}
		if rejected == 0 && *oneCase == "" {
			t.Errorf("%v: no step was rejected, so the disk was never full", method)
		}
	}
}

// playFull limits the disk to free bytes for 40 steps, starting at step at, and returns the number
// of rejected steps.
func playFull(method wal.AppendMethod, script []Step, at int, free int64) (rejected int, err error) {
	mem := vfs.NewMem()
	p := NewPlayer(smallOptions(mem, method))
	if err := p.Open(); err != nil {
		return 0, err
	}
	for i, step := range script {
		switch i {
		case at:
			mem.SetLimit(max(1, mem.Used()+free))
		case at + 40:
			mem.SetLimit(0)
		}
		err := p.Do(step)
		if errors.Is(err, ErrBackground) && vfs.IsNoSpace(err) {
			rejected++
		} else if err != nil {
			return rejected, fmt.Errorf("step %d: %w", i, err)
		}
		if err := p.Stack.Log().Err(); err != nil {
			return rejected, fmt.Errorf("step %d: %w", i, err)
		}
	}
	for _, s := range crashModes(int64(at), 1) {
		left := mem.CrashClone(s.opts)
		left.SetLimit(0)
		if err := p.checkRecovery(left); err != nil {
			return rejected, fmt.Errorf("keeping %s: %w", s.name, err)
		}
	}
	mem.SetLimit(0)
	if err := p.Stack.Settle(); err != nil {
		return rejected, fmt.Errorf("with space again: %w", err)
	}
	if p.Acked != p.Model.Size() {
		return rejected, fmt.Errorf("%d of %d entries were acknowledged", p.Acked, p.Model.Size())
	}
	return rejected, p.Model.Check(p.Stack.Ledger(), p.Acked)
}
