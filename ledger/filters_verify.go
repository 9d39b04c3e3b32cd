package ledger

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/storage/keyfilter"
)

// verifyFilter compares t's filter, if it has one, with a scan of its keys. A filter that differs is
// deleted and built again. Checksums cannot find a filter that was wrong when it was written.
func (s *keyFilters) verifyFilter(t *table, scan keyfilter.Scan) {
	f := s.trustedFilter(descriptorOf(t.Info()))
	if f == nil {
		return
	}
	// Any other error is the scan's, and implies nothing about the filter.
	if err := f.reader.Verify(f.segment, scan); errors.Is(err, keyfilter.ErrCorrupt) {
		f.dropAfter(err)
	}
}

// scrubFilter verifies the filter of a segment whose local file has just been verified.
func (s *keyFilters) scrubFilter(ctx context.Context, t *table) {
	s.wake() // to look for deleted files
	if !t.isCold() {
		s.verifyFilter(t, s.scanOf(ctx, t, unpaced))
	}
}

// closeDropped deletes the files of the dropped filters, so that new ones can take their place.
func (s *keyFilters) closeDropped() {
	s.filesMu.Lock()
	defer s.filesMu.Unlock()
	s.closeFilters(func(f *KeyFilter) bool { return f.isDropped.Load() })
}
