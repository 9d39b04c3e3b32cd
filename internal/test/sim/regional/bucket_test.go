package regional

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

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

// A bucket is an object store or a key store. A partition does not affect it.
type bucket struct {
	w         *world
	name      string
	mem       *objstore.Mem
	readOnly  bool              // it is a backup that a restored node reads
	byStaging sync.Map          // the names of the objects that the second environment has put
	lastSeq   map[uint64]uint64 // of the newest uploaded segment, by its first seq
}

func newBucket(w *world) *bucket {
	w.buckets++
	return &bucket{w: w, name: fmt.Sprint("bucket-", w.buckets), mem: objstore.NewMem(objstore.MemOptions{Now: w.clock, Sleep: skipSleep}), lastSeq: map[uint64]uint64{}}
}

// copyArchive returns a new bucket with a copy of the archive, as scribe tier copy makes it.
func (b *bucket) copyArchive() *bucket { return b.copyWith(archive.CopyOptions{}) }

func (b *bucket) copyWith(opts archive.CopyOptions) *bucket {
	to := newBucket(b.w)
	opts.Parallel, opts.Scratch = 1, func() (archive.Scratch, error) { return new(scratch), nil }
	_, err := archive.Copy(context.Background(), b.mem, to.mem, opts)
	b.w.must(err)
	return to
}

// latest returns the newest publication, or the zero value. b may be nil.
func (b *bucket) latest() (latest archive.Latest) {
	if b != nil {
		latest, _ = archive.ReadLatest(context.Background(), b.mem)
	}
	return latest
}

func (b *bucket) isPublished() bool { return b.latest().TreeSize > 0 }

type scratch struct{ bytes.Buffer }

func (s *scratch) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(s.Bytes()).ReadAt(p, off)
}
func (s *scratch) Close() error { return nil }

// An uplink is one process's access to a bucket. It checks every change.
type uplink struct {
	objstore.Store
	b           *bucket
	p           *process
	isPowerless *atomic.Bool
}

func newUplink(b *bucket, p *process) *uplink { return &uplink{b.mem, b, p, p.isPowerless} }

func (u *uplink) Name() string { return u.b.name }

// reach returns an error if the process cannot reach the bucket.
func (u *uplink) reach(op, key string) error {
	isDown := u.b == u.b.w.supervisor.keys && u.b.w.isKeyStoreDown.Load()
	if isDown || u.isPowerless.Load() || !u.p.isStaging && u.b.w.isStoreCut.Load() {
		return &objstore.Error{Op: op, Key: key, Temporary: true, Err: errors.New("no route to the store")}
	}
	return nil
}

func (u *uplink) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if err := u.reach("get", key); err != nil {
		return nil, err
	}
	return u.Store.Get(ctx, key, off, n)
}

func (u *uplink) Head(ctx context.Context, key string) (objstore.Object, error) {
	if err := u.reach("head", key); err != nil {
		return objstore.Object{}, err
	}
	return u.Store.Head(ctx, key)
}

func (u *uplink) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if err := u.reach("list", prefix); err != nil {
		return objstore.Page{}, err
	}
	return u.Store.List(ctx, prefix, after, limit)
}

func (u *uplink) Put(ctx context.Context, key string, body objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	if err := u.reach("put", key); err != nil {
		return objstore.Object{}, err
	}
	if u.checkWriter(key); u.p.isStaging {
		u.b.byStaging.Store(key, true)
	}
	if name, err := objstore.ParseSegmentName(key); err == nil {
		u.countUpload(name.FirstSeq, name.LastSeq)
	}
	return u.Store.Put(ctx, key, body, o)
}

func (u *uplink) countUpload(firstSeq, lastSeq uint64) {
	counts := u.b.w.supervisor.counts
	if u.p.isStaging {
		counts.add(stagingUploaded)
		return
	}
	counts.add(uploaded)
	if last, known := u.b.lastSeq[firstSeq]; known && last < lastSeq {
		counts.add(compacted)
	}
	u.b.lastSeq[firstSeq] = lastSeq
}

func (u *uplink) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, o objstore.PutOptions) (objstore.Object, error) {
	if err := u.reach("replace", key); err != nil {
		return objstore.Object{}, err
	}
	u.checkWriter(key)
	defer u.watchLatest(key)()
	return u.Store.Replace(ctx, key, body, ifMatch, o)
}

func (u *uplink) Delete(ctx context.Context, key string) error {
	if err := u.reach("delete", key); err != nil {
		return err
	}
	u.checkWriter(key)
	defer u.watchLatest(key)()
	_, isStagings := u.b.byStaging.Load(key)
	switch w := u.b.w; {
	case u.b == w.supervisor.keys && u.p.isStaging && !isStagings:
		w.failf("%v deletes %s from production's key store", u.p, key)
	case strings.HasPrefix(key, objstore.SegmentPrefix) && u.p.isStaging:
		w.supervisor.counts.add(stagingSwept)
		u.checkUnreferenced(key)
	case strings.HasPrefix(key, objstore.SegmentPrefix):
		w.supervisor.counts.add(swept)
		u.checkUnreferenced(key)
	}
	return u.Store.Delete(ctx, key)
}

// watchLatest returns a function that checks that a change of an object has dropped no published entry
// that the writer lacks.
func (u *uplink) watchLatest(key string) (check func()) {
	if key != objstore.LatestName || u.b.w.staging.isDiscarding {
		return func() {}
	}
	was := u.b.latest()
	return func() {
		if u.b.latest().TreeSize >= was.TreeSize {
			return
		}
		if root, err := u.p.Ledger().RootAt(was.TreeSize); err != nil || root != was.Root {
			u.b.w.failf("%v drops published entries that it lacks from %s", u.p, u.b.name)
		}
	}
}

// isScratch reports whether an object only tests the store.
func isScratch(key string) bool {
	return strings.HasPrefix(key, objstore.ScratchPrefix) || strings.HasPrefix(key, "probes/")
}

// checkWriter checks that only production changes its stores, unless it has been absent. A
// rehearsal without --from-copy also posts the notice of its recovery.
func (u *uplink) checkWriter(key string) {
	if u.p.origin == stagedWithoutFlag && strings.HasPrefix(key, objstore.RecoveryPrefix) {
		return
	}
	if !isScratch(key) && (u.b.readOnly || u.p.isCopy || u.p.isStaging && !u.b.w.staging.wasAbsent.Load()) {
		u.b.w.failf("%v changes %s in %s, which is not its own to change", u.p, key, u.b.name)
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
