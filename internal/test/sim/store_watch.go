package sim

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// storeWatch checks the invariants of the cold tier during the run:
//
//   - A file is evicted only if the manifest on disk lists its object, the manifest and the meta
//     tail are durable, and the object has the recorded bytes.
//   - A recorded or published object is deleted only by a node that has its bytes in a file, in
//     order to upload it again.
//   - The published state verifies as a whole and never regresses.
type storeWatch struct {
	b         *bucket
	published []publication
	pointer   uint64 // size of the newest checkpoint
	newest    *archive.Published
	verified  map[string]string // ETags of verified objects
	evictions int               // number of evicted files
}

// A publication is a state that was once the newest published one.
type publication struct {
	size uint64
	root merkle.Hash
}

func (c *storeWatch) init(b *bucket) { c.b, c.verified = b, make(map[string]string) }

// checkEviction checks a segment file that is about to be removed.
func (c *storeWatch) checkEviction(d *disk, name string) {
	if _, err := d.mem.Stat("data/INSTALL"); err == nil {
		return // a snapshot is being installed, and its segments are in a separate directory
	}
	id := strings.TrimSuffix(path.Base(name), ".seg")
	g, listed := listedSegment(d.mem, id)
	if !listed {
		return // compacted, or never listed
	}
	c.evictions++
	c.b.w.stats.Evictions++
	if d.size > 0 && c.b.w.faults { // Nothing else evicts from a small disk in that phase.
		c.b.w.reach(WatermarkEviction)
	}
	left := vfs.FS(d.mem)
	if c.evictions%4 == 0 { // cloning the disk is slow, so durability is only sampled
		left = d.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
		if g, listed = listedSegment(left, id); !listed {
			c.b.w.failf("node %d evicts segment %s, which its manifest would not list after a power cut", d.r.id, id)
			return
		}
	}
	if !g.Object.Exists() {
		c.b.w.failf("node %d evicts segment %s, but the manifest on disk lists no object", d.r.id, id)
		return
	}
	if err := c.checkTail(left, strings.TrimSuffix(name, ".seg")+".meta", g.Object); err != nil {
		c.b.w.failf("node %d evicts segment %s, but its meta tail is not usable: %w", d.r.id, id, err)
		return
	}
	if !c.b.corruptAtRest[g.Object.Name] {
		c.checkObject(g.Object)
	}
}

// checkTail checks that a file is the whole meta tail of an object, or a complete thin one. A tail can be
// thinned before the segment's file is removed.
func (c *storeWatch) checkTail(disk vfs.FS, name string, o manifest.Object) error {
	f, err := disk.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil || uint64(size) == o.Bytes-o.MetaOffset {
		return err
	}
	thin, err := thintail.Open(f)
	if err != nil {
		return fmt.Errorf("it has %d bytes, and is not thin: %w", size, err)
	}
	if !thin.IsOf(o.Bytes, o.SHA256) {
		return errors.New("it is the thin tail of another object")
	}
	var whole []byte
	c.b.accessDirectly(func(s objstore.Store) { whole, _, err = objstore.ReadAll(context.Background(), s, o.Name, 1<<30) })
	if err != nil {
		return err
	}
	return compareThinTail(thin, whole)
}

// compareThinTail checks that a thin tail has the bytes of its object that opening the segment reads.
func compareThinTail(thin *thintail.Tail, object []byte) error {
	source := segfile.NewBytesSource("object", object)
	file, err := segfile.Open(source)
	if err != nil {
		return err
	}
	table, err := sstable.Open(source, sstable.Options{ResidentBytes: -1})
	if err != nil {
		return err
	}
	for _, h := range sstable.ThinRanges(file, table.Info().Entries) {
		kept := make([]byte, h.Length)
		if _, err := thin.ReadAt(kept, int64(h.Offset)); err != nil {
			return err
		}
		if !bytes.Equal(kept, object[h.Offset:][:h.Length]) {
			return fmt.Errorf("its %d bytes at offset %d differ from the object's", h.Length, h.Offset)
		}
	}
	return nil
}

// listedSegment looks up a segment in the manifest on a disk.
func listedSegment(disk vfs.FS, id string) (g manifest.Segment, listed bool) {
	encoded, err := vfs.ReadFile(disk, "data/MANIFEST", 1<<30)
	if err != nil {
		return g, false
	}
	state, err := manifest.Decode(encoded)
	if err != nil {
		return g, false
	}
	for _, g := range state.Segments {
		if tlog.SegmentID(g.FirstSeq, g.LastSeq) == id {
			return g, true
		}
	}
	return g, false
}

