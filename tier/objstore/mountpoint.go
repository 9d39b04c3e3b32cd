package objstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/vfs"
)

// ErrUnmounted means that a folder store has no claim file, so its volume may not be mounted.
var ErrUnmounted = errors.New("mount the folder, or restore it if it was moved or deleted")

// CheckMounted returns an error that wraps ErrNoBucket and ErrUnmounted if s is a directory without
// a claim file.
func CheckMounted(ctx context.Context, s Store) error {
	if !strings.HasPrefix(s.Name(), "dir:") {
		return nil
	}
	_, err := s.Head(ctx, LedgerName)
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("%w: %s has no %s; %w", ErrNoBucket, s.Name(), LedgerName, ErrUnmounted)
	}
	if vfs.IsCorrupt(err) {
		return nil // the claim exists, and publishing reports the corruption
	}
	return err
}

// A MountPoint is a store for reading recorded objects from a volume that can be unmounted.
type MountPoint struct{ Store }

// Get implements Store. It returns ErrNotFound only if the store is mounted, so that an outage is
// not mistaken for a lost object.
func (m MountPoint) Get(ctx context.Context, key string, off, n int64) (*Reader, error) {
	r, err := m.Store.Get(ctx, key, off, n)
	if errors.Is(err, ErrNotFound) {
		if err := CheckMounted(ctx, m.Store); err != nil {
			return nil, err
		}
	}
	return r, err
}
