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
	// protectionInterval is the time between checks of whether the ledger is protected.
	protectionInterval = time.Second
	// firstKeyName is the name of the access key in access.admin_key_file.
	firstKeyName      = "admin"
	addKeyRetry       = 200 * time.Millisecond // time between attempts to create a key
	addKeyLogInterval = 10 * time.Second
)

// errKeyNotNeeded ends the attempts to create an access key.
var errKeyNotNeeded = errors.New("the ledger does not need this access key")

// adminKey reads access.admin_key_file and returns the key's hash, or nil if no file is configured.
// The file may be missing once the ledger is protected, because removing the admin key from the
// machine is good practice.
func adminKey(c config.Config) (*access.Secret, error) {
	file := c.Access.AdminKeyFile
	if file == "" || isMissing(file) && isProtectedDir(c.Node.DataDir) {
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

func isMissing(file string) bool {
	_, err := os.Stat(file)
	return errors.Is(err, fs.ErrNotExist)
}

// isProtectedDir reports whether a data directory records that its ledger requires access keys.
func isProtectedDir(dir string) bool {
	return identity.HasKeys(vfs.NewOS(), dir)
}

// makeFirstKey protects an unprotected ledger with the key from the file. Every member may try; one
// succeeds.
func (p *process) makeFirstKey(ctx context.Context, secret access.Secret) {
	added := p.addKey(ctx, "first access key", "", func(t *access.Table) (access.Change, error) {
		if t.Protected() {
			return access.Change{}, errKeyNotNeeded
		}
		first := access.Key{Name: firstKeyName, Role: access.Admin, Secrets: []access.Secret{secret}}
		return t.Add(first, p.config.Access.ReservedPrefix, time.Now())
	})
	if added {
		p.logs.Info("the ledger is protected with the key in access.admin_key_file", "name", firstKeyName)
	}
}

// addKey retries a change of the access keys until it succeeds, change returns errKeyNotNeeded, or
// ctx is done. It reports whether the change was made. what names the key in the log.
func (p *process) addKey(ctx context.Context, what, principal string, change func(*access.Table) (access.Change, error)) bool {
	var logged time.Time
	for {
		err := p.slot.backend().ChangeKeys(ctx, principal, change)
		switch {
		case err == nil:
			return true
		case errors.Is(err, errKeyNotNeeded), ctx.Err() != nil:
			return false
		case time.Since(logged) >= addKeyLogInterval:
			logged = time.Now()
			p.logs.Warn("cannot create "+what+"; retrying", "error", err)
		}
		if sleepContext(ctx, addKeyRetry) != nil {
			return false
		}
	}
}

// watchProtection logs when an unprotected ledger gets its first access key.
func (p *process) watchProtection(ctx context.Context) {
	if p.hasKeys() {
		return
	}
	for !p.hasKeys() {
		if sleepContext(ctx, protectionInterval) != nil {
			return
		}
	}
	p.logs.Info("the ledger is protected: every request requires an access key")
	if p.access.hasCleartextKeys() {
		p.logs.Warn(p.access.exposure.String(), "see", "docs/operations/security.md")
	}
}

// isProtected reports whether, as far as this node knows, every request requires an access key.
func (p *process) isProtected() bool { return httpapi.Protected(p.slot.backend()) }

// hasKeys reports whether this node knows of any access keys.
func (p *process) hasKeys() bool {
	keys, err := p.slot.backend().Access()
	return err == nil && keys.Protected()
}

// Access returns the node's key table. An empty ledger that is waiting for its first access key
// rejects all requests, so that nothing is written before it is protected.
func (o nodeBackend) Access() (*access.Table, error) {
	keys, err := o.Node.Access()
	if o.awaitsKey && err == nil && keys == nil && o.NextSeq() == 0 {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the ledger is waiting for its first access key"}
	}
	return keys, err
}
