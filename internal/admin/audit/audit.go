package audit

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Options configures an Auditor.
type Options struct {
	// Keys are the log's trusted public keys. They replace the keys in the state, but if the state
	// records one of them as retired, its successor is used instead.
	Keys []string
	// Reread, if set, is called when none of the trusted keys has signed a checkpoint. It returns the
	// keys that follow from what the user gives now. They replace the trusted ones only if they make
	// the checkpoint acceptable.
	Reread func(trusted trust.Keys, pin sign.Signed) trust.Keys
	// All re-reads the entries that the state marks as audited. The ledger must still be consistent
	// with the state's checkpoint. It clears the findings about corruption that is repaired, and those
	// whose statements it proves true.
	All bool
	// NoValues indicates that a Feed yields value hashes instead of values. A later audit with
	// values restarts at entry 0.
	NoValues bool
	// Policy, if set, applies further checks, such as a witness policy, to a checkpoint signed by
	// one of keys.
	Policy func(note string, keys []string) error
	// Save, if set, is called with the state whenever it changes.
	Save func(*State) error
	// Scratch creates a temporary file that is deleted when closed. The default keeps it in memory.
	Scratch func() (Scratch, error)
	// Catalog, if set, is a folder that keeps the keys and hashes of verified entries for later audits.
	// Steps that share it must not overlap.
	Catalog string
	// StateFile, if set, is the file beside which Catalog and Lies are. They get its owner.
	StateFile userfile.Target
	// Answers are the files and directories with kept answers to check. False ones are appended to the
	// file Lies, if that is set.
	Answers []string
	Lies    string
	// Confirm starts again at entry 0 unless the state records that every check has covered every entry.
	Confirm bool
	// NoticeRepair acts like All when a Feed returns the signed entries in place of all modified ones. It
	// does so only once, because the members behind one endpoint can differ.
	NoticeRepair bool
	// Thresholds is set only by tests.
	Thresholds Thresholds
	// Progress, if set, receives the number of entries read and the total.
	Progress func(done, total uint64)
}

// ErrNoKey indicates that no public key is available to verify a checkpoint.
var ErrNoKey = errors.New("the log's public key is not known")

// These errors end a step without a verdict, until the user accepts the change. An honest ledger can
// cause them, so they are not findings.
var (
	// ErrOtherKey indicates that a restore or a key change may separate the source from the trusted
	// keys.
	ErrOtherKey = errors.New("cannot verify the checkpoint")
	// ErrEntriesLost indicates that the ledger declares that a restore or a failover has lost entries
	// of the previous checkpoint.
	ErrEntriesLost = errors.New("entries that were seen before are lost")
)

// Auditor audits one ledger, one step at a time.
type Auditor struct {
	opts    Options
	state   State
	catalog catalog

	reported []Finding // by earlier steps
}

// New returns an Auditor that resumes from state, or starts from scratch if state is nil.
func New(state *State, opts Options) *Auditor {
	if opts.Scratch == nil {
		opts.Scratch = func() (Scratch, error) { return vfs.NewMem().Create("scratch") }
	}
	opts.Thresholds = opts.Thresholds.withDefaults()
	a := &Auditor{opts: opts, catalog: catalog{
		dir:        opts.StateFile.Folder(opts.Catalog),
		noValues:   opts.NoValues,
		newScratch: opts.Scratch,
		thresholds: opts.Thresholds,
		cache:      sstable.NewBlockCache(opts.Thresholds.CacheBytes),
	}}
	if state != nil {
		a.state = *state
	}
	if keys := a.state.Keys.WithGiven(opts.Keys); !keys.Equal(a.state.Keys) {
		a.state.Keys, a.state.answers = keys, nil // A new key may have signed skipped answers.
	}
	a.reported = a.state.findings
	if mustRestart(&a.state, &opts) {
		a.state.restart()
		a.state.answers = nil
		if opts.Confirm {
			a.state.isComplete = true
		}
	}
	return a
}

// startsOver reports whether the next step checks every entry and every kept answer.
func (a *Auditor) startsOver() bool { return a.state.Audited() == 0 && a.state.answers == nil }

// Close removes the auditor's temporary files.
func (a *Auditor) Close() error { return a.catalog.close() }

// State returns a copy of the current state.
func (a *Auditor) State() *State {
	s := a.state
	return &s
}

// saveProgress records the entries up to p's frontier as audited. They must be a proven prefix of
// p's checkpoint. The state keeps the findings of r, because no later step reads those entries.
func (a *Auditor) saveProgress(r *Report, p *treeCursor, sorted []tlog.Descriptor, times *timeCheck, rows *rowTally) error {
	a.state.nextExtract = earliest(a.state.nextExtract, rows.extract)
	if rows.hasRules {
		a.state.rules.begin()
	}
	a.state.indexes, *rows = a.state.indexes.with(rows, p.frontier.Size()), rows.empty()
	a.state.LastTime = nil
	if times.last != nil && times.next == p.frontier.Size() {
		a.state.LastTime = new(*times.last)
	}
	edge := p.frontier
	a.state.Edge, a.state.Sorted = &edge, sorted
	a.state.NoValues = a.opts.NoValues
	a.state.keepFindings(r.Findings, Finding.isDamage)
	return a.saveFindings(r)
}

func (a *Auditor) saveState() error {
	if a.opts.Save == nil {
		return nil
	}
	return a.opts.Save(a.State())
}

func (a *Auditor) reportProgress(done, total uint64) {
	if a.opts.Progress != nil {
		a.opts.Progress(done, total)
	}
}

// checkComplete is the final check of a step: if there are no findings, every entry of the
// checkpoint must have been audited.
func (a *Auditor) checkComplete(r *Report) error {
	if done := a.state.Audited(); r.Clean() && done != r.Checkpoint.Size {
		return fmt.Errorf("only %d of %d entries could be verified", done, r.Checkpoint.Size)
	}
	return nil
}
