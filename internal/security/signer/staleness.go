package signer

import (
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/tlog"
)

// Staleness returns the age of this member's state. It waits for nothing.
func (d *Daemon) Staleness() clock.Staleness {
	if st := d.host.Status(); st == nil || !SignsTimes(st.Members) {
		return clock.Staleness{}
	}
	d.times.mu.RLock()
	defer d.times.mu.RUnlock()
	return d.times.tracker.Age(d.host.Ledger().NextSeq(), d.host.Reading())
}

// SignedTime returns the newest signed time that a checkpoint of size entries covers.
func (d *Daemon) SignedTime(size uint64) clock.SignedTime {
	state := d.host.Ledger().Signing()
	if state == nil {
		return clock.SignedTime{}
	}
	d.times.mu.RLock()
	defer d.times.mu.RUnlock()
	return d.times.tracker.Signed(size, state.Changes, d.host.Reading())
}

// TimeForArchive signs the last time at which the first size entries had all puts and deletes. The note is empty where this member knows
// no such time or has no key, and in a ledger without signed times.
func (d *Daemon) TimeForArchive(size uint64) (note string, err error) {
	if !SignsTimes(d.host.Status().Members) {
		return "", nil
	}
	end, err := d.nextWrite(size)
	if err != nil {
		return "", err
	}
	d.times.mu.RLock()
	at, known := d.times.tracker.LastWithin(end)
	d.times.mu.RUnlock()
	state := d.host.Ledger().Signing()
	if !known || state == nil || state.Newest.Size < size {
		return "", nil
	}
	c, err := d.prefix(state, size)
	if err != nil {
		return "", err
	}
	return d.signTime(at, c), nil
}

// nextWrite returns the first seq from this one on that is no record of a segment. Even an idle ledger is ahead of its archive by those.
func (d *Daemon) nextWrite(seq uint64) (uint64, error) {
	it, err := d.host.Ledger().Entries(seq, true)
	if err != nil {
		return 0, err
	}
	defer it.Close()
	for it.Next() && it.Entry().Op == tlog.OpSegment {
		seq++
	}
	return seq, it.Err()
}