// checkObject checks the bytes of an object against its record.
func (c *storeWatch) checkObject(o manifest.Object) {
	c.b.accessDirectly(func(s objstore.Store) {
		head, err := s.Head(context.Background(), o.Name)
		if err == nil && c.verified[o.Name] == head.ETag && bytes.Equal(head.SHA256, o.SHA256[:]) {
			return
		}
		data, head, err := objstore.ReadAll(context.Background(), s, o.Name, 1<<30)
		if err != nil || uint64(len(data)) != o.Bytes || sha256.Sum256(data) != o.SHA256 {
			c.b.w.failf("object %s is recorded with %d bytes and SHA-256 %s, but has %d bytes: %v", o.Name, o.Bytes, o.SHA256,
				len(data), err)
			return
		}
		c.verified[o.Name] = head.ETag
	})
}

// checkWrite checks the store after a node's write, regardless of the result that the node saw.
func (c *storeWatch) checkWrite(r *replica, key string) {
	switch key {
	case objstore.LatestName:
		c.b.accessDirectly(func(s objstore.Store) { c.checkLatest(s, r) })
	case objstore.CheckpointName:
		c.b.accessDirectly(func(s objstore.Store) { c.checkCheckpoint(s, r) })
	}
}

func (c *storeWatch) checkLatest(s objstore.Store, r *replica) {
	w := c.b.w
	latest, err := archive.ReadLatest(context.Background(), s)
	if (errors.Is(err, archive.ErrNothingPublished) && c.newest == nil) || (err == nil && c.newest != nil &&
		latest.Version == c.newest.Version) {
		return
	}
	p, err := archive.Read(context.Background(), s)
	if err != nil {
		w.failf("the state published by node %d does not verify: %w", r.id, err)
		return
	}
	if c.newest != nil && (p.State.TreeSize < c.newest.State.TreeSize || p.Version <= c.newest.Version) {
		w.failf("node %d has published %d entries as version %d, but %d were already published as version %d", r.id,
			p.State.TreeSize, p.Version, c.newest.State.TreeSize, c.newest.Version)
	}
	for i := range p.State.Segments {
		o := p.State.Segments[i].Object
		if _, err := s.Head(context.Background(), o.Name); err != nil && !c.b.corruptAtRest[o.Name] {
			w.failf("node %d published a state of %d entries whose object %s is missing: %w", r.id, p.State.TreeSize,
				o.Name, err)
		}
	}
	c.newest = p
	c.published = append(c.published, publication{p.State.TreeSize, p.Checkpoint.Root})
	w.stats.Published++
	w.traceFault("node %d has published %d entries", r.id, p.State.TreeSize)
}

func (c *storeWatch) checkCheckpoint(s objstore.Store, r *replica) {
	data, _, err := objstore.ReadAll(context.Background(), s, objstore.CheckpointName, tlog.MaxCheckpointBytes)
	if errors.Is(err, objstore.ErrNotFound) {
		return
	}
	note, _, perr := tlog.ParseCheckpoint(string(data))
	if err != nil || perr != nil || note.Size < c.pointer {
		c.b.w.failf("node %d wrote a checkpoint of %d entries after one of %d: %v", r.id, note.Size, c.pointer,
			errors.Join(err, perr))
	}
	c.pointer = note.Size
}

// checkDelete checks an object that a node is about to delete.
func (c *storeWatch) checkDelete(r *replica, key string) {
	p, err := objstore.ParseSegmentName(key)
	if err != nil {
		return
	}
	o, needed := c.findReferenced(key)
	if !needed {
		c.b.w.stats.Swept++
		return
	}
	name := path.Join(segmentDir, tlog.SegmentID(p.FirstSeq, p.LastSeq)+".seg")
	if data, err := vfs.ReadFile(r.disk.mem, name, 1<<30); err == nil && sha256.Sum256(data) == o.SHA256 {
		c.b.w.stats.Repairs++
		c.b.corruptAtRest[key] = true // until it is uploaded again
		return
	}
	c.b.w.failf("node %d deletes referenced object %s without having a local copy", r.id, key)
}

// findReferenced looks up an object among those recorded by the most advanced node and those
// published.
func (c *storeWatch) findReferenced(name string) (manifest.Object, bool) {
	for _, r := range c.b.recordedSegments() {
		if r.Object.Name == name {
			return r.Object, true
		}
	}
	if c.newest != nil {
		for i := range c.newest.State.Segments {
			if o := c.newest.State.Segments[i].Object; o.Name == name {
				return o, true
			}
		}
	}
	return manifest.Object{}, false
}

// recordedSegments returns the recorded segments of the node that has applied the most entries.
func (b *bucket) recordedSegments() []manifest.Recorded {
	if most := b.w.mostAdvanced(); most != nil {
		return most.node.Ledger().Recorded()
	}
	return nil
}
