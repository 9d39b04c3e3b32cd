package signer

import (
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// Staleness returns the age of this member's state. It does not block.
func (d *Daemon) Staleness() clock.Staleness {
	if st := d.host.Status(); st == nil || !SignsTimes(st.Members) {
		return clock.Staleness{}
	}
	d.times.mu.RLock()
	defer d.times.mu.RUnlock()
	return d.times.tracker.Age(d.host.Ledger().NextSeq(), d.host.Reading())
}

// SignedTime returns the newest signed timestamp covered by a checkpoint of size entries.
func (d *Daemon) SignedTime(size uint64) clock.SignedTime {
	state := d.host.Ledger().Signing()
	if state == nil {
		return clock.SignedTime{}
	}
	d.times.mu.RLock()
	defer d.times.mu.RUnlock()
	return d.times.tracker.Signed(size, state.Changes, d.host.Reading())
}

// TimeForArchive returns a signed time for an archive of the first size entries. It is the latest
// time at which the ledger had no put or delete beyond those entries. The note is empty in three
// cases: this member knows no such time, it has no signing key, or the ledger does not use signed
// timestamps.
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
	c, err := d.prefixCheckpoint(state, size)
	if err != nil {
		return "", err
	}
	return d.signTime(at, c), nil
}

// nextWrite returns the first sequence number at or after seq that is not a segment record. Segment
// records are skipped because even an idle ledger has some that its archive lacks.
func (d *Daemon) nextWrite(seq uint64) (uint64, error) {
	it, err := d.host.Ledger().Entries(ledger.EntriesOptions{From: seq, KeysOnly: true})
	if err != nil {
		return 0, err
	}
	defer it.Close()
	for it.Next() && it.Entry().Op == tlog.OpSegment {
		seq++
	}
	return seq, it.Err()
}
