package catchup

import (
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

// shareFor is how long after its last progress a member still has its neighbours wait for it.
const shareFor = time.Minute

// share is what the server knows of a snapshot that this member is fetching from another region. Neighbours copy it as it
// arrives, and verify it themselves. The zero share is that of a member which fetches none.
type share struct {
	until    time.Time                   // neighbours are told to wait up to then
	manifest *keptManifest               // nil until it has arrived; it holds no segments
	missing  map[ledger.SegmentPart]bool // the segments that were not here; nil until that is known, and never changed
}

// updateShare changes the share, if the snapshot comes from afar.
func (s *Copier) updateShare(change func(*share)) {
	if s.fromAfar {
		s.mu.Lock()
		defer s.mu.Unlock()
		change(&s.share)
	}
}

// renewShare notes that the fetcher gets on.
func (s *Copier) renewShare() {
	s.updateShare(func(sh *share) { sh.until = s.opts.Now().Add(shareFor) })
}

// shareWith returns the share for a member that asks, and whether that member is a neighbour.
func (s *Copier) shareWith(id uint64) (sh share, neighbour bool) {
	if region, far := s.opts.Region(id); region == "" || far {
		return share{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.share, true
}

// answerManifest returns the answer to a request for the manifest that is being fetched; false when another one is to be served.
func (sh share) answerManifest(f bulkFrame, now time.Time) (bulkFrame, bool) {
	switch k := sh.manifest; {
	case k == nil:
		return bulkFrame{kind: bulkLater}, f.sum == 0 && now.Before(sh.until)
	case f.sum == 0 || f.sum == k.sum:
		piece, err := k.piece(f.offset)
		return piece, err == nil
	}
	return bulkFrame{}, false
}

// readIncoming answers a neighbour's request for a segment that this member has not installed.
func (s *server) readIncoming(sh share, f bulkFrame, now time.Time) (payload []byte, bytes int, ok bool) {
	payload, data := chunkRoom(f.id, f.offset, f.length)
	if s.opts.Ledger.ReadIncoming(f.part, f.offset, data) {
		return payload, len(data), true
	}
	later := bulkFrame{kind: bulkLater, id: f.id}
	return later.encode(), 0, now.Before(sh.until) && (sh.missing == nil || sh.missing[f.part])
}

// keepLent keeps the snapshot that neighbours are still copying once it is installed here. Else a merge could take its segments
// away, and they would cross the line again.
func (s *server) keepLent(sh share, neighbour bool, now time.Time) {
	switch {
	case sh.manifest != nil:
		s.lent = true
	case s.lent && neighbour:
		_, err := s.manifest(bulkFrame{}, now)
		s.lent = err != nil
	}
}
