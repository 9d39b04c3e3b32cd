package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/vfs"
)

// addRecoveryKey adds the admin key that scribe key recover left in the data directory, if there is
// one, and removes the file. A file that reappears, as from a copy of the directory, does not bring
// back a key that was revoked since.
func (p *process) addRecoveryKey(ctx context.Context, nodeID uint64) {
	fsys, file := vfs.NewOS(), path.Join(p.config.Node.DataDir, identity.AdminKeyName)
	text, err := vfs.ReadFile(fsys, file, 1<<10)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var secret access.Hash
	if err == nil {
		err = secret.UnmarshalText(bytes.TrimSpace(text))
	}
	if err != nil {
		p.logs.Error("cannot read the recovered admin key; run scribe key recover again", "file", file, "error", err)
		return
	}
	key := access.RecoveryKey(secret)
	principal := fmt.Sprintf("node:%d", nodeID) // no access key can have this name
	added := p.addKey(ctx, "recovered admin key", principal, func(t *access.Table) (access.Change, error) {
		if !t.Protected() {
			return access.Change{}, errKeyNotNeeded
		}
		change, err := t.Add(key, "", time.Now())
		used := errors.Is(err, access.ErrExists)
		if err == nil {
			used, err = p.slot.hasKey(change.Key)
		}
		if used {
			err = errKeyNotNeeded
		}
		return change, err
	})
	if added {
		p.logs.Warn("added the admin key from scribe key recover", "name", key.Name)
	} else if ctx.Err() != nil {
		return
	}
	if err := fsys.Remove(file); err != nil {
		p.logs.Warn("cannot remove the file of the recovered admin key", "error", err)
	}
}
