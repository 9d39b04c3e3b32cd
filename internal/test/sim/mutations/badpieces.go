package mutations

import "slices"

// badPieces are those of blocks, sectors and files that fail, and of disks that are full, beside which all else can go on: 72, 78 to 80.
func badPieces() []Mutation {
	out := slices.Concat(badSectors(), removals(), fullDisks())
	for i := range out {
		if out[i].Unseen == "" {
			out[i].Unseen = "its disks have no large files, and the tests look closer"
		}
	}
	return out
}

// badSectors are those of a block that cannot be written, or a sector that cannot be read: 72, 78.
func badSectors() []Mutation {
	return []Mutation{
		{Bug: 72, Name: "merge-never-late", What: "segments wait for their merge for as long as one object of it is not to be read",
			Edits: []Edit{{File: "tier/upload.go", In: "func (t *Daemon) overdueMerges(",
				Old: ">= mergeWait", New: ">= 1<<62"}},
			Tests: []string{"./tier", "./internal/cluster/node"}},
		{Bug: 72, Name: "refusal-passes", What: "a member waits for ever for a refused object that only it needs to apply a write",
			Edits: []Edit{{File: "ledger/judge.go", In: "func isObjectFault(",
				Old: " || errors.As(err, &refused) && refused.Refused()", New: " || errors.As(err, &refused) && false"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 78, Name: "blocks-by-what-is-new", What: "a block is closed by a weight that leaves out what a key shares with the one before",
			Edits: []Edit{{File: "sstable/build.go", In: "func (b *blockBuilder) add(",
				Old: "len(e.Key) + len(b.values)", New: "len(e.Key) - shared + len(b.values)"}},
			Tests: []string{"./sstable"}},
		{Bug: 78, Name: "blocks-take-all", What: "a key that makes all others of its block longer is taken in",
			Edits: []Edit{{File: "sstable/build.go", In: "func (b *blockBuilder) takes(",
				Old: "return with <= target || with <= size+alone", New: "_ = with\n	return true"}},
			Tests: []string{"./sstable"}},
		{Bug: 78, Name: "wrapped-is-no-damage", What: "a sector that cannot be read is damage only if nobody says which file it is of",
			Edits: []Edit{{File: "vfs/unreadable.go", In: "func Damage(",
				Old: "!errors.Is(err, syscall.EIO)", New: "err != syscall.EIO"}},
			Tests: []string{"./ledger"}},
		{Bug: 78, Name: "tail-unreadable", What: "a bad sector in a meta tail is no damage, and nobody fetches the tail anew",
			Edits: []Edit{{File: "ledger/objectstore.go", In: "func (t tailReader) ReadAt(",
				Old: "return n, vfs.Damage(t.file.Name(), t.base+off+int64(n), err)", New: "return n, err"}},
			Tests: []string{"./ledger"}},
		{Bug: 78, Name: "scrubber-stumbles", What: "a bad sector that the scrubber meets is no finding",
			Edits: []Edit{{File: "ledger/copysource.go", In: "func (s *copySource) ReadAt(",
				Old: "return n, vfs.Damage(s.name, off+int64(n), err)", New: "return n, err"}},
			Tests: []string{"./ledger"}},
		{Bug: 78, Name: "damaged-file-first", What: "a ledger does not open with a damaged file, though the store has the segment",
			Edits: []Edit{{File: "ledger/openpresent.go", In: "func (s *segments) openPresent(",
				Old: "if !errors.As(damage, new(*vfs.CorruptError)) {", New: "if true {"}},
			Tests: []string{"./ledger"}},
		{Bug: 78, Name: "tree-unread", What: "a damaged file is taken for whole, and found out too late to take its object",
			Edits: []Edit{{File: "ledger/openpresent.go", In: "func (s *segments) openPresent(",
				Old: "damage = t.readTree(tail); damage", New: "damage = nil; damage"}},
			Tests: []string{"./ledger"}},
		{Bug: 78, Name: "install-stumbles", What: "a file that cannot be read keeps a good one from taking its place",
			Edits: []Edit{{File: "ledger/replacefiles.go", In: "func (d *directory) sameFile(",
				Old: "ignoreDamage(f, err)", New: "err"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 78, Name: "damage-is-refusal", What: "a member whose own file is damaged says that it has none",
			Edits: []Edit{{File: "internal/cluster/catchup/server.go", In: "func (s *server) step(",
				Old: "if vfs.IsCorrupt(err) {", New: "if vfs.IsCorrupt(err) && r.from == 0 {"}},
			Tests: []string{"./internal/cluster/catchup", "./internal/cluster/node"}},
		{Bug: 78, Name: "repairs-together", What: "a segment that nobody can give holds up the repair of the others",
			Edits: []Edit{{File: "internal/cluster/catchup/repair.go", In: "func (s *Copier) beginRepair(",
				Old: "Doubt: map[string]bool{s.repairing: true}", New: "Doubt: damaged"}},
			Tests: []string{"./internal/cluster/catchup", "./internal/cluster/node"}},
	}
}

// removals are those of files that are removed while others need them, or by halves: 79.
func removals() []Mutation {
	return []Mutation{
		{Bug: 79, Name: "read-and-removed", What: "the file of an evicted segment goes while a scan reads it",
			Edits: []Edit{{File: "ledger/filerefs.go", In: "func (u *Table) Collect(",
				Old: "if u.held[name] > 0 ||", New: "if u.held[name] > 1<<30 ||"}},
			Tests: []string{"./ledger"}},
		{Bug: 79, Name: "cut-short-and-back", What: "after a power cut a file is back under its old name, cut short",
			Edits: []Edit{{File: "ledger/removal.go", In: "func (d *directory) removeFile(",
				Old: "err = d.fs.SyncDir(path.Dir(name))", New: "_ = path.Dir(name)"}},
			Tests: []string{"./ledger"}},
		{Bug: 79, Name: "removal-first", What: "a file that cannot be removed holds up all merges",
			Edits: []Edit{{File: "ledger/compactor.go", In: "func (c *compactor) step(",
				Old: "if worked || errors.Is(", New: "if worked || failed != nil || errors.Is("}},
			Tests: []string{"./ledger"}},
		{Bug: 79, Name: "kept-for-nobody", What: "files that were kept for a copy stay until somebody copies again",
			Edits: []Edit{{File: "internal/cluster/catchup/server.go", In: "func (s *server) wait(",
				Old: "return keepManifestFor", New: "return 0"}},
			Tests: []string{"./internal/cluster/catchup", "./internal/cluster/node"}, Unseen: "it wakes the sender at every tick"},
	}
}

// fullDisks are those of space that is kept while it is needed: 80.
func fullDisks() []Mutation {
	return []Mutation{
		{Bug: 72, Name: "damaged-for-good", What: "a follower keeps the file of an object that has been repaired, and fills its disk",
			Edits: []Edit{{File: "tier/scrubschedule.go", In: "func (s *Scrubber) Step(", Old: " s.recheckStep(now) ||", New: ""}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 80, Name: "refuses-beside-spares", What: "writes are refused for want of space that spare log files take",
			Edits: []Edit{{File: "internal/cluster/node/diskreserve.go", In: "func (n *Node) look(",
				Old: "free < need+more && n.giveBack()", New: "free < 0 && n.giveBack()"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 80, Name: "spares-are-full", What: "a large value waits for space that spare log files take",
			Edits: []Edit{{File: "internal/cluster/node/diskspace.go", In: "func (n *Node) spaceFor(",
				Old: "space.Free+uint64(n.log.Surplus())", New: "space.Free"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 80, Name: "no-room-beside-spares", What: "the log is full, though its spare files are too small to be of use",
			Edits: []Edit{{File: "wal/append.go", In: "func (l *Log) roll(",
				Old: "l.GiveBack() > 0", New: "l.GiveBack() > 1<<60"}},
			Tests: []string{"./wal"}},
	}
}
