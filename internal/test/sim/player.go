package sim

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Player plays a script on a stack and maintains a model of everything proposed and acknowledged.
// It outlives the stacks that it opens, as clients outlive a node.
type Player struct {
	Options Options
	Model   *Model
	Stack   *Stack
	Acked   uint64 // entries up to the last acknowledged one

	waiting  []Outcome // outcomes of commands proposed but not applied
	mismatch error     // first result that differed from the model
}

// NewPlayer returns a player for a new ledger.
func NewPlayer(o Options) *Player {
	p := &Player{Options: o, Model: NewModel()}
	if p.Options.Clock == nil {
		p.Options.Clock = &Clock{}
	}
	p.Options.Proposed, p.Options.Applied = p.onProposed, p.onApplied
	return p
}

// Open opens the stack and makes it leader. The player must not have proposed anything yet.
func (p *Player) Open() (err error) {
	if p.Stack, err = OpenStack(p.Options); err != nil {
		return err
	}
	return p.Stack.Run()
}

func (p *Player) onProposed(x Proposal) {
	out, err := p.Model.Apply(x)
	if err != nil && p.mismatch == nil {
		p.mismatch = err
	}
	p.waiting = append(p.waiting, out)
}

// onApplied compares a result with the model. This is the point at which a write is acknowledged.
func (p *Player) onApplied(at raft.Position, r ledger.Result) {
	if len(p.waiting) == 0 {
		p.mismatch = fmt.Errorf("log entry %d was applied but never proposed", at.Index)
		return
	}
	want := p.waiting[0]
	p.waiting = p.waiting[1:]
	rec := r.Receipt
	same := want.Err == (r.Err != nil)
	if want.Count > 0 && !want.Err { // a client's write
		same = same && rec.FirstSeq == want.First && rec.Count == want.Count && rec.Time == want.Time &&
			rec.LeafHash == p.Model.entries[want.First].Leaf
	}
	if !same && p.mismatch == nil {
		p.mismatch = fmt.Errorf("log entry %d returned %+v, want %+v", at.Index, r, want)
	}
	p.Acked = want.Size
}

var (
	// ErrWrong is wrapped by errors of Do that report a wrong result, which no disk failure
	// excuses.
	ErrWrong = errors.New("sim: wrong result")
	// ErrBackground is wrapped by errors of Do that a node survives by retrying later.
	ErrBackground = errors.New("sim: background work failed")
)

// Do plays one step. StepFlush and StepCompact also propose the resulting maintenance commands.
func (p *Player) Do(step Step) error {
	err := p.do(step)
	if p.mismatch != nil {
		return fmt.Errorf("%w: %w", ErrWrong, p.mismatch)
	}
	if err != nil {
		return fmt.Errorf("%v: %w", step.Kind, err)
	}
	return nil
}

func (p *Player) do(step Step) error {
	s := p.Stack
	switch step.Kind {
	case StepWrite:
		_, err := s.Write(step.Write)
		return err
	case StepSeal:
		_, err := s.Seal()
		return err
	case StepRun:
		err := s.Run()
		if err != nil && vfs.IsNoSpace(err) && s.Log().Err() == nil {
			err = fmt.Errorf("%w: %w", ErrBackground, err) // the pending write waits for space
		}
		return err
	case StepFlush:
		if _, err := s.Flush(); err != nil {
			return fmt.Errorf("%w: %w", ErrBackground, err)
		}
		return s.ProposeMaintenance()
	case StepCompact:
		if _, err := s.Compact(); err != nil {
			return fmt.Errorf("%w: %w", ErrBackground, err)
		}
		return s.ProposeMaintenance()
	case StepTrim:
		if _, err := s.Trim(); err != nil {
			return fmt.Errorf("%w: %w", ErrBackground, err)
		}
		return nil
	case StepPrepare:
		if err := s.Prepare(); err != nil {
			return fmt.Errorf("%w: %w", ErrBackground, err)
		}
		return nil
	}
	return fmt.Errorf("sim: unknown step %d", step.Kind)
}

// Play plays all steps.
func (p *Player) Play(steps []Step) error {
	for i, step := range steps {
		if err := p.Do(step); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return nil
}
