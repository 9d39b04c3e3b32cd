package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/vfs"
)

// keptAudit is an auditor whose state may be in a file. Audits with one file take turns, and each goes on from what the last has saved:
// so none writes an older state over a newer one, and a fork between two shows.
type keptAudit struct {
	*audit.Auditor
	env   *environment
	flags *auditing
	opts  audit.Options
	saved []byte // the state as this audit has last read or written it
}

func (ac *auditCmd) newPersistentAuditor(state *audit.State, opts audit.Options) *keptAudit {
	k := &keptAudit{env: ac.env, flags: &ac.flags, opts: opts}
	if ac.flags.state != "" {
		k.opts.Save = func(s *audit.State) error {
			k.saved = s.Encode()
			return writeFile(ac.env.fs, ac.flags.state, k.saved)
		}
	}
	if state != nil {
		k.saved = state.Encode()
	}
	k.Auditor = audit.New(state, k.opts)
	return k
}

// step audits once. known is the checkpoint that was accepted before.
func (k *keptAudit) step(ctx context.Context, from auditSource) (known string, r *audit.Report, err error) {
	if k.flags.state != "" {
		lock, err := lockState(ctx, k.env.fs, k.flags.state)
		if err != nil {
			return "", nil, err
		}
		defer lock.Close()
		if err := k.reload(); err != nil {
			return "", nil, err
		}
	}
	known = k.State().Checkpoint.Note
	r, err = auditOnce(ctx, from, k.Auditor)
	if err == nil && r.Clean() && !r.Behind {
		k.opts.All = false // a reload does not read everything once more
	}
	return known, r, err
}

// reload takes over what another audit has saved meanwhile.
func (k *keptAudit) reload() error {
	state, err := k.env.readAuditState(k.flags.state)
	if err != nil || state == nil || bytes.Equal(state.Encode(), k.saved) {
		return err
	}
	if k.flags.shown != "" && len(state.Keys) > 0 { // saved keys come before those that the source has shown
		k.opts.Keys = nil
	}
	k.saved, err = state.Encode(), k.Close()
	k.Auditor = audit.New(state, k.opts)
	return err
}

// readAudit reads the state of an audit; nil when there is none yet.
func (env *environment) readAuditState(name string) (*audit.State, error) {
	if name == "" {
		return nil, nil
	}
	b, err := vfs.ReadFile(env.fs, name, audit.MaxStateBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	s, err := audit.DecodeState(b)
	if err != nil {
		return nil, fmt.Errorf("state file %s: %w; restore it, or remove it to begin anew", name, err)
	}
	return s, nil
}
