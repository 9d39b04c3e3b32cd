package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/admin/inspect"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// auditSource is what is audited.
type auditSource interface {
	name() string
	// keys are the public keys that it shows.
	keys(ctx context.Context) ([]string, error)
	step(ctx context.Context, a *audit.Auditor) (*audit.Report, error)
	close()
}

// openAudited opens what is to be audited.
func openAuditSource(env *environment, conn *connector, exit *exitPolicy, o *auditing) (auditSource, error) {
	switch {
	case o.dir != "":
		dir := filepath.ToSlash(filepath.Clean(o.dir))
		if err := inspect.NotArchive(env.fs, "audit", dir); err != nil {
			exit.started = true
			return nil, err
		}
		return &auditedDirectory{env: env, dir: dir, witnessed: o.policy != ""}, nil
	case o.bucket != "":
		exit.offline = true
		store, err := env.openBucket(o.bucket)
		return &auditedBucket{store: store}, err
	}
	c, err := conn.newClient(client.Options{})
	if err != nil {
		return nil, err
	}
	r, err := conn.resolveTarget()
	return &auditedServer{c: c, noValues: o.noValues, at: cmp.Or(strings.Join(r.endpoints, ","), client.DefaultEndpoint)}, err
}

// auditedDirectory is the data directory of a node that is stopped.
type auditedDirectory struct {
	env       *environment
	dir       string
	witnessed bool // cosignatures are asked for
}

func (d *auditedDirectory) name() string { return humanize.Key(d.dir) }
func (d *auditedDirectory) close()       {}

// open reads the manifest, and keeps nodes away meanwhile.
func (d *auditedDirectory) open(do func(*audit.Directory) error) error {
	held, err := d.env.lock(path.Join(d.dir, identity.LockName))
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%w: a node uses this directory; stop it, audit a copy or a snapshot of the directory, or ask the node", err)
	case err == nil:
		defer held.Close()
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	opened, err := audit.OpenDirectory(d.env.fs, d.dir)
	if err != nil {
		return err
	}
	opened.Witnessed = d.witnessed
	return errors.Join(do(opened), opened.Close())
}

func (d *auditedDirectory) keys(context.Context) (keys []string, err error) {
	err = d.open(func(o *audit.Directory) error { keys = o.Keys(); return nil })
	return keys, err
}

func (d *auditedDirectory) step(ctx context.Context, a *audit.Auditor) (r *audit.Report, err error) {
	err = d.open(func(o *audit.Directory) (err error) { r, err = a.Copy(ctx, o); return err })
	return r, err
}

// auditedBucket is an archive. Each step sees what is published then.
type auditedBucket struct{ store objstore.Store }

func (b *auditedBucket) name() string { return b.store.Name() }
func (b *auditedBucket) close()       { objopen.Close(b.store) }

func (b *auditedBucket) keys(ctx context.Context) ([]string, error) {
	opened, err := audit.OpenBucket(ctx, b.store)
	if err != nil {
		return nil, err
	}
	return opened.Keys(), opened.Close()
}

func (b *auditedBucket) step(ctx context.Context, a *audit.Auditor) (*audit.Report, error) {
	return a.Archive(ctx, b.store)
}
