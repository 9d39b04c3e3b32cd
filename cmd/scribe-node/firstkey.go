package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/archive"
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

// adminKey returns the hash of the key in access.admin_key or its file, or nil if neither is set.
// The file may be missing once the ledger is protected, because removing the admin key from the
// machine is good practice.
func adminKey(c config.Config) (*access.Secret, error) {
	if text := c.Access.AdminKey.Reveal(); text != "" {
		hash, err := access.HashSecret(text)
		if err != nil {
			return nil, &config.Error{Source: "configuration", Key: "access.admin_key", Problem: err.Error()}
		}
		return &access.Secret{SHA256: hash}, nil
	}

	file := c.Access.AdminKeyFile
	if file == "" || (isMissing(file) && isProtectedDir(c.Node.DataDir)) {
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

// addConfiguredKeys starts adding the first access key and a recovered one, unless it has already
// done so. It is called whenever a node becomes ready, because the first node that the process
// opens may never become ready.
func (p *process) addConfiguredKeys() {
	if p.keysAdded {
		return
	}
	p.keysAdded = true
	if p.access.firstKey != nil {
		p.access.watches.Go(func() { p.makeFirstKey(p.access.ctx, *p.access.firstKey) })
	}
	nodeID := p.node.Status().NodeID
	p.access.watches.Go(func() { p.addRecoveryKey(p.access.ctx, nodeID) })
}

// makeFirstKey protects an unprotected ledger with the key from the file. Every member may try; one
// succeeds.
func (p *process) makeFirstKey(ctx context.Context, secret access.Secret) {
	added := p.addKey(ctx, "first access key", "", func(t *access.Table) (access.Change, error) {
		if t.Protected() {
			if !t.HasSecret(secret.SHA256) {
				p.logs.Warn("the ledger already has other access keys, so the key in access.admin_key_file is not " +
					"valid; if the admin keys are lost, use scribe key recover")
			} else {
				p.logs.Info("the ledger is protected already, so access.admin_key_file adds no key")
			}
			return access.Change{}, errKeyNotNeeded
		}
		return t.Add(firstKey(secret), p.config.Access.ReservedPrefix, time.Now())
	})
	if added {
		p.logs.Info("the ledger is protected with the key in access.admin_key_file", "name", firstKeyName)
	}
}

// addKey applies change to the key table and reports whether it succeeded. It retries until ctx is
// done or the error is errKeyNotNeeded. The parameter what describes the key in log messages.
func (p *process) addKey(ctx context.Context, what, principal string, change func(*access.Table) (access.Change, error)) bool {
	var logged time.Time
	job := condition.Job{Goal: "create " + what}
	defer p.logs.jobs.Forget(job)
	for {
		member, err := p.slot.backend().RequireMember()
		if err == nil {
			err = member.Keys.ChangeKeys(ctx, principal, change)
		}
		p.logs.jobs.Record(job, time.Now(), err)
		switch {
		case err == nil:
			return true
		case errors.Is(err, errKeyNotNeeded), ctx.Err() != nil:
			return false
		case time.Since(logged) >= addKeyLogInterval:
			logged = time.Now()
			p.logs.Warn("cannot create "+what+"; retrying", "error", err)
		}
		if backoff.Sleep(ctx, addKeyRetry) != nil {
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
		if backoff.Sleep(ctx, protectionInterval) != nil {
			return
		}
	}
	p.logs.Info("the ledger is protected: every request requires an access key")
	if p.access.hasCleartextKeys() {
		p.logs.Warn(p.access.exposure.String(), "see", "docs/operations/security.md")
	}
}

// isProtected reports whether, as far as this node knows, every request requires an access key.
func (p *process) isProtected() bool { return p.slot.backend().IsProtected() }

// hasKeys reports whether this node knows of any access keys.
func (p *process) hasKeys() bool {
	keys, err := p.slot.backend().Keys.Access()
	return err == nil && keys.Protected()
}

// awaitingFirstKey is the reason why a node with access.admin_key_file rejects requests.
const awaitingFirstKey = "the ledger is waiting for its first access key, from access.admin_key_file; " +
	"if this lasts, the node's log gives the reason"

// A keyRequirement results from access.admin_key_file, which declares the ledger protected, or from an
// HTTP port that relies on access keys. The node then serves no anonymous request, even while its ledger
// has no access keys.
type keyRequirement struct {
	reason string // why the node rejects requests while it has no access keys
	// keys holds only the key in that file, so that the key's owner can monitor the node until the
	// ledger has access keys. It may be nil.
	keys *access.Table
}

// requireKeys makes a starting node reject anonymous requests if its ledger is or may be protected.
// It must be called before the HTTP server starts.
func (p *process) requireKeys() error {
	c, protected := p.config, isProtectedDir(p.config.Node.DataDir)
	switch {
	case c.Access.HasAdminKey():
		p.required = &keyRequirement{reason: awaitingFirstKey}
	case p.reliesOnLedgerKeys:
		p.required = &keyRequirement{reason: unknownProtection}
	}
	var keys *access.Table
	if secret := p.access.firstKey; secret != nil && !protected { // a protected ledger may have revoked it
		change, err := keys.Add(firstKey(*secret), "", time.Now())
		if err != nil {
			return err
		}
		keys = keys.With(change.Prefix, 0, change.Key, change.Value)
		p.required.keys = keys
	}
	mayBeProtected := c.Archive.RestoreFrom != "" || c.Cluster.JoinKeyFile != "" || c.Cluster.JoinKey.Reveal() != ""
	if protected || p.required != nil || mayBeProtected {
		p.slot.awaitKeys(keys)
	}
	return nil
}

// endRestoreProtection lets anyone monitor a starting node once it is known that the ledger to
// restore is unprotected. from is nil if the data directory already holds the ledger.
func (p *process) endRestoreProtection(from *archive.Published) {
	if p.config.Archive.RestoreFrom != "" && p.required == nil && !isProtectedDir(p.config.Node.DataDir) &&
		(from == nil || len(from.State.Access) == 0) {
		unprotected := &placeholder{id: p.slot.id, reason: "this node is starting", code: condition.Starting}
		p.slot.setBackend(unprotected.backend())
	}
}

// firstKey returns the access key that access.admin_key_file defines.
func firstKey(secret access.Secret) access.Key {
	return access.Key{Name: firstKeyName, Role: access.Admin, Secrets: []access.Secret{secret}}
}

// isAwaitingKeys reports whether the ledger must be protected but has no access keys on this node.
func (o servingNode) isAwaitingKeys() bool { return o.required != nil && o.Node.LastAccess() == nil }

// Access returns the node's key table, or an error while the node awaits the first access key.
func (o servingNode) Access() (*access.Table, error) {
	keys, err := o.Node.Access()
	if o.required != nil && err == nil && keys == nil {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: o.required.reason}
	}
	return keys, err
}

// LastAccess returns the node's last known access keys, or the key from access.admin_key_file if
// the node knows none.
func (o servingNode) LastAccess() *access.Table {
	if o.isAwaitingKeys() {
		return o.required.keys
	}
	return o.Node.LastAccess()
}
