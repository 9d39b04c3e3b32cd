package main

import (
	"bytes"
	"context"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/security/trust"
)

// persistentAuditor is an auditor that can keep its state in a file. Audits that share a file take
// turns, and each resumes from the last saved state. An older state therefore never overwrites a
// newer one, and a fork between two audits is detected.
type persistentAuditor struct {
	*audit.Auditor
	flags    *auditFlags
	cosigner cosigner
	opts     audit.Options
	saved    []byte // the state that this audit last read or wrote
}

func (ac *auditCmd) newPersistentAuditor(state *audit.State, opts audit.Options) *persistentAuditor {
	k := &persistentAuditor{flags: &ac.flags, cosigner: ac.cosigner, opts: opts}
	if ac.flags.state != "" {
		k.opts.Catalog, k.opts.Lies = ac.flags.state+".catalog", ac.flags.state+".lies"
		k.opts.Save = func(s *audit.State) error {
			k.saved = s.Encode()
			return trust.Store(ac.flags.state, k.saved)
		}
	}
	if state != nil {
		k.saved = state.Encode()
	}
	k.Auditor = audit.New(state, k.opts)
	return k
}

// auditStep runs one audit. known is the previously accepted checkpoint.
func (k *persistentAuditor) auditStep(ctx context.Context, from auditSource) (known string, r *audit.Report, err error) {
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
	known = k.State().Pin.Note
	r, err = auditOnce(ctx, from, k.Auditor)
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
	// saved keys take precedence over keys from the source
	if k.flags.sourceKeys != "" && len(state.Keys.Current) > 0 {
		k.opts.Keys = nil
	}
	k.saved, err = state.Encode(), k.Close()
	k.Auditor = audit.New(state, k.opts)
	return err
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
