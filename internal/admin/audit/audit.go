package audit

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/tlog"
)

// Options of an Auditor. Zero fields mean the default named beside them.
type Options struct {
	// Keys are public keys of the log that the caller trusts. They replace those of the state, unless the state began with the same
	// ones: then the keys count that these have handed over to since.
	Keys []string
	// All has the entries read again that the state says were audited. Its checkpoint still binds the ledger.
	All bool
	// NoValues says that a Feed gives the hashes of values in their place. A later audit with values begins at entry 0.
	NoValues bool
	// Policy judges a checkpoint that one of these keys has signed: by its witnesses, say. Default: it is enough.
	Policy func(note string, keys []string) error
	// Save is given the state whenever there is something new to remember. Default: nobody remembers.
	Save func(*State) error
	// Scratch makes a temporary file, which is gone once it is closed.
	Scratch func() (Scratch, error)
	// LegEntries is how many entries of a Feed are read before the state is saved. Default 65,536.
	LegEntries uint64
	// Progress is told how many of how many entries were read. Default nobody.
	Progress func(done, total uint64)
}

// ErrNoKey says that there is no public key to check a checkpoint with.
var ErrNoKey = errors.New("the log's public key is not known")

// Auditor audits one ledger, one step at a time.
type Auditor struct {
	opts  Options
	state State
	runs  runs // of what a Feed has given
}

// New makes an auditor that goes on from a state; nil is that of a ledger never seen.
func New(state *State, opts Options) *Auditor {
	a := &Auditor{opts: opts}
	if state != nil {
		a.state = *state
	}
	if given := slices.Compact(slices.Sorted(slices.Values(opts.Keys))); len(given) > 0 && !slices.Equal(given, a.state.Given) {
		a.state.Keys, a.state.Given = given, given
	}
	if opts.All || a.state.NoValues && !opts.NoValues {
		a.state.Edge, a.state.Sorted, a.state.NoValues = nil, nil, false
	}
	return a
}

// Close removes its temporary files.
func (a *Auditor) Close() error { return a.runs.close() }

// State is what it would go on from.
func (a *Auditor) State() *State {
	s := a.state
	return &s
}

// save remembers the entries up to the edge of p, which are proven to be a beginning of its checkpoint.
func (a *Auditor) save(p *prefix, sorted []tlog.Descriptor) error {
	edge := p.edge
	a.state.Edge, a.state.Sorted = &edge, sorted
	a.state.NoValues = a.opts.NoValues
	return a.store()
}

func (a *Auditor) store() error {
	if a.opts.Save == nil {
		return nil
	}
	return a.opts.Save(a.State())
}

func (a *Auditor) progress(done, total uint64) {
	if a.opts.Progress != nil {
		a.opts.Progress(done, total)
	}
}

// finished is the last check of a step: without a finding, every entry of the checkpoint has to be audited.
func (a *Auditor) finished(r *Report) error {
	if done := a.state.Audited(); r.Clean() && done != r.Checkpoint.Size {
		return fmt.Errorf("only %d of %d entries could be shown to hold", done, r.Checkpoint.Size)
	}
	return nil
}
