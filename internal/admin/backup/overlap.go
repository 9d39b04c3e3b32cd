package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A backup location has no lock, and a take-over deletes every object that it does not need, including
// those of an overlapping run. Two rules keep each publication whole:
//
//   - A run publishes only in place of the publication that it has read before it listed the objects.
//     A take-over publishes before it deletes, so a run that may have lost objects starts again.
//   - A run that starts during a take-over completes that take-over, because it cannot tell whether that
//     was interrupted. The earlier run then changes nothing more; see rewindingStore.

// maxRuns limits how often Take starts. Each further start follows the publication of another backup.
const maxRuns = 8

// A rewindingStore is a backup location during a take-over. It replaces or deletes an object only
// while its own run is the last one that has begun to discard a history.
type rewindingStore struct {
	objstore.Store
	run string
}

func (s rewindingStore) Replace(ctx context.Context, key string, body objstore.Body, etag string, opts objstore.PutOptions) (objstore.Object, error) {
	if err := s.checkRun(ctx); err != nil {
		return objstore.Object{}, err
	}
	return s.Store.Replace(ctx, key, body, etag, opts)
}

func (s rewindingStore) Delete(ctx context.Context, key string) error {
	if err := s.checkRun(ctx); err != nil {
		return err
	}
	return s.Store.Delete(ctx, key)
}

// Sync implements objstore.Syncer.
func (s rewindingStore) Sync(ctx context.Context, key string) error {
	return objstore.Sync(ctx, s.Store, key)
}

func (s rewindingStore) checkRun(ctx context.Context) error {
	run, err := archive.ReadRewind(ctx, s.Store)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		// Another run has completed the take-over.
		return archive.ErrOvertaken
	case err == nil && run != s.run:
		// Starting again would stop that backup in turn.
		return fmt.Errorf("another backup of %s has started, and completes the take-over; if that one fails, back up again", s.Name())
	}
	return err
}
