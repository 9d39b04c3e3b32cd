package catchup

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/ledger"
)

// A keptManifest is a manifest that another member is fetching. Its segments are retained
// meanwhile, even if they are compacted.
type keptManifest struct {
	index   uint64
	sum     uint64
	encoded []byte
	used    time.Time
	held    *ledger.Held
}

// manifestChunk returns a chunk of the requested manifest, which is either a kept manifest or the
// current manifest. Serving the current manifest makes it a kept manifest.
func (s *server) manifestChunk(f bulkFrame, now time.Time) (bulkFrame, error) {
	k := s.keptManifest(f.sum)
	if k == nil {
		if f.sum != 0 || f.offset != 0 {
			return bulkFrame{}, fmt.Errorf("manifest %016x: %w", f.sum, ledger.ErrNoSegment)
		}
		// Hold the current state, because segments continue to be installed during the transfer.
		held, err := s.opts.Ledger.Hold()
		if err != nil {
			return bulkFrame{}, err
		}
		held.YieldToEviction()
		encoded, index := held.Snapshot()
		sum := xxhash.Sum64(encoded)
		if k = s.keptManifest(sum); k != nil {
			held.Release()
		} else {
			if len(s.kept) == maxKeptManifests {
				oldest := s.kept[0].sum
				s.releaseManifests(func(k *keptManifest) bool { return k.sum == oldest })
			}
			s.kept = append(s.kept, keptManifest{index: index, sum: sum, encoded: encoded, held: held})
			k = &s.kept[len(s.kept)-1]
		}
	}
	k.used = now
	return k.chunkAt(f.offset)
}

// chunkAt returns the frame with the manifest's bytes starting at offset.
func (k *keptManifest) chunkAt(offset uint64) (bulkFrame, error) {
	total := uint64(len(k.encoded))
	if offset > total {
		return bulkFrame{}, fmt.Errorf("offset %d is beyond the end of a manifest of %d bytes: %w", offset, total, fs.ErrInvalid)
	}
	end := min(total, offset+maxChunkBytes)
	return bulkFrame{kind: bulkManifest, index: k.index, sum: k.sum, total: total, offset: offset,
		data: k.encoded[offset:end]}, nil
}

// keptManifest returns the kept manifest with this checksum, or nil.
func (s *server) keptManifest(sum uint64) *keptManifest {
	for i := range s.kept {
		if s.kept[i].sum == sum {
			return &s.kept[i]
		}
	}
	return nil
}

// openSegment opens a segment file of a kept manifest or of the current one.
func (s *server) openSegment(part ledger.SegmentPart, now time.Time) (*ledger.SegmentFile, error) {
	for i := len(s.kept) - 1; i >= 0; i-- {
		file, err := s.kept[i].held.OpenSegment(part)
		if !errors.Is(err, ledger.ErrNoSegment) {
			s.kept[i].used = now
			return file, err
		}
	}
	return s.opts.Ledger.OpenSegment(part)
}

// releaseManifests releases the kept manifests that match, and their segments.
func (s *server) releaseManifests(which func(*keptManifest) bool) {
	s.kept = slices.DeleteFunc(s.kept, func(k keptManifest) bool {
		gone := which(&k)
		if gone {
			k.held.Release()
		}
		return gone
	})
}

// close releases all kept manifests. No step may run during or after it.
func (s *server) close() { s.releaseManifests(func(*keptManifest) bool { return true }) }
