package mutations

import "slices"

// coldTier are those of a store that gives and takes some objects and not others, of copies of an archive, and of
// directories that have lost their identity: 64, 68, 72 to 77.
func coldTier() []Mutation {
	return slices.Concat(heldUp(), damagedObjects(), storesWays(), sweeps(), copies(), lostIdentities())
}

// heldUp are those of an object that fails and holds up all the others: 64, 72.
func heldUp() []Mutation {
	const unseen = "how long something waits for a store that fails is not among what it checks"
	return []Mutation{
		{Bug: 64, Name: "wrong-put-at-once", What: "an object that is wrong each time it is put is put again every few seconds",
			Edits: []Edit{{File: "tier/upload.go", In: "func (t *Daemon) upload(",
				Old: "if errors.Is(err, objstore.ErrMismatch) {", New: "if errors.Is(err, objstore.ErrLocked) {"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unseen},
		{Bug: 72, Name: "refused-is-down", What: "objects that the store refuses to give count as a store that is down",
			Edits: []Edit{{File: "tier/objstore/circuit.go", In: "func (c *circuit) failed(",
				Old: "case !ofStore(err):", New: "case err == nil:"}},
			Tests: []string{"./tier/objstore"}, Unseen: unseen},
		{Bug: 72, Name: "one-is-all", What: "one object that fails again and again counts as a store that is down",
			Edits: []Edit{{File: "tier/objstore/circuit.go", In: "func (c *circuit) failed(",
				Old: "case !slices.Contains(c.counted, object):", New: "case true:"}},
			Tests: []string{"./tier/objstore"}, Unseen: unseen},
		{Bug: 72, Name: "crowd-is-down", What: "reads that have waited too long for each other count as a store that is down",
			Edits: []Edit{{File: "tier/objstore/rangerequest.go", In: "func (r *Ranges) judge(",
				Old: "if !errors.Is(err, errCrowded) {", New: "if err != nil {"}},
			Tests: []string{"./tier/objstore"}, Unseen: unseen},
		{Bug: 72, Name: "eviction-gives-up", What: "one file that cannot go ends the eviction of all",
			Edits: []Edit{{File: "tier/eviction.go", In: "func (t *Daemon) evict(",
				Old: "if t.streaks[jobEvict].failed(p.id, err) {", New: "if err != nil {"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unseen},
		{Bug: 72, Name: "eviction-begins-anew", What: "the files that could not go are tried before those that can",
			Edits: []Edit{{File: "tier/eviction.go", In: "func (t *Daemon) planEvictions(",
				Old: "cmp.Compare(a.failures, b.failures), ", New: ""}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unseen},
		{Bug: 72, Name: "uploads-wait-for-one", What: "one upload that fails makes all of them pause",
			Edits: []Edit{{File: "tier/upload.go", In: "func (t *Daemon) upload(",
				Old: "if t.streaks[jobUpload].failed(id, err) {", New: "if err != nil {"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unseen},
		{Bug: 72, Name: "uploads-in-order", What: "the uploads that have failed are tried before those that have not",
			Edits: []Edit{{File: "tier/upload.go", In: "func (t *Daemon) nextUpload(",
				Old: " || u.failures < next.failures) {", New: ") {"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unseen},
		{Bug: 72, Name: "scrubber-stays", What: "the scrubber goes back to an object that it could not read, and does not come to those behind it",
			Edits: []Edit{{File: "tier/scrubunreadable.go", In: "func (s *Scrubber) recordUnreadable(",
				Old: "s.objects.due = now.Add(scrubPause)", New: "s.objects.nextSeq, s.objects.due = r.FirstSeq, now.Add(scrubPause)"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unseen},
		{Bug: 72, Name: "pass-gives-up", What: "one object that cannot be read ends a pass over all",
			Edits: []Edit{{File: "tier/scrubpass.go", In: "func (p *scrubPass) readObjects(",
				Old: "again && row.failed(objectID(r), err) {", New: "row.failed(objectID(r), err) || again {"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unseen},
		{Bug: 72, Name: "sweep-gives-up", What: "one object that cannot be deleted ends the sweep",
			Edits: []Edit{{File: "tier/objstore/sweep.go", In: "func (s *sweep) passOver(",
				Old: "s.inARow >= StoreFails", New: "s.first != nil"}},
			Tests: []string{"./tier/objstore"}, Unseen: unseen},
	}
}

// damagedObjects are those of damage that is not taken for it, and of what is taken for damage: 73.
func damagedObjects() []Mutation {
	const unseen = "it has a store of its own"
	return []Mutation{
		{Bug: 73, Name: "damage-untold", What: "an eviction finds an object damaged, and nobody mends it",
			Edits: []Edit{{File: "tier/eviction.go", In: "func (t *Daemon) evict(",
				Old: "t.scrubber.ObjectDamaged(err)", New: ""}},
			Tests: []string{"./tier", "./internal/cluster/node"}},
		{Bug: 73, Name: "bad-way-is-damage", What: "an object is replaced when its bytes were damaged on the way here",
			Edits: []Edit{{File: "tier/objstore/uploadplace.go", In: "func (u *Uploader) readBack(",
				Old: "damage.Reason != before.Reason", New: "damage.File != before.File"}},
			Tests: []string{"./tier/objstore"}},
		{Bug: 73, Name: "other-is-damage", What: "a whole object of somebody else is replaced as a damaged one is",
			Edits: []Edit{{File: "tier/objstore/uploadplace.go", In: "func (u *Uploader) place(",
				Old: "if there.whole {", New: "if there.whole && there.err == nil {"}},
			Tests: []string{"./tier/objstore"}},
		{Bug: 73, Name: "damaged-stays", What: "a damaged object in a segment's place is not replaced",
			Edits: []Edit{{File: "tier/objstore/uploadplace.go", In: "func (u *Uploader) place(",
				Old: "if !errors.As(err, &there) {", New: "if err != nil || there == nil {"}},
			Tests: []string{"./tier/objstore", "./internal/cluster/node"}},
		{Bug: 73, Name: "one-name", What: "a segment whose object's name is taken for good gets no object",
			Edits: []Edit{{File: "tier/objstore/upload.go", In: "func (u *Uploader) Upload(",
				Old: "!errors.Is(err, errStays) || ", New: "err != nil || "}},
			Tests: []string{"./tier/objstore", "./internal/cluster/node"}},
		{Bug: 73, Name: "damaged-is-kept", What: "a damaged object is kept for ever beside the one that took its place",
			Edits: []Edit{{File: "tier/sweep.go", In: "func (t *Daemon) isNeeded(",
				Old: "now.Object.Name == name", New: "objstore.SegmentName(now.FirstSeq, now.LastSeq, now.Root) == name"}},
			Tests: []string{"./tier", "./internal/cluster/node"}},
		{Bug: 73, Name: "description-unmended", What: "an object whose description is damaged is not made anew",
			Edits: []Edit{{File: "tier/scrubrepair.go", In: "func (s *Scrubber) replaceObject(",
				Old: "!gone && !vfs.IsCorrupt(err)", New: "!gone"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unseen},
		{Bug: 73, Name: "unrehearsed", What: "an object whose description is damaged is deleted before it is known that the store takes another",
			Edits: []Edit{{File: "tier/scrubrepair.go", In: "func (s *Scrubber) replaceObject(",
				Old: "if !gone && !s.hasTrialUpload", New: "if !gone && err == nil && !s.hasTrialUpload"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unseen},
		{Bug: 73, Name: "bad-sector-passes", What: "bytes that the disk under a folder cannot read are asked for again and again",
			Edits: []Edit{{File: "tier/objstore/dir.go", In: "func (b *dirBody) Read(",
				Old: "vfs.Damage(b.file.Name(), b.off, err)", New: "err"}},
			Tests: []string{"./tier/objstore"}, Unseen: unseen},
		{Bug: 73, Name: "bad-trailer-passes", What: "a description that the disk under a folder cannot read is asked for again and again",
			Edits: []Edit{{File: "tier/objstore/dir.go", In: "func describe(",
				Old: "vfs.Damage(f.Name(), size-trailerBytes, err)", New: "err"}},
			Tests: []string{"./tier/objstore"}, Unseen: unseen},
	}
}

// storesWays are those of stores that are well, and do not do what was expected: 74.
func storesWays() []Mutation {
	const unseen = "it has a store of its own"
	return []Mutation{
		{Bug: 74, Name: "clock-locked", What: "a bucket that locks all that is put is not swept",
			Edits: []Edit{{File: "tier/objstore/sweep.go", In: "func (s *sweep) storeTime(",
				Old: "s.at.clock, err = clockReading{o.Modified, s.opts.Now()}, nil", New: "err = nil"}},
			Tests: []string{"./tier/objstore"}, Unseen: unseen},
		{Bug: 74, Name: "strangers-listed", What: "files that others have put into a folder are taken for objects",
			Edits: []Edit{{File: "tier/objstore/dirlist.go", In: "func (w *dirWalk) entries(",
				Old: "!Listed(key)", New: "CheckKey(key) != nil"}},
			Tests: []string{"./tier/objstore"}, Unseen: unseen},
		{Bug: 74, Name: "folder-is-a-fault", What: "a store in which a console has made a folder is taken for none",
			Edits: []Edit{{File: "tier/objstore/s3store/list.go", In: "func (s *Store) listPage(",
				Old: `if ours && key == "" {`, New: `if ours && key == "-" {`}},
			Tests: []string{"./tier/objstore/s3store"}, Unseen: unseen},
		{Bug: 74, Name: "completion-cut", What: "a store that takes long to make one object of many parts is not waited for",
			Edits: []Edit{{File: "tier/objstore/s3store/options.go", In: "func transport(",
				Old: "ExpectContinueTimeout: time.Second,", New: "ExpectContinueTimeout: time.Second, ResponseHeaderTimeout: timeout,"}},
			Tests: []string{"./tier/objstore/s3store"}, Unseen: unseen},
		{Bug: 74, Name: "preflight-hurries", What: "a store that fails once while it is examined cannot be used",
			Edits: []Edit{{File: "tier/objstore/preflight.go", In: "func PreflightIn(",
				Old: "Retry{Tries: 4,", New: "Retry{Tries: 1,"}},
			Tests: []string{"./tier/objstore"}, Unseen: unseen},
	}
}

// sweeps are those of what is deleted too early, and of failures at it: 75, 76.
func sweeps() []Mutation {
	const (
		behind  = "a member that is behind takes the merge from the store all the same"
		unasked = "nobody asks for it in there"
	)
	return []Mutation{
		{Bug: 75, Name: "merged-long-ago", What: "the objects of merged segments go by the age of the merge's object, however new its record is",
			Edits: []Edit{{File: "tier/objstore/sweep.go", In: "func (s *sweep) unneeded(",
				Old: "s.opts.Known(instead) < s.opts.Age", New: "s.opts.Known(instead) < 0"}},
			Tests: []string{"./tier/objstore"}, Unseen: behind},
		{Bug: 75, Name: "record-unasked", What: "the sweep is not told for how long a merge has been recorded",
			Edits: []Edit{{File: "tier/sweep.go", In: "func (t *Daemon) sweepPage(",
				Old: "Known: t.recordedFor, ", New: ""}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: behind},
		{Bug: 75, Name: "tile-too-early", What: "a partial tile goes before there is the full one",
			Edits: []Edit{{File: "tier/objstore/sweepstates.go", In: "func (s *sweep) partialTiles(",
				Old: "next) < merkle.TileWidth", New: "next) == int(n%merkle.TileWidth)"}},
			Tests: []string{"./tier/objstore"}, Unseen: unasked},
		{Bug: 76, Name: "sweep-forgets", What: "a sweep that comes to its end takes back what it has met on the way",
			Edits: []Edit{{File: "tier/sweep.go", In: "func (t *Daemon) sweepPage(",
				Old: "t.sweep.failedOnce = true", New: "t.sweep.failedOnce = false"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unasked},
		{Bug: 76, Name: "sweep-untold", What: "the status does not say that what is left over cannot be deleted",
			Edits: []Edit{{File: "tier/status.go", In: "func (t *Daemon) problem(",
				Old: "jobCheckOwner, jobSweep} {", New: "jobCheckOwner} {"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: unasked},
	}
}

// copies are those of copying an archive to another store: 77.
func copies() []Mutation {
	const unseen = "nobody copies an archive in it"
	return []Mutation{
		{Bug: 77, Name: "missing-is-swept", What: "an object that is recorded and missing is passed over as one that a sweep took",
			Edits: []Edit{{File: "tier/archive/copyobject.go", In: "func (c *copier) copyObject(",
				Old: "errors.Is(err, objstore.ErrNotFound) && !needed", New: "errors.Is(err, objstore.ErrNotFound)"}},
			Tests: []string{"./tier/archive"}, Unseen: unseen},
		{Bug: 77, Name: "published-with-holes", What: "a copy is published though some objects could not be copied",
			Edits: []Edit{{File: "tier/archive/copy.go", In: "func Copy(",
				Old: "if len(c.sum.Failed) > 0 || latest.Version == 0 {", New: "if latest.Version == 0 {"}},
			Tests: []string{"./tier/archive"}, Unseen: unseen},
		{Bug: 77, Name: "copied-backwards", What: "an older archive is copied over a newer one",
			Edits: []Edit{{File: "tier/archive/copy.go", In: "func (c *copier) readTarget(",
				Old: "now != *latest && now.Version >= latest.Version", New: "false"}},
			Tests: []string{"./tier/archive"}, Unseen: unseen},
	}
}

// lostIdentities are those of directories that have lost the file that says whose they are: 68.
func lostIdentities() []Mutation {
	const unseen = "no disk in it loses that file alone"
	return []Mutation{
		{Bug: 68, Name: "segments-are-nothing", What: "a directory that has segments and no identity is taken for a new one",
			Edits: []Edit{{File: "internal/cluster/identity/remains.go", In: "func FindRemains(",
				Old: "len(segments) > 0", New: "len(segments) < 0"}},
			Tests: []string{"./internal/cluster/identity"}, Unseen: unseen},
		{Bug: 68, Name: "damaged-is-empty", What: "a check takes a directory for a new one whose log is damaged and has no identity beside it",
			Edits: []Edit{{File: "internal/admin/fsck/beginning.go", In: "func (c *checker) neverBegan(",
				Old: "!remains.LogDamaged", New: "true"}},
			Tests: []string{"./internal/admin/fsck"}, Unseen: unseen},
	}
}
