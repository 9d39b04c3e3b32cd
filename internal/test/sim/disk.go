package sim

import (
	"path"
	"strings"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

// A disk is the simulated disk of a machine.
type disk struct {
	w          *World
	r          *replica
	mem        *vfs.Mem
	fail       fault    // fault scheduled for a later call
	afterCrash *vfs.Mem // surviving contents after a power cut in the middle of a step
	bad        sector   // unreadable sector
	shortage   shortage // of file descriptors
	slow       slowness
	syncEnd    time.Duration // when the slow sync in progress ends; 0 if there is none
	size       int64         // 0 for unlimited
	// isCrowdedOut indicates that another program has taken a part of size.
	isCrowdedOut bool
	// installs is set when a snapshot installation begins.
	installs bool
}

// A fault is a failure scheduled for a later file system call.
type fault struct {
	kind  faultKind
	after int // mutating calls, or syncs, to let pass first
	keep  vfs.Keep
}

type faultKind uint8

const (
	noFault  faultKind = iota
	failSync           // a sync fails
	failCall           // a mutating call fails
	cutPower           // power is cut before a mutating call
)

func newDisk(w *World, r *replica) disk { return disk{w: w, r: r, mem: vfs.NewMem()} }

// fs returns the file system for the next process.
func (d *disk) fs() vfs.FS { return vfs.NewInject(d.mem, d.hook) }

// hook injects the scheduled fault. After a power cut, the step runs to completion on a disk that
// is then discarded, and its messages are dropped (see replica.handlePowerCut).
func (d *disk) hook(op vfs.Op) vfs.Decision {
	if d.w.bucket != nil && d.afterCrash == nil && removesSegment(op) {
		d.w.bucket.watch.checkEviction(d, op.Name)
	}
	d.w.countDerivedFile(op)
	if op.Kind == vfs.OpRename && op.NewName == "data/INSTALL" {
		d.installs = true
	}
	if op.Kind.Opens() && d.shouldFailOpen() {
		return vfs.Decision{Err: d.shortage.err}
	}
	if d.bad.failsOp(op) {
		return vfs.Decision{Err: syscall.EIO}
	}
	if d.r.lasting == cannotFlush && op.Kind == vfs.OpCreate && path.Dir(op.Name) == segmentDir {
		return vfs.Decision{Err: vfs.ErrInjected}
	}
	f := &d.fail
	isSync := op.Kind == vfs.OpSync || op.Kind == vfs.OpMapSync || op.Kind == vfs.OpSyncDir
	if f.kind == noFault || !op.Kind.Mutates() || (f.kind == failSync && !isSync) {
		return vfs.Decision{}
	}
	if f.after > 0 {
		f.after--
		return vfs.Decision{}
	}
	kind := f.kind
	f.kind = noFault
	if kind == cutPower {
		d.losePower()
		return vfs.Decision{}
	}
	d.w.countFault(DiskError)
	d.w.traceFault("node %d: %v fails", d.r.id, op)
	d.r.mayFailUntil = d.w.now + failureGrace
	return vfs.Decision{Err: vfs.ErrInjected, Done: d.w.rand.IntN(2) == 0}
}

// losePower cuts the power.
func (d *disk) losePower() {
	d.w.countFault(Crash)
	d.afterCrash = d.mem.CrashClone(vfs.CrashOptions{Keep: d.fail.keep, Rand: d.w.rand})
}

// hasPower reports whether the machine has power for an object store request. A scheduled power cut
// can occur at such a request too.
func (d *disk) hasPower() bool {
	if f := &d.fail; f.kind == cutPower && d.afterCrash == nil {
		if f.after > 0 {
			f.after--
		} else {
			f.kind = noFault
			d.losePower()
		}
	}
	return d.afterCrash == nil
}

// removesSegment reports whether op permanently removes a segment file. Quarantining a corrupt file
// does not count.
func removesSegment(op vfs.Op) bool {
	return (op.Kind == vfs.OpRemove || (op.Kind == vfs.OpRename && path.Dir(op.NewName) != "data/damaged")) &&
		path.Dir(op.Name) == segmentDir && path.Ext(op.Name) == ".seg"
}

const (
	dataDir      = "data"
	segmentDir   = dataDir + "/segments"
	manifestFile = dataDir + "/MANIFEST"
)

// crash reduces the disk to the contents that survive a power cut.
func (d *disk) crash(keep vfs.Keep) {
	if d.afterCrash == nil {
		d.afterCrash = d.mem.CrashClone(vfs.CrashOptions{Keep: keep, Rand: d.w.rand})
	}
	d.mem, d.afterCrash, d.fail, d.installs = d.afterCrash, nil, fault{}, false
}

// fill has another program leave little or no free space.
func (d *disk) fill() {
	limit := d.mem.Used() + int64(d.w.rand.IntN(64<<10))
	if d.size > 0 {
		limit = min(limit, d.size)
	}
	d.isCrowdedOut = true
	d.mem.SetLimit(limit)
}

// releaseSpace returns the space that another program has taken.
func (d *disk) releaseSpace() {
	d.isCrowdedOut = false
	d.mem.SetLimit(d.size)
}

// wipe replaces the disk with an empty one.
func (d *disk) wipe() { *d = newDisk(d.w, d.r) }

// listSegments lists the segment files and the meta tails of evicted segments.
func (d *disk) listSegments() []string {
	names, err := d.mem.List(segmentDir)
	if err != nil {
		return nil
	}
	var out []string
	for _, name := range names {
		if strings.HasSuffix(name, ".seg") || strings.HasSuffix(name, ".meta") {
			out = append(out, path.Join(segmentDir, name))
		}
	}
	return out
}

// flipBit flips a random bit of a file at rest.
func (d *disk) flipBit(name string) bool {
	f, err := d.mem.OpenRW(name)
	if err != nil {
		return false
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil || size == 0 {
		return false
	}
	var b [1]byte
	off := d.w.rand.Int64N(size)
	if _, err := f.ReadAt(b[:], off); err != nil {
		return false
	}
	b[0] ^= 1 << d.w.rand.IntN(8)
	_, err = f.WriteAt(b[:], off)
	return err == nil && f.Sync() == nil
}
