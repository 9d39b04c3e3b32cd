package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// persistentAuditor is an auditor that can keep its state in a file. Audits that share a file take
// turns, and each resumes from the last saved state. An older state therefore never overwrites a
// newer one, and a fork between two audits is detected.
type persistentAuditor struct {
	*audit.Auditor
	flags    *auditFlags
	cosigner cosigner
	opts     audit.Options
	saved    []byte          // the state that this audit last read or wrote
	savedPin tlog.Checkpoint // the newest pin that the file is known to have had

	recall func(ctx context.Context, keys []string) (*rememberedLedger, error)

	sources trust.Sources
	given   trust.Given // the keys of sources that are in use
	reread  trust.Given // the result of the last rereadKeys, which may not be in use
}

func (ac *auditCmd) newPersistentAuditor(state *audit.State, sources trust.Sources, opts audit.Options) *persistentAuditor {
	k := &persistentAuditor{flags: &ac.flags, cosigner: ac.cosigner, opts: opts, recall: ac.recallLedger, sources: sources}
	k.given.Keys = sources.Keys()
	k.opts.Reread = k.rereadKeys
	if ac.flags.state != "" {
		k.opts.StateFile = resolveState(ac.flags.state)
		k.opts.Catalog = ac.chooseCatalog(k.opts.StateFile)
		k.opts.Lies = k.opts.StateFile.Path + audit.LiesSuffix
		k.opts.Save = k.saveState
	}
	if state != nil {
		k.saved, k.savedPin = state.Encode(), state.Pin.Checkpoint
	}
	k.Auditor = audit.New(state, k.opts)
	return k
}

// resolveState returns the file that the name of a state file leads to. If the name is unusable, loading
// the state reports that.
func resolveState(name string) userfile.Target {
	target, err := userfile.ResolveState(name)
	if err != nil {
		return userfile.Target{Path: name}
	}
	return target
}

// chooseCatalog returns the folder of the catalog beside a state file, or "" for a temporary catalog.
func (ac *auditCmd) chooseCatalog(state userfile.Target) string {
	path := state.Path + ".catalog"
	if !state.IsForeign() {
		return path
	}

	if _, err := state.Folder(path).List(); errors.Is(err, userfile.ErrLink) {
		fmt.Fprintf(ac.env.stderr, "scribe: warning: %v, so this audit keeps no catalog and reads more; run it as that user\n", err)
		return ""
	}
	return path
}

func (k *persistentAuditor) saveState(s *audit.State) error {
	k.saved = s.Encode()
	if err := trust.Store(k.flags.state, k.saved); err != nil {
		return err
	}
	k.savedPin = s.Pin.Checkpoint
	return nil
}

// rereadKeys implements audit.Options.Reread.
func (k *persistentAuditor) rereadKeys(trusted trust.Keys, pin sign.Signed) trust.Keys {
	if len(k.sources.Files) == 0 {
		return trusted
	}
	k.sources = k.sources.Reread()
	k.reread = k.given.Replace(k.sources.Keys(), trusted, pin)
	return trusted.WithGiven(k.reread.Keys)
}

// keepRereadKeys makes the result of rereadKeys the given keys, if trusted follows from it.
func (k *persistentAuditor) keepRereadKeys(trusted trust.Keys) {
	if len(k.reread.Keys) > 0 && slices.Equal(k.reread.Keys, trusted.Given) {
		k.given, k.opts.Keys = k.reread, k.reread.Keys
	}
}

// auditStep runs one audit. known is the previously accepted checkpoint.
func (k *persistentAuditor) auditStep(ctx context.Context, from auditSource) (known string, r *audit.Report, err error) {
	if k.flags.usesKnownLedgers() {
		return k.auditKnownLedger(ctx, from)
	}

	if k.flags.state != "" {
		lock, err := trust.Lock(ctx, k.flags.state)
		if err != nil {
			return "", nil, err
		}
		defer lock.Close()
		if err := k.reloadState(); err != nil {
			return "", nil, err
		}
	}
	return k.auditFromState(ctx, from)
}

// auditKnownLedger is auditStep for a server, without a state file.
func (k *persistentAuditor) auditKnownLedger(ctx context.Context, from auditSource) (known string, r *audit.Report, err error) {
	remembered, err := k.recall(ctx, k.sources.Reread().Keys())
	if err != nil {
		return "", nil, err
	}
	defer remembered.close()

	// The first audit starts from the remembered checkpoint, so that a fork is one of its findings.
	if k.State().Pin.Origin == "" {
		if err := k.Close(); err != nil {
			return "", nil, err
		}
		k.Auditor = audit.New(remembered.initialState(), k.opts)
	}

	known, r, err = k.auditFromState(ctx, from)
	if err != nil || !r.Clean() || r.Behind {
		return known, r, err
	}
	return known, r, remembered.update(ctx, r.Note)
}

