package transferplan

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// isOutage reports whether err concerns the cluster or the caller's request, and not one transfer.
func isOutage(err error) bool {
	if err == nil || isOfArchive(err) || isOfKeyStore(err) || errors.Is(err, nodeapi.ErrChainBroken) {
		return false
	}
	return errors.As(err, new(*nodeapi.Unavailable)) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) ||
		errors.Is(err, ledger.ErrClosed) || errors.Is(err, ledger.ErrRebuilding) || errors.Is(err, ledger.ErrAnonymous)
}

func isOfArchive(err error) bool  { return errors.As(err, new(*ledger.ColdError)) }
func isOfKeyStore(err error) bool { return errors.As(err, new(*subject.StoreError)) }

// outages has the first failure of each store that only some transfers need. A store that hangs would
// otherwise make each of them wait.
type outages struct{ archive, keyStore error }

func (o *outages) note(err error) {
	switch {
	case o.keyStore == nil && isOfKeyStore(err):
		o.keyStore = err
	case o.archive == nil && isOfArchive(err):
		o.archive = err
	}
}

// checkArchive returns the archive's failure if a lookup of key would need the archive.
func (o *outages) checkArchive(l *ledger.Ledger, key []byte) error {
	if o.archive != nil && l.NeedsStore(key) {
		return o.archive
	}
	return nil
}
