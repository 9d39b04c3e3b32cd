package sstable

import "slices"

// This file holds the Transposer's side of the ski-rental rule in copyreader.go. For each copy that
// does not exist yet, an account tracks what readers have paid for its absence. The file also
// decides whether to admit a pass, which is the scan of a segment that builds a copy.

// trackCopy returns the copy of s that covers seq. If there is none, it opens an account for a new
// copy, replacing the least recently used account if necessary.
func (x *Transposer) trackCopy(s *subset, seq uint64) *seqCopy {
	if c := x.findCopy(s, seq); c != nil {
		return c
	}
	layout, now := planCopy(s, seq, x.share, x.opts.SpareBytes()/4), x.opts.Now()
	x.mu.Lock()
	defer x.mu.Unlock()
	if c := x.findLocked(s, seq); c != nil {
		return c
	}
	for _, c := range x.copies { // stop where the window of a reader that is ahead begins
		if c.first > seq && c.isOf(s) {
			layout.end = min(layout.end, c.first)
		}
	}
	if len(x.copies) == maxTrackedCopies {
		x.dropOldest(func(c *seqCopy) bool { return !c.isAdmitted })
	}
	c := &seqCopy{subset: *s, copyLayout: layout, usedAt: now}
	x.copies = append(x.copies, c)
	return c
}

// addDebt adds the cost of direct reads to a copy's account, less the cost of reading the same
// entries from the copy. It reports whether the reader should advance the pass.
func (x *Transposer) addDebt(c *seqCopy, cost, entries uint64) (isDue bool) {
	now := x.opts.Now()
	x.mu.Lock()
	defer x.mu.Unlock()
	c.usedAt = now
	c.debt -= min(c.debt, entries)
	c.debt += cost
	price := c.blocks * localMissCost
	// If the copy's window is a small part of the segment, the copy may never save as much as its
	// pass costs.
	canRepay := min(c.entries, c.end-c.first)*c.t.missCost() >= 2*price
	return c.isAdmitted || (canRepay && c.debt >= price/rentDivisor)
}

// addJumps adds a reader's jumps to a copy's account, and reports whether the reader should advance the pass.
func (x *Transposer) addJumps(c *seqCopy, jumps uint64) (isDue bool) {
	now := x.opts.Now()
	x.mu.Lock()
	defer x.mu.Unlock()
	c.usedAt = now
	c.jumps += jumps
	// The pass of a smaller window visits more entries than it spares a jump.
	isWhole := c.first == c.t.props.FirstSeq && c.end > c.t.props.LastSeq
	return isWhole && c.jumps >= c.entries/jumpDivisor
}

// advancePass starts or continues the pass of c for the given number of blocks. It does nothing
// while another reader is advancing it.
func (x *Transposer) advancePass(c *seqCopy, blocks uint64) {
	if !c.passMu.TryLock() {
		return
	}
	defer c.passMu.Unlock()
	if c.isReady.Load() || c.isDropped.Load() || (c.pass == nil && !x.startPass(c)) {
		return
	}
	switch done, err := c.advance(blocks); {
	case err != nil:
		x.abandon(c, err)
	case done:
		x.mu.Lock()
		x.stats.Built++
		c.isReady.Store(true)
		x.mu.Unlock()
	}
}

// startPass reserves the space of c and creates its file, and reports whether it succeeded.
func (x *Transposer) startPass(c *seqCopy) bool {
	isAdmitted := x.admitCopy(c)
	x.closeDropped()
	if !isAdmitted {
		return false
	}
	x.opts.OnCopy()
	if c.chunkBytes == 0 {
		return true
	}
	file, err := x.opts.CreateFile()
	if err != nil {
		x.abandon(c, err)
		return false
	}
	x.mu.Lock()
	c.file = file
	isDropped := c.isDropped.Load()
	x.mu.Unlock()
	if isDropped {
		_ = file.Close() // empty
	}
	return !isDropped
}

// admitCopy reserves the space of c, if necessary by dropping copies that are not in use. If there
// is no space, it drops c. The readers of c then start a new account, and plan a copy that fits the
// space available at that time.
func (x *Transposer) admitCopy(c *seqCopy) bool {
	spare, now := x.opts.SpareBytes(), x.opts.Now()
	x.mu.Lock()
	defer x.mu.Unlock()
	needMemory, needDisk := c.usage()
	for needDisk <= spare/2 {
		count, memory, disk := x.usage()
		// Count all reservations against the spare space, because some of them are not written yet.
		if count < maxCopies && memory+needMemory <= 2*x.share &&
			(needDisk == 0 || disk+needDisk <= min(maxScratchBytes, spare/2)) {
			c.isAdmitted = true
			return true
		}
		if !x.dropOldest(func(c *seqCopy) bool { return c.isAdmitted && (c.isFinished() || now.Sub(c.usedAt) >= copyInUse) }) {
			break
		}
	}
	x.stats.Rejected++
	x.dropIf(func(other *seqCopy) bool { return other == c })
	return false
}

// dropOldest drops the least recently used copy that matches, and reports whether there was one.
// The caller must hold mu.
func (x *Transposer) dropOldest(matches func(*seqCopy) bool) bool {
	slices.SortStableFunc(x.copies, func(a, b *seqCopy) int { return a.usedAt.Compare(b.usedAt) })
	i := slices.IndexFunc(x.copies, matches)
	if i >= 0 {
		oldest := x.copies[i]
		x.dropIf(func(c *seqCopy) bool { return c == oldest })
	}
	return i >= 0
}

// usage returns the number of admitted copies and their reservations. The caller must hold mu.
func (x *Transposer) usage() (count, memory, disk uint64) {
	for _, c := range x.copies {
		if c.isAdmitted {
			m, d := c.usage()
			count, memory, disk = count+1, memory+m, disk+d
		}
	}
	return count, memory, disk
}
