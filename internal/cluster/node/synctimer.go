package node

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

const (
	// A disk is stalled once the log has waited for it for minStallTime, and for two of the longest
	// election timeouts.
	minStallTime = 2 * time.Second
	// It is also stalled while its last longSyncs syncs of half that time have ended within
	// longSyncWindow, as when it freezes again and again.
	longSyncs, longSyncWindow = 3, 7 * time.Second
	// peakWindow is the shortest time for which a long wait is remembered.
	peakWindow = 5 * time.Second
	// typicalSamples is the number of recent syncs whose median is the typical sync.
	typicalSamples = 9
	// A sync of more than sampleBytes counts with its time per sampleBytes, because a leader often
	// writes larger groups than its followers do.
	sampleBytes = 1 << 20
)

// A diskSpeed describes how long a member's log waits for its disk. Encoding:
//
//	is stalled u8 · is suspect u8 · typical sync in µs u32 · peak in ms u32
//
// Released members reject a longer encoding, so an impaired member is a suspect without a typical sync.
type diskSpeed struct {
	isStalled  bool
	isSuspect  bool          // the member has given up leadership because of its disk, or has just started
	isImpaired bool          // see impairmentMonitor
	typical    time.Duration // 0 until there are enough samples
	peak       time.Duration // the longest recent wait, including the current one
}

// estimateTransferTime returns how long a leadership transfer waits for disks like this one. The target
// writes the entries that it lacks, perhaps after a sync in progress. Then it writes its vote, and then
// the voters write theirs.
func (s diskSpeed) estimateTransferTime() time.Duration {
	const syncs = 4
	return syncs * min(max(s.typical, s.peak), minStallTime)
}

func (s diskSpeed) append(b []byte) []byte {
	switch {
	case s.isImpaired:
		s.isSuspect, s.typical = true, 0
	case s.isSuspect:
		s.typical = max(s.typical, time.Microsecond)
	}

	b = wire.AppendBool(b, s.isStalled)
	b = wire.AppendBool(b, s.isSuspect)
	b = binary.BigEndian.AppendUint32(b, uint32(min(s.typical.Microseconds(), math.MaxUint32)))
	return binary.BigEndian.AppendUint32(b, uint32(min(s.peak.Milliseconds(), math.MaxUint32)))
}

func readDiskSpeed(r *requestReader) diskSpeed {
	s := diskSpeed{isStalled: r.Bool(), isSuspect: r.Bool(),
		typical: time.Duration(r.BE32()) * time.Microsecond, peak: time.Duration(r.BE32()) * time.Millisecond}
	s.isImpaired = s.isSuspect && s.typical == 0
	return s
}

// syncTimer measures how long the log waits for the disk. Waits are counted in ticks, so that a paused
// process does not blame its disk. It is safe for concurrent use.
type syncTimer struct {
	opts *Options

	mu       sync.Mutex
	began    time.Time     // when the log began to wait for the next sync; zero while it waits for none
	wait     time.Duration // the ticks since then
	lastWait time.Duration // of the previous sync, if the log has been busy ever since

	peak, lastPeak time.Duration // the longest waits of this peakWindow and of the previous one
	peakAge        time.Duration

	samples [typicalSamples]time.Duration // a ring
	syncs   uint64

	longSyncExpiries [longSyncs]time.Duration // for how much longer the last long syncs count, oldest first
	quickSyncs       int                      // since the last long one

	suspectFor time.Duration // see suspect
	isImpaired bool
}

// begin notes that the log has work for the disk.
func (t *syncTimer) begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.began.IsZero() {
		t.began = t.opts.Now()
	}
}

// recordSync notes that bytes have become durable. The next wait begins, unless the caller calls stop.
func (t *syncTimer) recordSync(bytes int64) {
	now := t.opts.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.began.IsZero() {
		perSample := now.Sub(t.began) / time.Duration(max(1, bytes/sampleBytes))
		t.samples[t.syncs%typicalSamples] = max(perSample, time.Microsecond)
		t.syncs++
	}
	t.classifySync()
	t.began = now
	t.lastWait = t.wait
	t.wait = 0
}

// classifySync counts the sync that has just ended as long or quick. The caller must hold mu.
func (t *syncTimer) classifySync() {
	longTime := t.stallTime() / 2
	if t.wait >= longTime {
		copy(t.longSyncExpiries[:], t.longSyncExpiries[1:])
		t.longSyncExpiries[longSyncs-1] = longSyncWindow
		t.quickSyncs = 0
		return
	}
	t.quickSyncs++
	if t.quickSyncs == typicalSamples {
		// A disk that has recovered must soon be able to take over from another that stalls.
		t.peak, t.lastPeak = min(t.peak, longTime), min(t.lastPeak, longTime)
	}
}

func (t *syncTimer) stallTime() time.Duration {
	return max(minStallTime, time.Duration(2*t.opts.ElectionMaxTicks)*t.opts.Heartbeat)
}

// stop notes that the log is idle, or waits for something other than a sync.
func (t *syncTimer) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.began, t.wait, t.lastWait = time.Time{}, 0, 0
}

// suspect marks the disk as suspect until its typical sync has been fast for the given time.
func (t *syncTimer) suspect(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.suspectFor = d
}

// setImpaired sets diskSpeed.isImpaired.
func (t *syncTimer) setImpaired(isImpaired bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.isImpaired = isImpaired
}

func (t *syncTimer) tick() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.began.IsZero() {
		t.wait += t.opts.Heartbeat
	}
	t.peakAge += t.opts.Heartbeat
	if t.peakAge >= peakWindow {
		t.lastPeak = t.peak
		t.peak, t.peakAge = 0, 0
	}
	t.peak = max(t.peak, t.wait, t.lastWait)
	for i, left := range t.longSyncExpiries {
		t.longSyncExpiries[i] = max(0, left-t.opts.Heartbeat)
	}
	if t.suspectFor > 0 && t.typicalSync() < minSlowSync {
		t.suspectFor -= t.opts.Heartbeat
	}
}

// typicalSync returns diskSpeed.typical. The caller must hold mu.
func (t *syncTimer) typicalSync() time.Duration {
	sorted := t.samples
	slices.Sort(sorted[:])
	return sorted[typicalSamples/2]
}

// speed returns the current measurements. A busy disk stays stalled until one of its syncs is quick.
func (t *syncTimer) speed() diskSpeed {
	t.mu.Lock()
	defer t.mu.Unlock()
	isStalled := max(t.wait, t.lastWait) >= t.stallTime() || t.longSyncExpiries[0] > 0
	return diskSpeed{isStalled: isStalled, isSuspect: t.suspectFor > 0, isImpaired: t.isImpaired,
		typical: t.typicalSync(), peak: max(t.peak, t.lastPeak)}
}

// countSyncs returns the number of syncs that were measured.
func (t *syncTimer) countSyncs() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.syncs
}
