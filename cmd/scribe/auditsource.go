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
	"github.com/scribe-ledger/scribe/internal/admin/auditfeed"
	"github.com/scribe-ledger/scribe/internal/admin/inspect"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// An auditSource is a server, data directory or archive to audit.
type auditSource interface {
	name() string
	// verifierKeys returns the verifier keys that the source presents.
	verifierKeys(ctx context.Context) ([]string, error)
	auditStep(ctx context.Context, a *audit.Auditor) (*audit.Report, error)
	close()
}

// openAuditSource opens the source that the flags select.
func openAuditSource(env *environment, conn *connector, exit *exitPolicy, o *auditFlags) (auditSource, error) {
	switch {
	case o.dir != "":
		dir := filepath.ToSlash(filepath.Clean(o.dir))
		if err := inspect.RejectArchive(env.fs, "audit", dir); err != nil {
			exit.started = true
			return nil, err
		}
		return &directorySource{env: env, dir: dir, witnessed: o.policy != ""}, nil
	case o.bucket != "":
		exit.offline = true
		store, err := env.openBucket(o.bucket)
		return &bucketSource{store: store}, err
	}
	c, err := conn.newClient(client.Options{})
	if err != nil {
		return nil, err
	}
	r, err := conn.resolveTarget()
	return &serverSource{auditfeed.Server{Client: c, NoValues: o.noValues,
		Endpoints: cmp.Or(strings.Join(r.endpoints, ","), client.DefaultEndpoint)}}, err
}

// directorySource audits the data directory of a stopped node.
type directorySource struct {
	env       *environment
	dir       string
	witnessed bool // cosignatures are required
}

func (d *directorySource) name() string { return humanize.Key(d.dir) }
func (d *directorySource) close()       {}

// withDirectory opens the directory and calls do, holding the lock so that no node can start.
func (d *directorySource) withDirectory(do func(*audit.Directory) error) error {
	held, err := d.env.lock(path.Join(d.dir, identity.LockName))
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%w: a node is using this directory; stop it, audit a copy or snapshot of the directory, "+
			"or audit the running node", err)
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

func (d *directorySource) verifierKeys(context.Context) (keys []string, err error) {
	err = d.withDirectory(func(o *audit.Directory) error { keys = o.Keys(); return nil })
	return keys, err
}

func (d *directorySource) auditStep(ctx context.Context, a *audit.Auditor) (r *audit.Report, err error) {
	err = d.withDirectory(func(o *audit.Directory) (err error) { r, err = a.Copy(ctx, o); return err })
	return r, err
}

// bucketSource audits an archive. Each audit sees the latest publication.
type bucketSource struct{ store objstore.Store }

func (b *bucketSource) name() string { return b.store.Name() }
func (b *bucketSource) close()       { objopen.Close(b.store) }

func (b *bucketSource) verifierKeys(ctx context.Context) ([]string, error) {
	opened, err := audit.OpenBucket(ctx, b.store)
	if err != nil {
		return nil, err
	}
	return opened.Keys(), opened.Close()
}

func (b *bucketSource) auditStep(ctx context.Context, a *audit.Auditor) (*audit.Report, error) {
	return a.Archive(ctx, b.store)
}
