package fsck

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Objects are immutable, so an object that was verified once is correct as long as its bytes stay the
// same. An incremental check verifies a new segment completely, and remembers a hash for each of its
// shareCount byte ranges. Each later run compares one range of every segment. Rotating whole segments
// would be simpler, but one segment can be most of a ledger.
//
// The rotation counts clean runs instead of days, so a missed night skips nothing, and a finding is
// repeated until it is repaired.

const (
	remedyLocate  = "run scribe fsck without --incremental to find the corrupt object"
	remedyHistory = "find out who replaced or rolled back the archive; if that was intended, delete the state file"
)

// Coverage describes what an incremental check has read. Its bytes are those of the listed segments
// and the full leaf tiles.
type Coverage struct {
	SinceSize    uint64 `json:"since_size"` // of the last checked checkpoint
	NewSegments  int    `json:"new_segments"`
	NewBytes     int64  `json:"new_bytes"`
	OldBytes     int64  `json:"old_bytes"`
	OldBytesRead int64  `json:"old_bytes_read"`
	Share        int    `json:"share"` // from 1 to Shares
	Shares       int    `json:"shares"`
}

// A rotation selects the objects that one run reads. A nil rotation selects all.
type rotation struct {
	last, next *State
	share      int
}

// includesPublished reports whether to read the manifest or checkpoint of a tree of this size.
func (r *rotation) includesPublished(name string, size uint64) bool {
	return r == nil || r.last.Runs == 0 || size > r.last.Size || shareOf(name) == r.share
}

// includesKey reports whether to read a subject key.
func (r *rotation) includesKey(id erasure.KeyID) bool {
	return r == nil || !r.last.Keys[id] || shareOf(string(id.Subject[:])) == r.share
}

// remember adds an object to State.Names, and reports whether an earlier run has checked it.
func (r *rotation) remember(name string) (isOld bool) {
	if r == nil {
		return false
	}
	r.next.Names[name] = true
	return r.last.Names[name]
}

// incrementalChecker is the state of one call to CheckIncrementally.
type incrementalChecker struct {
	*bucketChecker
	last, next *State
	tiles      *tileTree
	coverage   Coverage
}

// CheckIncrementally is like CheckBucket, but reads only the objects that are new since the state
// last, and one share of the others. It also checks that the archive continues the checkpoint in last.
// It returns the state for the next run, which is nil unless this run was clean and complete.
func CheckIncrementally(ctx context.Context, opts BucketOptions, last *State) (*Report, *State, error) {
	c := &incrementalChecker{bucketChecker: newBucketChecker(ctx, opts), last: last}
	defer c.streams.wait()
	name := opts.Store.Name()
	switch {
	case last.Runs == 0:
		// No run has verified anything, so no other field may excuse an object from the check.
		c.last = new(State)
	case last.Archive != name:
		c.addNotice(KindNote, objstore.LatestName, "use one state file for each archive",
			"the state file describes %s, so everything is checked", last.Archive)
		c.last = new(State)
	}
	c.next = &State{Archive: name, Runs: c.last.Runs + 1, Segments: make(map[merkle.Hash]shareSums), Names: make(map[string]bool)}
	c.rotation = &rotation{last: c.last, next: c.next, share: int(c.last.Runs % shareCount)}
	c.shares = new(shareHasher)
	c.coverage = Coverage{SinceSize: c.last.Size, Share: c.rotation.share + 1, Shares: shareCount}
	c.report.Incremental = &c.coverage
	if err := c.begin(); err != nil {
		return nil, nil, err
	}
	if err := c.listWithoutTiles(); err != nil {
		return nil, nil, fmt.Errorf("fsck: list %s: %w", name, err)
	}
	report, err := c.runSteps(c.checkIdentity, c.checkPointers, c.checkManifests, c.checkCheckpoints, c.collectKeyUses,
		c.checkContents, c.checkSubjectKeys, c.checkOrphans, c.checkConcurrentPublication)
	if err != nil || !report.Clean || c.state == nil || c.records.incomplete {
		return report, nil, err
	}
	c.completeState()
	return report, c.next, nil
}

