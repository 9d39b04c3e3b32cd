package catchup

import "time"

const (
	// fetchTimeout is how long an answer may take. fetchPause is the pause after a source, or the disk, has failed.
	fetchTimeout = 2 * time.Second
	fetchPause   = time.Second
	// fetchPoll is how often the fetcher looks for requests that have timed out.
	fetchPoll = 20 * time.Millisecond
)

// phase is how far the fetcher is with its current goal.
type phase uint8

const (
	phaseIdle     phase = iota // there is no goal
	phaseManifest              // the manifest is being fetched
	phaseExamine               // this member's files are being searched for segments of the snapshot
	phaseCopy                  // the missing segments are being fetched
	phaseStaged                // the snapshot is whole, and waits to be installed or closed
)

// FetchWoken returns the channel that gets a value when there may be something to fetch.
func (s *Copier) FetchWoken() <-chan struct{} { return s.fetchWoken }

// WakeFetch sends a value to FetchWoken.
func (s *Copier) WakeFetch() { wake(s.fetchWoken) }

// busy says whether the fetcher may get something to do by time alone.
func (s *Copier) busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.phase != phaseIdle && s.phase != phaseStaged || s.phase == phaseIdle && (len(s.damaged) > 0 || s.opts.Stuck())
}

// FetchWait returns how long FetchStep has nothing to do unless it is woken; 0 is until it is woken.
func (s *Copier) FetchWait() time.Duration {
	switch {
	case !s.busy():
		return 0
	case s.phase == phaseExamine || s.phase == phaseCopy:
		if d := s.rate.Wait(s.opts.Now()); d > 0 {
			return min(max(d, servePoll), fetchPoll)
		}
	}
	return fetchPoll
}

// Progress describes how far the fetcher is; empty while it fetches nothing.
func (s *Copier) Progress() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.progress
}

// FetchStep does the next piece of work of the fetcher, and says whether there was one.
func (s *Copier) FetchStep() (worked bool) {
	if s.isOutdated() {
		s.reset()
		return true
	}
	if s.handleAnswer() {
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
		err = s.examine(now)
		worked = true
	case phaseCopy:
		var some bool
		some, err = s.copy(now)
		worked = some || worked
	case phaseStaged:
		return s.endStaged() || worked
	}
	if err != nil {
		s.pauseAfter(err)
	}
	return worked
}

// pauseAfter has the fetcher go on after a pause. Most likely the disk has failed, or is full. What has arrived stays on disk
// for the next try.
func (s *Copier) pauseAfter(err error) {
	s.opts.Logger.Warn("fetching a snapshot failed; it is tried again", "error", err, "retry_in", fetchPause)
	s.cancelRequests()
	s.updateShare(func(sh *share) { sh.until = time.Time{} })
	s.retryAt = s.opts.Now().Add(fetchPause)
}

// beginGoal begins the newest goal if it is still of use, or else a repair, or the fetch of a state beyond an entry that this
// member cannot apply.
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

// goalBeyond returns the goal of a member that cannot apply the next entry: a snapshot of any member that has applied it.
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
	s.fromAfar = far && !g.repair && !g.Relayed
	for _, id := range g.Peers {
		region, far := s.opts.Region(id)
		s.sources = append(s.sources, &source{id: id, far: far, besideLeader: region == home})
	}
}

// startOver begins again after a failure: with a newer goal if there is one, else with the manifest of the same goal. A
// repair ends, and the next one begins.
func (s *Copier) startOver() {
	s.mu.Lock()
	newer := s.goal != nil
	s.mu.Unlock()
	if newer || s.current.repair {
		s.reset() // the next step begins with the newer goal, or a repair
		return
	}
	s.beginManifest()
}

// beginManifest begins to fetch a manifest. The pieces of segments that have arrived stay on disk.
func (s *Copier) beginManifest() {
	s.reset()
	s.phase = phaseManifest
	s.renewShare()
	s.setProgress("asking for the manifest")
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
