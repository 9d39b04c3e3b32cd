package regional

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	logcommand "github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// A bucket is an object store that every machine reaches, even during a partition.
type bucket struct {
	w        *world
	name     string
	mem      *objstore.Mem
	readOnly bool              // it is a backup that a restored node reads
	lastSeq  map[uint64]uint64 // of the newest uploaded segment, by its first seq
}

func newBucket(w *world) *bucket {
	w.buckets++
	return &bucket{w: w, name: fmt.Sprint("bucket-", w.buckets), mem: objstore.NewMem(objstore.MemOptions{Now: w.clock, Sleep: skipSleep}), lastSeq: map[uint64]uint64{}}
}

// copyArchive returns a new bucket with a copy of the archive, as scribe tier copy makes it.
func (b *bucket) copyArchive() *bucket {
	to := newBucket(b.w)
	_, err := archive.Copy(context.Background(), b.mem, to.mem, archive.CopyOptions{Parallel: 1,
		Scratch: func() (archive.Scratch, error) { return new(scratch), nil }})
	b.w.must(err)
	return to
}

type scratch struct{ bytes.Buffer }

func (s *scratch) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(s.Bytes()).ReadAt(p, off)
}
func (s *scratch) Close() error { return nil }

// An uplink is one machine's access to a bucket. It checks every change.
type uplink struct {
	objstore.Store
	b *bucket
	p *process
}

func (u *uplink) Put(ctx context.Context, key string, body objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	u.checkWriter(key)
	if name, err := objstore.ParseSegmentName(key); err == nil {
		u.b.w.supervisor.counts.add(uploaded)
		if last, known := u.b.lastSeq[name.FirstSeq]; known && last < name.LastSeq {
			u.b.w.supervisor.counts.add(compacted)
		}
		u.b.lastSeq[name.FirstSeq] = name.LastSeq
	}
	return u.Store.Put(ctx, key, body, o)
}

func (u *uplink) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, o objstore.PutOptions) (objstore.Object, error) {
	u.checkWriter(key)
	return u.Store.Replace(ctx, key, body, ifMatch, o)
}

func (u *uplink) Delete(ctx context.Context, key string) error {
	if u.checkWriter(key); strings.HasPrefix(key, objstore.SegmentPrefix) {
		u.b.w.supervisor.counts.add(swept)
		u.checkUnreferenced(key)
	}
	return u.Store.Delete(ctx, key)
}

// checkWriter checks that a machine changes the store only as a member, or to restore a ledger of
// which no member runs.
func (u *uplink) checkWriter(key string) {
	if strings.HasPrefix(key, objstore.ScratchPrefix) { // written concurrently, and never read by others
		return
	}
	if u.b.readOnly || u.p.isCopy || u.p.Node == nil && len(u.b.w.running(nil)) > 0 {
		u.b.w.failf("%v changes %s in a store that is not its own to change", u.p, key)
	}
}

// checkUnreferenced checks that an object is neither published nor the only copy of a segment that
// a member has evicted. The member may be stopped, cut off or fenced.
func (u *uplink) checkUnreferenced(key string) {
	w := u.b.w
	if p, err := archive.Read(context.Background(), u.b.mem); err != nil {
		w.failf("the archive does not verify: %w", err)
	} else if slices.ContainsFunc(p.State.Segments, func(g manifest.Segment) bool { return g.Object.Name == key }) {
		w.failf("%v deletes %s, which is published", u.p, key)
	}
	for _, p := range w.all {
		if !p.retired && !p.isRemovedFrom(u.p.ClusterID()) && !p.isCopy && p.bucket == u.b && slices.Contains(p.evictedObjects(), key) && !p.knowsReplacement(key) {
			w.failf("%v deletes %s, which %v has evicted", u.p, key, p)
		}
	}
}

// isRemovedFrom reports whether a cluster may have removed the machine. The same applies to a
// machine that joined another cluster through a removed member, after a void failover.
func (p *process) isRemovedFrom(cluster string) bool {
	return slices.Contains(p.removedFrom, cluster) || p.join != nil && p.join.ClusterID != cluster && p.contact.isRemovedFrom(cluster)
}

// knowsReplacement reports whether the machine's durable log records an existing object that
// replaces the given one. The machine switches to that object when it applies the record.
func (p *process) knowsReplacement(key string) bool {
	disk := p.disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	log, err := openLog(disk)
	if err != nil {
		p.w.failf("the log of %v: %w", p, err)
		return false
	}
	defer log.Close()
	entries, _ := log.Entries(log.FirstIndex(), log.LastIndex()+1, math.MaxUint64) // none after an error
	old, _ := objstore.ParseSegmentName(key)
	return slices.ContainsFunc(entries, func(e raft.Entry) bool {
		c, err := logcommand.Decode(e.Data)
		if t := c.Tiered; e.Kind == raft.EntryNormal && err == nil && c.Kind == logcommand.KindTiered && t.Object.Name != key &&
			t.FirstSeq <= old.FirstSeq && old.LastSeq <= t.LastSeq {
			_, err = p.bucket.mem.Head(context.Background(), t.Object.Name)
			return err == nil
		}
		return false
	})
}

func openLog(disk vfs.FS) (*wal.Log, error) {
	id, err := identity.Read(disk, dataDir)
	if err != nil {
		return nil, err
	}
	owner, err := id.LogOwner()
	if err != nil {
		return nil, err
	}
	return wal.Open(wal.Options{FS: disk, Dir: path.Join(dataDir, identity.LogDir), Owner: owner, FileBytes: logFileBytes})
}

// evictedObjects returns the objects of the segments that the machine's disk lacks.
func (p *process) evictedObjects() (names []string) {
	if p.Node != nil {
		for _, g := range slices.DeleteFunc(p.Ledger().Placements(), func(g ledger.Placed) bool { return !g.Cold }) {
			names = append(names, g.Object.Name)
		}
		return names
	}
	encoded, err := vfs.ReadFile(p.disk, dataDir+"/"+identity.ManifestName, 1<<20)
	if err != nil {
		return nil // nothing is sealed
	}
	state, err := manifest.Decode(encoded)
	if err != nil {
		p.w.failf("the manifest of %v: %w", p, err)
		return nil
	}
	for _, g := range state.Segments {
		if g.Tier == manifest.Cold {
			names = append(names, g.Object.Name)
		}
	}
	return names
}
