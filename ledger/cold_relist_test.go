package ledger

import (
	"bytes"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// A member has evicted a segment to an object of its own, which is lost. The log then records another.
func TestRecordedObjectReplacesAListedOne(t *testing.T) {
	c, store := &cluster{t: t}, newMemStore()
	member := newReplica(t, func(o *Options) { o.Cold = store })
	leader := newReplica(t, func(o *Options) { o.Cold, o.BlockBytes = store, 64<<10 })
	value := bytes.Repeat([]byte("value"), 200)
	for _, key := range []string{"a", "b", "c"} {
		c.add(putCommand(t, key, value))
	}
	c.seal(member.l)
	c.feed(leader.l)
	c.flush(leader.l)

	g := member.l.Untiered()[0]
	own, err := store.upload(member.mem, member.l.dir.segmentFile(infoOf(g).ID), g)
	if err != nil {
		t.Fatal(err)
	}
	if err := member.l.ListVerifiedObject(g, own); err != nil {
		t.Fatal(err)
	}
	evictAll(t, member.l)
	if commands := member.l.RestoreCommands(); len(commands) != 1 {
		t.Errorf("as the leader, the member would propose %d commands, want the record of its object", len(commands))
	}

	clear(store.held)
	c.tier(store, leader)
	c.feed(member.l)
	recorded := member.l.Objects()[0].Object
	if recorded.SHA256 == own.SHA256 {
		t.Fatal("the two members have equal files")
	}
	if err := member.l.RelistObjects(t.Context()); err != nil {
		t.Fatal(err)
	}
	options := member.l.opts
	options.FS = member.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
	reopened, err := Open(options)
	if err != nil {
		t.Fatal(err)
	}
	defer reopened.Close()
	for _, l := range []*Ledger{member.l, reopened} {
		e, err := l.Get([]byte("b"), Selector{})
		if listed := l.Placements()[0].Object; err != nil || !bytes.Equal(e.Value, value) || listed != recorded {
			t.Errorf("the read returns %v, from object %+v", err, listed)
		}
	}
}
