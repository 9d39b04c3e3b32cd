package e2e

import (
	"os"
	"sync"
	"testing"
	"time"
)

const (
	probePause = 10 * time.Millisecond
	// minStall is far above the time of a probe on a machine that is merely busy.
	minStall = 100 * time.Millisecond
)

// machineStalls records when this machine could not complete a small synced write of its own, for
// example because another test fills the disk's queue. No node can acknowledge a write meanwhile.
type machineStalls struct {
	mu    sync.Mutex
	spans [][2]time.Time
	began time.Time // of the current probe, or zero
}

// watch probes the file system of the temporary files until stop is closed.
func (m *machineStalls) watch(t testing.TB, stop <-chan struct{}) {
	file, err := os.CreateTemp("", "probe")
	if err != nil {
		t.Error(err)
		return
	}
	defer os.Remove(file.Name())
	defer file.Close()
	defer m.advance(time.Time{})
	for err == nil {
		m.advance(time.Now())
		select {
		case <-stop:
			return
		case <-time.After(probePause):
		}
		if _, err = file.WriteAt([]byte{1}, 0); err == nil {
			err = file.Sync()
		}
	}
	t.Error(err)
}

// advance ends the current probe, and sets the start of the next one.
func (m *machineStalls) advance(next time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.spans, m.began = m.withCurrent(), next
}

func (m *machineStalls) withCurrent() [][2]time.Time {
	if m.began.IsZero() || time.Since(m.began) < minStall {
		return m.spans
	}
	return append(m.spans, [2]time.Time{m.began, time.Now()})
}

// within returns how long the machine was stalled between from and to.
func (m *machineStalls) within(from, to time.Time) (total time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.withCurrent() {
		total += max(0, min(s[1].Sub(from), to.Sub(from))-max(s[0].Sub(from), 0))
	}
	return total
}