// auditFromState is auditStep once the auditor's state is up to date.
func (k *persistentAuditor) auditFromState(ctx context.Context, from auditSource) (known string, r *audit.Report, err error) {
	state := k.State()
	known = state.Pin.Note
	k.given = k.given.WithSigners(state.Keys, state.Pin)
	r, err = auditOnce(ctx, from, k.Auditor)
	k.keepRereadKeys(k.State().Keys)
	if err != nil {
		return known, r, err
	}
	if r.Audited > 0 && !r.Behind {
		k.opts.All = false // do not reread everything after a reload
	}
	return known, r, k.cosigner.confirm(ctx, r)
}

// reloadState adopts any state that another process has saved in the meantime.
func (k *persistentAuditor) reloadState() error {
	state, err := readAuditState(k.flags.state)
	if err != nil || state == nil || bytes.Equal(state.Encode(), k.saved) {
		return err
	}
	isAdopted, err := k.judgeStored(state)
	if !isAdopted {
		return err
	}
	// saved keys take precedence over keys from the source
	if k.flags.sourceKeys != "" && len(state.Keys.Current) > 0 {
		k.opts.Keys = nil
	}
	k.saved, k.savedPin = state.Encode(), state.Pin.Checkpoint
	err = k.Close()
	k.Auditor = audit.New(state, k.opts)
	return err
}

// judgeStored reports whether the audit continues from a state that another process has saved. If it
// does not and there is no error, the state is outdated, and the audit overwrites it.
func (k *persistentAuditor) judgeStored(stored *audit.State) (isAdopted bool, _ error) {
	own := k.State()
	k.given = k.given.WithSigners(own.Keys, own.Pin)
	verdict := trust.JudgeStoredPin(
		trust.Lineage{Origin: own.Pin.Origin, Accepted: own.Accepted},
		trust.Lineage{Origin: stored.Pin.Origin, Accepted: stored.Accepted},
	)
	isPutBack := trust.IsPutBack(stored.Pin.Checkpoint, k.savedPin) && stored.Pin.Size <= k.savedPin.Size
	// Other users of the file keep the audit's progress, also when they follow the ledger to a new origin.
	hasDroppedHistory := own.Checkpoint.Origin != "" && stored.Checkpoint.Origin == "" && stored.Pin.Origin != own.Pin.Origin
	switch {
	case verdict == trust.AdoptStoredPin:
		err := k.findKeyAfterLoss(stored)
		return err == nil, err
	case verdict == trust.ReplaceStoredPin, isPutBack:
		// An older file would move the pin back, and could lack findings.
		return false, nil
	case hasDroppedHistory:
		return false, fmt.Errorf("%w, possibly: %s was replaced by a state of %s that records no accepted loss: put the "+
			"file back, or run scribe trust accept-loss", audit.ErrEntriesLost, k.flags.state, stored.Pin.Origin)
	}
	return true, nil
}

// findKeyAfterLoss rereads the key files, and returns an error unless a key is for the origin with
// which an accepted loss continues. With only the former key, a member of the former cluster would
// seem to have forked.
func (k *persistentAuditor) findKeyAfterLoss(stored *audit.State) error {
	if len(k.given.Keys) == 0 {
		return nil // The state supplies the keys.
	}
	own := k.State()
	trusted := k.rereadKeys(own.Keys, own.Pin)
	if !stored.Keys.WithGiven(trusted.Given).Covers(stored.Pin.Origin) {
		return fmt.Errorf("%w: %s has accepted a loss and continues with %s: put the ledger's new key in the file of "+
			"--verifier-key", audit.ErrOtherKey, k.flags.state, stored.Pin.Origin)
	}
	k.keepRereadKeys(trusted)
	return nil
}

// readAuditState reads a state file. It returns nil if the file does not exist yet.
func readAuditState(name string) (*audit.State, error) {
	if name == "" {
		return nil, nil
	}
	shared, err := trust.Load(name)
	if err != nil || shared.Pin.Origin == "" {
		return nil, err
	}
	s, err := audit.StateOf(shared)
	if err != nil {
		return nil, trust.FileError(name, err, "start over")
	}
	return s, nil
}
