package catchup

import (
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// fetchTimeout is the timeout for a response. fetchPause is the backoff after a source or the
	// disk fails.
	fetchTimeout = 2 * time.Second
	fetchPause   = time.Second
	// evictionPause is the time that a fetch leaves for evictions after it has filled the disk.
	evictionPause = 5 * time.Second
	// fetchPoll is the interval at which the fetcher checks for timed-out requests.
	fetchPoll = 20 * time.Millisecond
)

// A phase is the fetcher's progress toward its current goal.
type phase uint8

const (
	phaseIdle     phase = iota // there is no goal
	phaseManifest              // the manifest is being fetched
	phaseExamine               // local files are being searched for the snapshot's segments
	phaseCopy                  // the missing segments are being fetched
	phaseStaged                // the snapshot is complete and waiting to be installed or closed
)

// FetchWoken returns a channel that is signaled when there may be something to fetch.
func (s *Copier) FetchWoken() <-chan struct{} { return s.fetchWoken }

// WakeFetch signals FetchWoken.
func (s *Copier) WakeFetch() { wake(s.fetchWoken) }

// needsPolling reports whether the passage of time alone may give the fetcher work.
func (s *Copier) needsPolling() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return (s.phase != phaseIdle && s.phase != phaseStaged) || (s.phase == phaseIdle && (len(s.damaged) > 0 || s.opts.Stuck()))
}

// FetchWait returns how long to wait for a wakeup before calling FetchStep again. Zero means
// indefinitely.
func (s *Copier) FetchWait() time.Duration {
	switch {
	case !s.needsPolling():
		return 0
	case s.phase == phaseExamine || s.phase == phaseCopy:
		if d := s.rate.Wait(s.opts.Now()); d > 0 {
			return min(max(d, servePoll), fetchPoll)
		}
	}
	return fetchPoll
}

// Progress describes the fetcher's progress, or returns "" if it is idle.
func (s *Copier) Progress() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.progress
}

// FetchStep performs one unit of fetch work and reports whether there was any.
func (s *Copier) FetchStep() (worked bool) {
	if s.isOutdated() {
		s.reset()
		return true
	}
	if s.handleResponse() {
		return true
	}
	now := s.opts.Now()
	worked = s.expireRequests(now)
	if now.Before(s.retryAt) {
		return worked
	}
	var err error
	switch s.phase {
	case phaseIdle:
		return s.beginGoal() || worked
	case phaseManifest:
		return s.requestManifest(now) || worked
	case phaseExamine:
		if s.rate.Wait(now) > 0 {
			return worked
		}
		err = s.examineNext(now)
		worked = true
	case phaseCopy:
		var some bool
		some, err = s.copySegments(now)
		worked = some || worked
	case phaseStaged:
		return s.endStaged() || worked
	}
	if err != nil {
		s.pauseAfter(err)
	}
	return worked
}

// pauseAfter backs off after an error, which is usually a failed or full disk. Received data stays
// on disk for the next attempt, unless evictions can make space.
func (s *Copier) pauseAfter(err error) {
	pause := fetchPause
	if vfs.IsNoSpace(err) && s.staging != nil && s.staging.GiveWay() {
		pause = evictionPause
		s.startOver()
	}
	s.opts.Logger.Warn("snapshot fetch failed; retrying", "error", err, "retry_in", pause)
	s.cancelRequests()
	s.updateShare(func(sh *share) { sh.until = time.Time{} })
	s.retryAt = s.opts.Now().Add(pause)
}

// beginGoal starts the newest goal if that goal is still needed. If there is no goal, beginGoal
// starts a repair, or fetches a snapshot that covers an entry that this member cannot apply.
func (s *Copier) beginGoal() bool {
	s.mu.Lock()
	g, damaged := s.goal, s.damaged
	s.goal, s.withdrawn = nil, false
	s.mu.Unlock()
	switch {
	case g != nil:
	case len(damaged) > 0 && !s.opts.Now().Before(s.retryAt):
		return s.beginRepair()
	case s.opts.Stuck():
		g = s.goalBeyond()
	}
	if g == nil || g.Index < s.opts.MinIndex() {
		return g != nil
	}
	s.setCurrent(*g)
	s.beginManifest()
	s.opts.Logger.Info("fetching a snapshot", "offered_by", g.From, "index", g.Index)
	return true
}

// goalBeyond returns the goal for a member that cannot apply the next entry: a snapshot from any
// member that has applied it.
func (s *Copier) goalBeyond() *Goal {
	g := &Goal{Index: s.opts.MinIndex(), Peers: s.opts.Peers(), beyond: true}
	if len(g.Peers) == 0 {
		return nil
	}
	g.From = g.Peers[s.nextID%uint64(len(g.Peers))]
	return g
}

func (s *Copier) setCurrent(g Goal) {
	s.current = g
	s.sources = s.sources[:0]
	home, far := s.opts.Region(g.From)
	s.crossRegion = far && !g.repair && !g.Relayed
	for _, id := range g.Peers {
		region, far := s.opts.Region(id)
		s.sources = append(s.sources, &source{id: id, far: far, inLeaderRegion: region == home})
	}
}

// startOver restarts the fetch after a failure. It switches to a newer goal if there is one, and
// otherwise fetches the current goal's manifest again. A failed repair is abandoned in favor of the
// next repair.
func (s *Copier) startOver() {
	s.mu.Lock()
	newer := s.goal != nil
	s.mu.Unlock()
	if newer || s.current.repair {
		s.reset() // the next step starts the newer goal or a repair
		return
	}
	s.beginManifest()
}

// beginManifest starts fetching a manifest. Segment data already received stays on disk.
func (s *Copier) beginManifest() {
	s.reset()
	s.phase = phaseManifest
	s.renewShare()
	s.setProgress("requesting the manifest")
}

// reset ends the current goal.
func (s *Copier) reset() {
	if s.staging != nil {
		s.staging.Close()
	}
	s.phase, s.staging, s.segments, s.manifest = phaseIdle, nil, nil, manifestCopy{}
	s.cancelRequests()
	s.updateShare(func(sh *share) { *sh = share{} })
	s.setProgress("")
}

func (s *Copier) setProgress(note string) {
	s.mu.Lock()
	s.progress = note
	s.mu.Unlock()
}
