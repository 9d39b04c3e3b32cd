package httpapi

import (
	"context"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// This file fetches encryption keys ahead of a large write. It has no effect on which subject a put
// gets: package writeplan decides that, and fetches any key that was not prepared.

// maxKeysPerTimeout is the number of subjects whose keys a write must be able to create within
// Options.RequestTimeout.
const maxKeysPerTimeout = 256

// prepareKeys creates or reads the keys of a write with many subjects, and leaves them in the
// cache. Each step has its own timeout, because a bulk load of new subjects would exceed the
// write's timeout. If prepareKeys fails, nothing was written. The commands must have their subject
// rules.
func prepareKeys(ctx context.Context, backend *Backend, table *access.Table, timeout time.Duration, cmds ...*ledger.Command) error {
	names := predictSubjects(table, cmds)
	if len(names) <= maxKeysPerTimeout {
		return nil
	}
	keys, err := backend.subjectKeys()
	if err != nil {
		return nil // the write reports why
	}
	for step := range slices.Chunk(names[maxKeysPerTimeout:], maxKeysPerTimeout) {
		wait, cancel := context.WithTimeout(ctx, timeout)
		err := prepareStep(wait, keys, step, cmds[0])
		cancel()
		if err != nil {
			return classifyError(err, false)
		}
	}
	return nil
}

// predictSubjects returns the qualified names of the subjects that cmds name, as far as they are
// known without reading the ledger, and without adjacent duplicates.
func predictSubjects(table *access.Table, cmds []*ledger.Command) []string {
	var names []string
	for _, cmd := range cmds {
		for i := range cmd.Ops {
			op := &cmd.Ops[i]
			if op.Subject == "" {
				continue
			}
			tenant := cmd.Tenant
			if tenant == "" && table.HasTenants() {
				tenant = table.TenantOf(op.Key)
			}
			names = append(names, subject.Qualify(tenant, op.Subject))
		}
	}
	return slices.Compact(names)
}

// prepareStep is one step of prepareKeys. A key stores its subject's name, so an erased subject
// gets none for a write that will be rejected.
func prepareStep(ctx context.Context, keys *subject.Keys, names []string, cmd *ledger.Command) error {
	if cmd.UnlessErased {
		erased, err := keys.FindErased(ctx, names, cmd.Tenant == "")
		if err != nil {
			return err
		}
		var rest []string
		for i, name := range names {
			if !erased[i] {
				rest = append(rest, name)
			}
		}
		names = rest
	}
	_, _, err := keys.ForWrite(ctx, names)
	return err
}
