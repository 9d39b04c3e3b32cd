package catchup

import (
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/ledger"
)

// requestManifest requests the next chunk of the manifest, preferably from the member that offered
// the snapshot. For a snapshot in another region, it prefers the member that will supply the
// segments.
func (s *Copier) requestManifest(now time.Time) bool {
	m := &s.manifest
	if len(s.requests) > 0 {
		return false
	}
	if s.current.Index < s.opts.MinIndex() { // this member has caught up through the log
		s.reset()
		return true
	}
	if s.current.beyond && s.isSuperseded() {
		s.reset()
		return true
	}
	if relay := s.activeRelay(); relay != nil && now.Before(relay.notBefore) {
		return false
	}
	if m.from == nil || now.Before(m.from.notBefore) {
		*m = manifestCopy{from: s.idleSource(now, func(o *source) bool { return o.id == s.current.From })}
		if s.crossRegion {
			m.from = s.farSource(func(o *source) bool { return !now.Before(o.notBefore) })
		}
		if m.from == nil {
			m.from = s.idleSource(now, func(*source) bool { return true })
		}
		if m.from == nil {
			return false
		}
	}
	return s.sendRequest(m.from, bulkFrame{kind: bulkManifestRequest, sum: m.sum, offset: uint64(len(m.data))}, nil, now)
}

// isSuperseded reports whether a goal from goalBeyond should be abandoned. That is the case if this
// member can apply entries again, a leader has offered a snapshot, or a repair takes priority.
func (s *Copier) isSuperseded() bool {
	s.mu.Lock()
	repairs := len(s.damaged) > 0 || s.goal != nil
	s.mu.Unlock()
	return repairs || !s.opts.Stuck()
}

// handleManifest handles a manifest chunk. It returns false if the chunk is not the one requested.
func (s *Copier) handleManifest(r *chunkRequest, f bulkFrame) bool {
	m, now := &s.manifest, s.opts.Now()
	if s.phase != phaseManifest || r.to != m.from {
		// The fetch has moved on or has changed its source since the request.
		return false
	}
	retry := func() {
		m.from.backOff(now)
		s.startOver()
	}

	// The sender may take a newer snapshot between two chunks, which must not be joined to the old one.
	isOtherManifest := m.sum != 0 && (f.sum != m.sum || f.total != m.total || f.index != m.index)
	switch {
	case f.kind == bulkLater && r.to == s.activeRelay():
		// The relay is still fetching the snapshot itself.
		r.to.notBefore = now.Add(laterPause)
		return true
	case f.kind == bulkRejection || f.kind == bulkLater:
		// The member cannot supply a manifest now. That is a valid response to the request.
		retry()
		return true
	case f.kind != bulkManifest || f.offset != r.offset || len(f.data) == 0 || isOtherManifest:
		// A misplaced chunk would corrupt the manifest, and empty chunks would never complete it.
		retry()
		return false
	}

	m.index, m.sum, m.total = f.index, f.sum, f.total
	m.data = append(m.data, f.data...)
	s.metrics.fetchedBytes.Add(float64(len(f.data)))
	if uint64(len(m.data)) < m.total {
		return true
	}

	if err := s.stageManifest(); err != nil {
		s.opts.Logger.Warn("unusable manifest from peer; requesting another", "from", m.from.id, "error", err)
		retry()
	}
	return true
}

// stageManifest validates a complete manifest and starts staging its state.
func (s *Copier) stageManifest() error {
	m := &s.manifest
	if sum := xxhash.Sum64(m.data); sum != m.sum {
		return fmt.Errorf("manifest checksum is %016x, computed %016x", m.sum, sum)
	}
	least := max(s.opts.MinIndex(), s.current.Index)
	if m.from == s.activeRelay() {
		least = s.opts.MinIndex() // the relay's log continues from whichever snapshot it has
	}
	staging, err := s.opts.Ledger.Stage(m.data, ledger.StageOptions{SyncBytes: s.syncBytes(), LocalBytes: s.opts.LocalBytes,
		Keep: s.opts.Keep})
	if err != nil {
		return err
	}
	index, _, members := staging.SealPoint()
	if index < least {
		err = fmt.Errorf("manifest is at index %d, but at least %d is required", index, least)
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
	s.opts.Logger.Info("fetching a snapshot: manifest received", "from", m.from.id, "index", index)
	s.setProgress(fmt.Sprintf("examining local segments for the snapshot at %d", index))
	return nil
}

// syncBytes returns the number of segment bytes written between syncs. A power loss discards at
// most twice that amount, which equals one fetchWindow.
func (s *Copier) syncBytes() uint64 { return fetchWindow / 2 * uint64(s.opts.ChunkBytes) }

// examineNext searches the local files for the snapshot's next segment. After the last segment, it
// lists the segments that are missing. The bytes read are charged to the rate limiter at time now,
// so that the time spent reading is part of the limiter's delay.
func (s *Copier) examineNext(now time.Time) error {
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
		c.rewind(s.receivedBytes(c))
		s.segments = append(s.segments, c)
		missing[part] = true
		bytes += part.Bytes
		here += c.next
	}
	s.updateShare(func(sh *share) { sh.missing = missing })
	s.phase, s.fetched = phaseCopy, 0
	s.opts.Logger.Info("fetching a snapshot: missing segments identified", "segments", len(s.segments), "bytes", bytes,
		"bytes_here", here)
	return nil
}