// listWithoutTiles finds the archive's objects, except for the tiles, which are nearly all of them.
func (c *incrementalChecker) listWithoutTiles() error {
	for _, prefix := range []string{objstore.SegmentPrefix, objstore.ManifestPrefix, objstore.CheckpointPrefix, archive.WindowPrefix} {
		if err := c.listObjects(prefix); err != nil {
			return err
		}
	}
	for _, name := range []string{objstore.LedgerName, objstore.LatestName, keybackup.RecordName} {
		size, err := c.sizeOf(name)
		if errors.Is(err, objstore.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		c.seen.names[name] = size
	}
	return nil
}

// checkContents checks the ledger tree and the segments.
func (c *incrementalChecker) checkContents() error {
	if c.state != nil {
		c.tiles = openTileTree(c.bucketChecker)
	}
	if !c.checkContinuity() || c.state == nil {
		return nil
	}
	c.resumeState()
	c.measureCoverage()
	c.checkTree()
	isSuspect := c.compareShares()
	for i, s := range c.listedSegments() {
		sums, isOld := c.last.Segments[s.Object.SHA256]
		if !isOld || isSuspect[i] {
			if err := c.checkWholeSegment(s); err != nil {
				return err
			}
			sums = c.shares.sums
		}
		c.next.Segments[s.Object.SHA256] = sums
		c.rotation.remember(objectOf(s)) // It needs no further check once it has been compacted.
	}
	c.checkRecords()
	return nil
}

// checkContinuity adds a finding and returns false if the archive contradicts the last checked checkpoint.
func (c *incrementalChecker) checkContinuity() bool {
	const lost = "entries that an earlier check has seen"
	switch size := c.report.Entries; {
	case c.state == nil && c.report.Damaged+c.report.Unread > 0:
		// The manifest has its own finding, and the archive's size is unknown.
	case size < c.last.Size:
		c.addCorruption(KindHistory, c.places.manifest, 0, lost, remedyHistory,
			"the archive has %d entries, but had %d at the last check", size, c.last.Size)
		return false
	case c.last.Size > 0 && c.tiles.contradicts(c.last.Size, c.last.Root):
		c.addCorruption(KindHistory, c.places.manifest, 0, lost, remedyHistory,
			"the first %d entries no longer have the root %s of the last check", c.last.Size, c.last.Root)
		return false
	}
	return true
}

// resumeState continues the replay of the segment records and the collection of the subject keys.
func (c *incrementalChecker) resumeState() {
	c.records.expect(c.listedSegments(), nil)
	c.records.from = c.last.Size
	for _, r := range c.last.Records {
		c.records.line = append(c.records.line, segmentRecord{seq: r.Seq, desc: r.Descriptor})
		c.records.known[r.Descriptor.ID()] = &r.Descriptor
	}
	if c.keyUses != nil {
		maps.Copy(c.keyUses.keys, c.last.Keys)
		maps.Copy(c.keyUses.erased, c.last.Erased)
	}
}

func (c *incrementalChecker) completeState() {
	c.next.Size = c.state.TreeSize
	c.next.Root, _ = frontierRoot(c.state) // checkState has validated it
	for _, r := range c.records.line {
		c.next.Records = append(c.next.Records, savedRecord{Seq: r.seq, Descriptor: r.desc})
	}
	if c.keyUses != nil {
		c.next.Keys, c.next.Erased = c.keyUses.keys, c.keyUses.erased
	}
}

// measureCoverage computes the numbers of bytes to read.
func (c *incrementalChecker) measureCoverage() {
	v, share := &c.coverage, c.rotation.share
	oldTiles := int64(c.last.Size / merkle.TileWidth)
	v.NewBytes = (int64(c.state.TreeSize/merkle.TileWidth) - oldTiles) * tileBytes
	v.OldBytes = oldTiles * tileBytes
	v.OldBytesRead = (oldTiles + shareCount - 1 - int64(share)) / shareCount * tileBytes
	for _, s := range c.listedSegments() {
		size := int64(s.Object.Bytes)
		if _, isOld := c.last.Segments[s.Object.SHA256]; !isOld {
			v.NewSegments++
			v.NewBytes += size
			continue
		}
		from, end := shareRange(size, share)
		v.OldBytes += size
		v.OldBytesRead += end - from
	}
	c.total = v.NewBytes + v.OldBytesRead
}

// checkTree checks the new leaf tiles and a share of the old ones, with their parents, and the
// checkpoints that this run has read.
func (c *incrementalChecker) checkTree() {
	defer c.streams.wait()
	if frontier, ok := c.tiles.frontierAt(c.state.TreeSize); ok {
		c.report.Root = frontier.Root().String()
	}
	for index := range c.state.TreeSize / merkle.TileWidth {
		isNew := index >= c.last.Size/merkle.TileWidth
		if isNew || int(index%shareCount) == c.rotation.share {
			c.streams.start(func() {
				c.tiles.read(0, index)
				c.advanceProgress(tileBytes)
			})
		}
	}
	for _, at := range c.commands.checks {
		c.streams.start(func() {
			if c.tiles.contradicts(at.size, at.root) {
				c.addCorruption(KindCheckpoint, at.by, 0, "the checkpoint against which readers verify the ledger's root", remedyArchive,
					"the first %d entries do not have the checkpoint's root %s", at.size, at.root)
			}
			c.tiles.checkEarlierEdge(at.size)
		})
	}
}

// compareShares reads one share of every old segment. It reports for each listed segment whether its
// object seems to have changed, in which case a complete check locates the corruption.
func (c *incrementalChecker) compareShares() (isSuspect []bool) {
	defer c.streams.wait()
	isSuspect = make([]bool, len(c.state.Segments))
	for i, s := range c.listedSegments() {
		sums, isOld := c.last.Segments[s.Object.SHA256]
		if !isOld {
			continue
		}
		name, size := objectOf(s), int64(s.Object.Bytes)
		isSameObject := c.last.Names[name] && isNameOf(s, name) && c.seen.names[name] == size
		if !isSameObject {
			isSuspect[i] = true
			continue
		}
		c.streams.start(func() {
			from, end := shareRange(size, c.rotation.share)
			sum, err := c.hashRange(name, from, end)
			if err != nil {
				c.addUnreadable(name, err)
				return
			}
			isSuspect[i] = sum != sums[c.rotation.share]
		})
	}
	return isSuspect
}

// checkWholeSegment checks a segment as CheckBucket does. The ledger tree before and after the
// segment comes from the tiles.
func (c *incrementalChecker) checkWholeSegment(s *manifest.Segment) error {
	c.tree = &treeCheck{c: c.checker}
	if frontier, ok := c.tiles.frontierAt(s.FirstSeq); ok {
		c.tree.frontier = *frontier
	} else {
		c.tree.broken = "a tile is unusable"
	}
	if width := int(s.FirstSeq % merkle.TileWidth); width > 0 {
		c.tree.tile = c.tiles.readPrefix(merkle.Tile{Index: s.FirstSeq / merkle.TileWidth, Width: width})
	}
	if err := c.checkObject(s); err != nil {
		return err
	}
	if c.tree.broken == "" && c.tiles.contradicts(s.LastSeq+1, c.tree.frontier.Root()) {
		c.addCorruption(KindLedgerTree, objectOf(s), 0, lostOf(s), remedyArchive, "the segment's entries are not those of the ledger tree")
	}
	return nil
}

// checkWindowShare reads the parts of the idempotency window that are new, due or not as listed.
func (b *bucketChecker) checkWindowShare(w archive.Window, lost string) {
	for _, part := range w.Parts {
		name := part.Name()
		isOld := b.rotation.remember(name)
		if isOld && b.seen.names[name] == int64(part.Bytes) && shareOf(name) != b.rotation.share {
			continue
		}
		b.streams.start(func() {
			_, err := part.Read(b.ctx, b.store)
			b.reportReadError(KindManifest, name, lost, remedyWindow, err)
		})
	}
	b.streams.wait()
}
