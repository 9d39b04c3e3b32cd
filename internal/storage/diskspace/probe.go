package diskspace

import (
	"math/rand/v2"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// The files are counted again after countPause, or after countPauseFactor times the duration
	// of the last count if that is longer.
	countPause, countPauseFactor = 5 * time.Second, 50

	// fullProbePause is the time between the probes of a disk that rejects writes. Otherwise the
	// pause doubles from minProbePause to maxProbePause, because a probe briefly takes space that
	// other programs under the same quota may need.
	fullProbePause               = time.Second
	minProbePause, maxProbePause = 5 * time.Second, 5 * time.Minute
	// probeTimeout ends a probe on a file system that can allocate only by writing.
	probeTimeout = 2 * time.Second
	// A probe exceeds the limit by firstStepBytes, and then by twice as much after each success.
	// The limit is lifted once it has doubled, or has risen by liftBytes.
	firstStepBytes, liftBytes = 1 << 20, 256 << 20
	// maxJumpBytes is the most that a probe allocates between two checks of its timeout.
	maxJumpBytes = 256 << 20

	// probeName is the file of a probe. It has that name only while it is empty.
	probeName = "PROBE.tmp"
)

// Refresh keeps the limit up to date, and does nothing if there is none. When they are due, it
// counts the files and probes for space beyond the limit, which can take seconds. isFull indicates
// that writes are waiting for space. The owner should call Refresh about once per second.
func (m *Meter) Refresh(isFull bool) {
	if !m.IsLimited() || !m.refreshing.TryLock() {
		return
	}
	defer m.refreshing.Unlock()
	m.recount()
	if m.claimProbe(isFull) {
		m.probe()
	}
	if m.IsLimited() && m.opts.Reclaim != nil {
		m.opts.Reclaim()
	}
}

// recount corrects used for the changes that did not go through the Meter, if a count is due.
func (m *Meter) recount() {
	began := m.opts.Now()
	m.mu.Lock()
	before, isDue := m.used, !began.Before(m.nextCount)
	m.mu.Unlock()
	if !isDue {
		return
	}
	counted, err := m.countBytes(m.opts.Dir, 1)
	ended := m.opts.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.nextCount = ended.Add(max(countPause, countPauseFactor*ended.Sub(began)))
	if err != nil {
		return
	}
	// The count may or may not include the changes that were made while it ran, so only a
	// difference beyond those is an error.
	changed := m.used - before
	m.used = min(max(m.used, counted+min(changed, 0)), counted+max(changed, 0))
	m.limit = max(m.limit, m.used)
}

// claimProbe reports whether a probe is due, and if so schedules the next one.
func (m *Meter) claimProbe(isFull bool) bool {
	now := m.opts.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if isFull {
		m.probePause = fullProbePause
	}
	hasClockGoneBack := now.Before(m.probedAt)
	if now.Sub(m.probedAt) < m.probePause && !hasClockGoneBack {
		return false
	}
	m.probedAt = now
	m.probePause = min(max(2*m.probePause, minProbePause), maxProbePause)
	return true
}

// probe allocates ever more space beyond the limit, and raises or lifts the limit accordingly. Any
// error ends it and proves nothing.
func (m *Meter) probe() {
	m.probing.Lock()
	defer m.probing.Unlock()
	m.probeEdges.Add(1)
	defer m.probeEdges.Add(1)
	f, err := m.createProbeFile()
	if err != nil {
		return
	}
	defer f.discard()

	reported, err := reportedSpace(m.FS, m.opts.Dir)
	isReported := err == nil
	deadline := m.opts.Now().Add(probeTimeout)
	m.mu.Lock()
	goal := m.limit + m.failedBytes + min(max(m.limit, firstStepBytes), liftBytes)
	m.mu.Unlock()
	for step := int64(firstStepBytes); ; step *= 2 {
		m.mu.Lock()
		size := m.limit - m.used + step
		m.mu.Unlock()
		hasExceededLimit := step > firstStepBytes
		if isReported && hasExceededLimit && uint64(size) > reported.Free/2 {
			// A probe must not fill the disk itself, whose figure is now close to the truth.
			m.lift()
			return
		}
		if isReported && uint64(size)+slackBytes > reported.Free {
			return // The figure is lower than the limit anyway.
		}
		for f.size < size {
			if m.opts.Now().After(deadline) || f.growTo(min(size, f.size+maxJumpBytes)) != nil {
				return
			}
		}
		if m.raise(f.size) >= goal {
			m.lift()
			return
		}
	}
}

// raise records that size bytes are allocated beside the files, and returns the new limit.
func (m *Meter) raise(size int64) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.limit = max(m.limit, m.used+size)
	return m.limit
}

func (m *Meter) lift() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isLimited.Store(false)
	m.opts.Logger.Info("allocations succeed again, so the file system's free space counts", "dir", m.opts.Dir)
}

// A probeFile holds the space of a probe.
type probeFile struct {
	file vfs.File
	size int64
	// noise is set if the file system may compress, so that zeros would take no space.
	noise *rand.ChaCha8
	// remove deletes the file on a system that cannot delete an open file. It may be nil.
	remove func()
}

// createProbeFile creates a file and deletes its name, so that a crash frees its space.
func (m *Meter) createProbeFile() (*probeFile, error) {
	name := path.Join(m.opts.Dir, probeName)
	remove := func() { _ = m.FS.Remove(name) } // The next probe tries again.
	remove()
	file, err := m.FS.Create(name)
	if err != nil {
		return nil, err
	}
	f := &probeFile{file: file}
	if !m.FS.DisableCopyOnWrite(name) {
		f.noise = rand.NewChaCha8([32]byte{})
	}
	if m.FS.Remove(name) != nil {
		f.remove = remove
	}
	return f, nil
}

// growTo durably allocates the file's first size bytes.
func (f *probeFile) growTo(size int64) error {
	if err := f.allocate(size); err != nil {
		return err
	}
	if err := f.file.Sync(); err != nil {
		return err
	}
	f.size = size
	return nil
}

func (f *probeFile) allocate(size int64) error {
	if f.noise == nil {
		if err := f.file.Preallocate(size); err != nil {
			return err
		}
		// Some file systems grant a reservation that they do not honor.
		_, err := f.file.WriteAt([]byte{1}, size-1)
		return err
	}
	chunk := make([]byte, firstStepBytes)
	for off := f.size; off < size; off += int64(len(chunk)) {
		_, _ = f.noise.Read(chunk) // never fails
		if _, err := f.file.WriteAt(chunk[:min(int64(len(chunk)), size-off)], off); err != nil {
			return err
		}
	}
	return nil
}

// discard frees the file's space. It truncates first, because some file systems free a deleted file
// only later. The file has no data, so errors do not matter.
func (f *probeFile) discard() {
	_ = f.file.Truncate(0)
	_ = f.file.Close()
	if f.remove != nil {
		f.remove()
	}
}
