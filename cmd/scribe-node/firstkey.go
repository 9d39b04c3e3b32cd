package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// protectionInterval is the time between two looks whether the ledger is protected.
	protectionInterval = time.Second
	// firstKeyName is that of the key in access.admin_key_file.
	firstKeyName = "admin"
	firstKeyWait = 200 * time.Millisecond // between two tries to make it
	firstKeyLogs = 10 * time.Second
)

// errHasKeys says that a ledger needs no first key.
var errHasKeys = errors.New("the ledger has keys already")

// adminKey reads access.admin_key_file, and gives what the ledger knows the key by; nil for none. A node whose ledger has keys starts
// without the file too: whoever takes an admin's key off the machine does right.
func adminKey(c config.Config) (*access.Secret, error) {
	file := c.Access.AdminKeyFile
	if file == "" || isGone(file) && ofProtected(c.Node.DataDir) {
		return nil, nil
	}
	text, err := client.ReadKey(file)
	if err == nil {
		var hash access.Hash
		if hash, err = access.HashSecret(text); err == nil {
			return &access.Secret{SHA256: hash}, nil
		}
	}
	return nil, &config.Error{Source: "configuration", Key: "access.admin_key_file", Problem: err.Error()}
}

func isGone(file string) bool {
	_, err := os.Stat(file)
	return errors.Is(err, fs.ErrNotExist)
}

// ofProtected says that a data directory is of a node that knows its ledger to be protected, and serves nobody without a key.
func ofProtected(dir string) bool {
	return identity.HasKeys(vfs.NewOS(), dir)
}

// makeFirstKey protects an open ledger with the key from the file. Any member may do it, and one of them does.
func (p *process) makeFirstKey(ctx context.Context, secret access.Secret) {
	var logged time.Time
	for {
		err := p.slot.backend().ChangeKeys(ctx, "", func(t *access.Table) (access.Change, error) {
			if t.Protected() {
				return access.Change{}, errHasKeys
			}
			first := access.Key{Name: firstKeyName, Role: access.Admin, Secrets: []access.Secret{secret}}
			return t.Add(first, p.config.Access.ReservedPrefix, time.Now())
		})
		switch {
		case err == nil:
			p.logs.Info("the ledger is protected with the key in access.admin_key_file", "name", firstKeyName)
			return
		case errors.Is(err, errHasKeys), ctx.Err() != nil:
			return
		case time.Since(logged) >= firstKeyLogs:
			logged = time.Now()
			p.logs.Warn("the ledger cannot be protected yet, trying again", "error", err)
		}
		if pause(ctx, firstKeyWait) != nil {
			return
		}
	}
}

// watchProtection tells when an open ledger gets its first key.
func (p *process) watchProtection(ctx context.Context) {
	if p.hasKeys() {
		return
	}
	for !p.hasKeys() {
		if pause(ctx, protectionInterval) != nil {
			return
		}
	}
	p.logs.Info("the ledger is protected: every request takes a key")
	if p.access.inClear() {
		p.logs.Warn(p.access.exposure.String(), "see", "docs/operations/security.md")
	}
}

// protected says whether the ledger takes a key with every request, as far as this node knows.
func (p *process) protected() bool { return httpapi.Protected(p.slot.backend()) }

// hasKeys says that this node knows keys of the ledger.
func (p *process) hasKeys() bool {
	keys, err := p.slot.backend().Access()
	return err == nil && keys.Protected()
}

// Access is that of the node. A ledger that waits for its first key serves nobody while it is empty: nothing gets in before the key.
func (o opened) Access() (*access.Table, error) {
	keys, err := o.Node.Access()
	if o.awaitsKey && err == nil && keys == nil && o.NextSeq() == 0 {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the ledger is about to be protected with its first key"}
	}
	return keys, err
}
