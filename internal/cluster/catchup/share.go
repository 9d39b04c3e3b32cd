package catchup

import (
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

// shareFor is how long a member keeps asking same-region peers to wait after its own fetch last
// made progress.
const shareFor = time.Minute

// A share is the server's view of a snapshot that this member is fetching from another region.
// Same-region peers copy it as it arrives and verify it themselves. The zero value means that there
// is no such fetch.
type share struct {
	until    time.Time                   // peers are told to wait until this time
	manifest *keptManifest               // nil until received; it holds no segments
	missing  map[ledger.SegmentPart]bool // segments that were not local; nil until known, then immutable
}

// updateShare modifies the share if the snapshot comes from another region.
func (s *Copier) updateShare(change func(*share)) {
	if s.crossRegion {
		s.mu.Lock()
		defer s.mu.Unlock()
		change(&s.share)
	}
}

// renewShare extends the share after the fetcher has made progress.
func (s *Copier) renewShare() {
	s.updateShare(func(sh *share) { sh.until = s.opts.Now().Add(shareFor) })
}

// shareWith returns the share for a requesting member, and whether that member is in this region.
func (s *Copier) shareWith(id uint64) (sh share, neighbour bool) {
	if region, far := s.opts.Region(id); region == "" || far {
		return share{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.share, true
}

// manifestResponse returns the response to a request for the manifest being fetched, or false if a
// different manifest should be served.
func (sh share) manifestResponse(f bulkFrame, now time.Time) (bulkFrame, bool) {
	switch k := sh.manifest; {
	case k == nil:
		return bulkFrame{kind: bulkLater}, f.sum == 0 && now.Before(sh.until)
	case f.sum == 0 || f.sum == k.sum:
		piece, err := k.chunkAt(f.offset)
		return piece, err == nil
	}
	return bulkFrame{}, false
}

// readIncoming serves a same-region peer's request for a segment that is not installed yet.
func (s *server) readIncoming(sh share, f bulkFrame, now time.Time) (payload []byte, bytes int, ok bool) {
	payload, data := newChunkFrame(f.id, f.offset, f.length)
	if s.opts.Ledger.ReadIncoming(f.part, f.offset, data) {
		return payload, len(data), true
	}
	later := bulkFrame{kind: bulkLater, id: f.id}
	return later.encode(), 0, now.Before(sh.until) && (sh.missing == nil || sh.missing[f.part])
}

// keepLent retains a newly installed snapshot that same-region peers are still copying. Otherwise a
// compaction could remove its segments, and they would have to cross the link again.
func (s *server) keepLent(sh share, neighbour bool, now time.Time) {
	switch {
	case sh.manifest != nil:
		s.lent = true
	case s.lent && neighbour:
		_, err := s.manifestChunk(bulkFrame{}, now)
		s.lent = err != nil
	}
}
