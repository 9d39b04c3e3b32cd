package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/admin/auditfeed"
)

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
		err = fmt.Errorf("%w: use an access key with the reader role, or skip the values with --no-values", err)
	case err != nil && r.Checkpoint.Size > 0 && !s.NoValues && s.isPrefixRestricted(ctx):
		err = fmt.Errorf("an audit requires an access key that covers the whole ledger: %w", err)
	case err == nil && r.Clean():
		err = s.checkSigning(ctx, r.Checkpoint.Size)
	}
	return r, err
}

// checkSigning returns an error if the ledger has entries after the audited ones and cannot sign
// them. Audits would otherwise keep succeeding without ever reaching those entries.
func (s *serverSource) checkSigning(ctx context.Context, audited uint64) error {
	if !s.hasEntryFrom(ctx, audited) {
		return nil
	}
	if _, err := s.Client.Document(ctx, "/checkpoint?current=1"); client.IsCode(err, client.CodeNoSigner) {
		return fmt.Errorf("the first %d entries pass the audit, but later ones cannot be audited: %w", audited, err)
	}
	return nil
}

func (s *serverSource) hasEntryFrom(ctx context.Context, seq uint64) bool {
	for _, err := range s.Client.Entries(ctx, client.EntriesOptions{From: seq, Limit: 1, KeysOnly: true, Stored: true}) {
		return err == nil
	}
	return false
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
		if !s.hasEntryFrom(ctx, c.Size) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}
