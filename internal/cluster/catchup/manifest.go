package catchup

import (
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/ledger"
)

// requestManifest asks for the next piece of the manifest. The member that offered the snapshot is asked first, then any
// other. In another region, the member that is to give the segments is asked first.
func (s *Copier) requestManifest(now time.Time) bool {
	m := &s.manifest
	if len(s.requests) > 0 {
		return false
	}
	if s.current.Index < s.opts.MinIndex() { // the log has brought this member far enough
		s.reset()
		return true
	}
	if s.current.beyond && s.isSuperseded() {
		s.reset()
		return true
	}
	if relay := s.relay(); relay != nil && now.Before(relay.notBefore) {
		return false
	}
	if m.from == nil || now.Before(m.from.notBefore) {
		*m = manifestCopy{from: s.idleSource(now, func(o *source) bool { return o.id == s.current.From })}
		if s.fromAfar {
			m.from = s.farSource(func(o *source) bool { return !now.Before(o.notBefore) })
		}
		if m.from == nil {
			m.from = s.idleSource(now, func(*source) bool { return true })
		}
		if m.from == nil {
			return false
		}
	}
	return s.send(m.from, bulkFrame{kind: bulkManifestRequest, sum: m.sum, offset: uint64(len(m.data))}, nil, now)
}

// isSuperseded says whether a goal that goalBeyond returned is to be given up: this member can apply again, a leader offers a
// snapshot, or there is a repair to do, which goes first.
func (s *Copier) isSuperseded() bool {
	s.mu.Lock()
	repairs := len(s.damaged) > 0 || s.goal != nil
	s.mu.Unlock()
	return repairs || !s.opts.Stuck()
}

// handleManifest takes a piece of the manifest; false when it is not the piece that was asked for.
func (s *Copier) handleManifest(r *pieceRequest, f bulkFrame) bool {
	m, now := &s.manifest, s.opts.Now()
	if s.phase != phaseManifest || r.to != m.from {
		return false
	}
	retry := func() {
		m.from.fail(now)
		s.startOver()
	}
	switch {
	case f.kind == bulkLater && r.to == s.relay():
		r.to.notBefore = now.Add(laterPause)
		return true
	case f.kind == bulkRefusal || f.kind == bulkLater:
		retry()
		return true
	case f.kind != bulkManifest || f.offset != r.offset || len(f.data) == 0 ||
		(m.sum != 0 && (f.sum != m.sum || f.total != m.total || f.index != m.index)):
		retry()
		return false
	}
	m.index, m.sum, m.total = f.index, f.sum, f.total
	m.data = append(m.data, f.data...)
	s.metrics.fetchedBytes.Add(float64(len(f.data)))
	if uint64(len(m.data)) < m.total {
		return true
	}
	if err := s.stage(); err != nil {
		s.opts.Logger.Warn("the manifest of a peer is of no use; another is asked for", "from", m.from.id, "error", err)
		retry()
	}
	return true
}

// stage checks a manifest that has arrived whole and begins to stage its state.
func (s *Copier) stage() error {
	m := &s.manifest
	if sum := xxhash.Sum64(m.data); sum != m.sum {
		return fmt.Errorf("its checksum is %016x, computed %016x", m.sum, sum)
	}
	least := max(s.opts.MinIndex(), s.current.Index)
	if m.from == s.relay() {
		least = s.opts.MinIndex() // the relay's log goes on from its snapshot, whichever that is
	}
	staging, err := s.opts.Ledger.Stage(m.data, ledger.StageOptions{SyncBytes: s.syncBytes(), LocalBytes: s.opts.LocalBytes,
		Keep: s.opts.Keep})
	if err != nil {
		return err
	}
	index, _, members := staging.SealPoint()
	if index < least {
		err = fmt.Errorf("it is as of index %d, and less than %d does not help", index, least)
	} else {
		_, err = membersOf(members)
	}
	if err != nil {
		staging.Close()
		return err
	}
	s.staging, s.phase = staging, phaseExamine
	s.updateShare(func(sh *share) { sh.manifest = &keptManifest{index: m.index, sum: m.sum, encoded: m.data} })
	m.data = nil
	s.opts.Logger.Info("fetching a snapshot: the manifest is here", "from", m.from.id, "index", index)
	s.setProgress(fmt.Sprintf("looking at which segments of the snapshot at %d are here", index))
	return nil
}

// syncBytes is how much of a segment is written between two syncs. A power cut loses at most twice that, which is one
// fetchWindow.
func (s *Copier) syncBytes() uint64 { return fetchWindow / 2 * uint64(s.opts.ChunkBytes) }

// examine searches this member's files for the next segment of the snapshot. After the last one it lists those that are
// missing. What it reads counts from now on, so that the time of reading is a part of the pause that the rate asks for.
func (s *Copier) examine(now time.Time) error {
	before := s.staging.BytesRead()
	done, err := s.staging.Examine()
	s.renewShare()
	s.rate.Take(now, int64((s.staging.BytesRead()-before)/readDiscount))
	if err != nil || !done {
		return err
	}
	var bytes, here uint64
	s.segments = nil
	missing := make(map[ledger.SegmentPart]bool)
	for _, part := range s.staging.Missing() {
		c := &segmentCopy{part: part}
		c.rewind(s.offset(c))
		s.segments = append(s.segments, c)
		missing[part] = true
		bytes += part.Bytes
		here += c.next
	}
	s.updateShare(func(sh *share) { sh.missing = missing })
	s.phase, s.fetched = phaseCopy, 0
	s.opts.Logger.Info("fetching a snapshot: what is missing is known", "segments", len(s.segments), "bytes", bytes,
		"bytes_here", here)
	return nil
}
