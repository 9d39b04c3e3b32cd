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
	"time"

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
	return &serverSource{auditfeed.Server{Client: c, NoValues: o.noValues, Published: o.policy != "",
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

// serverSource audits a running ledger.
type serverSource struct{ auditfeed.Server }

func (s *serverSource) name() string { return s.Endpoints }
func (s *serverSource) close()       { s.Client.CloseIdleConnections() }

func (s *serverSource) verifierKeys(ctx context.Context) ([]string, error) {
	return s.Client.FetchVerifiers(ctx)
}

func (s *serverSource) auditStep(ctx context.Context, a *audit.Auditor) (*audit.Report, error) {
	r, err := a.Feed(ctx, s)
	switch {
	case errors.Is(err, auditfeed.ErrNoValues):
		err = fmt.Errorf("%w: use an access key with the confirmer or reader role, or skip the values with --no-values", err)
	case err != nil && r.Checkpoint.Size > 0 && !s.NoValues && s.isPrefixRestricted(ctx):
		err = fmt.Errorf("an audit requires an access key that covers the whole ledger: %w", err)
	case err == nil && r.Clean() && !s.IsCurrent():
		if hasMore, unknown := s.hasEntryFrom(ctx, r.Checkpoint.Size); hasMore {
			r.Newer, err = max(r.Newer, 1), s.checkSigning(ctx, r.Checkpoint.Size)
		} else if unknown != nil {
			r.Skipped = append(r.Skipped, "any entries after the checkpoint: "+unknown.Error())
		}
	}
	return r, err
}

// checkSigning returns an error if the ledger cannot sign the entries after the audited ones.
// Audits would otherwise keep succeeding without ever reaching those entries.
func (s *serverSource) checkSigning(ctx context.Context, audited uint64) error {
	if _, err := s.Client.Document(ctx, "/checkpoint?current=1"); client.IsCode(err, client.CodeNoSigner) {
		return fmt.Errorf("the first %d entries pass the audit, but later ones cannot be audited: %w", audited, err)
	}
	return nil
}

func (s *serverSource) hasEntryFrom(ctx context.Context, seq uint64) (bool, error) {
	for _, err := range s.Client.Entries(ctx, client.EntriesOptions{From: seq, Limit: 1, KeysOnly: true, Stored: true}) {
		return err == nil, err
	}
	return false, nil
}

// isPrefixRestricted reports whether the access key has prefixes. For such a key, lists silently
// omit entries and bundles are forbidden.
func (s *serverSource) isPrefixRestricted(ctx context.Context) bool {
	_, err := s.Client.FetchBundle(ctx, 0, 1)
	return client.IsCode(err, client.CodeForbidden)
}

// awaitSigned waits briefly for the checkpoint, which lags by about a second, to cover recent
// writes. A ledger that is written to continuously is never fully covered. Errors are left for
// later requests to report.
func (s *serverSource) awaitSigned(ctx context.Context) {
	for range 30 {
		c, _ := s.Client.Checkpoint(ctx) // has size 0 if there is no checkpoint yet
		if hasMore, _ := s.hasEntryFrom(ctx, c.Size); !hasMore {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}
