package ledger

// These tests use data that has valid checksums but contradicts itself, as a bug would write it.

import (
	"bytes"
	"errors"
	"path"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

func wantErrorText(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

func wantCorruption(t *testing.T, err error, want string) {
	t.Helper()
	if !vfs.IsCorrupt(err) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want corruption with %q", err, want)
	}
}

// sealOps returns a replica whose only segment has these ops.
func sealOps(t *testing.T, ops ...WriteOp) *replica {
	c, r := &cluster{t: t}, newReplica(t, nil)
	c.add(mustEncode(t, &Command{Ops: ops}))
	c.seal(r.l)
	return r
}

func TestOpenRejectsInconsistentManifest(t *testing.T) {
	r, longer := sealOps(t, op("a")), sealOps(t, op("a"), op("b"))
	valid := r.l.peekView().state
	testkit.NoError(t, r.l.Close())
	for want, spoil := range map[string]func(*manifest.State){
		"belongs to cluster other":                       func(s *manifest.State) { s.ClusterID = "other" },
		"frontier has 2 leaves, but its segments have 1": func(s *manifest.State) { s.Frontier = longer.l.peekView().state.Frontier },
	} {
		state := *valid
		spoil(&state)
		testkit.NoError(t, r.l.dir.writeManifest(&state))
		_, err := Open(r.l.opts)
		wantErrorText(t, err, want)
	}
}

func TestStageRejectsOversizedSnapshot(t *testing.T) {
	_, err := newReplica(t, nil).l.Stage(make([]byte, MaxSnapshotBytes+1), StageOptions{})
	wantErrorText(t, err, "exceeds the limit")
}

// An installation must replace an unreadable file, but must not take every failure for corruption.
func TestUnreadableFileEqualsNoOther(t *testing.T) {
	r := sealOps(t, op("a"))
	name := r.l.dir.segmentFile(ids(r.l)[0])
	for readErr, want := range map[error]error{syscall.EIO: nil, syscall.ENOMEM: syscall.ENOMEM} {
		r.l.setFS(vfs.NewInject(r.mem, func(op vfs.Op) vfs.Decision {
			if op.Kind == vfs.OpReadAt {
				return vfs.Decision{Err: readErr}
			}
			return vfs.Decision{}
		}))
		if isSame, err := r.l.dir.sameFile(name, name); isSame || !errors.Is(err, want) {
			t.Errorf("after %v: got %t and %v, want false and %v", readErr, isSame, err, want)
		}
	}
}

// A filter that lacks a key would prove that the key is absent.
func TestDigestListNeedsAllKeys(t *testing.T) {
	r := sealOps(t, op("a"), op("b"), op("b"))
	info := r.l.peekView().tables[0].Info()
	testkit.NoError(t, r.l.Close())

	// The count of distinct keys is 48 bytes before the root, in the segment's properties.
	name := r.l.dir.segmentFile(info.ID)
	file, err := vfs.ReadFile(r.mem, name, 1<<20)
	testkit.NoError(t, err)
	file[bytes.LastIndex(file, info.Root[:])-48]++
	segfile.Reseal(file)
	testkit.NoError(t, vfs.WriteFileAtomic(r.mem, path.Dir(name), path.Base(name), file))

	l, err := Open(r.l.opts)
	testkit.NoError(t, err)
	defer l.Close()
	_, err = l.OpenDigestList(t.Context(), descriptorOf(info))
	wantErrorText(t, err, "found 2 of the segment's 3 keys")
}

func TestRemoteSegmentLacksLedgerNodes(t *testing.T) {
	a := newAgedLedger(t, 1, "a") // its segment completes no tile, and so stores no node
	opts := a.l.opts
	opts.FS, opts.RemoteMeta = a.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), true
	l, err := Open(opts)
	testkit.NoError(t, err)
	defer l.Close()

	v := l.peekView()
	_, err = v.recoverRun(nodeRun{table: v.tables[0], nodes: make([]merkle.Hash, 1)})
	wantErrorText(t, err, "too few ledger nodes")
}

// newUnbuiltIndex returns a ledger with one document, and an index of fields that awaits its backfill.
func newUnbuiltIndex(t *testing.T, key, contentType string, fields ...string) (*cluster, *Ledger) {
	c, l := &cluster{t: t}, newReplica(t, nil).l
	document := WriteOp{Op: tlog.OpPut, Key: []byte(key), ContentType: contentType, Value: []byte(`{"a":"1","b":"2"}`)}
	c.add(mustEncode(t, &Command{Ops: []WriteOp{document}}))

	d := index.Definition{Name: "i"}
	for _, name := range fields {
		field, err := index.NewField(name, index.Text)
		testkit.NoError(t, err)
		d.Fields = append(d.Fields, field)
	}
	add, err := command.EncodeAddIndex("", d)
	testkit.NoError(t, err)
	c.add(add)
	c.feed(l)
	return c, l
}

// Without the plaintext, the index would omit the document's fields in clear.
func TestBackfillNeedsPlaintextForFieldsInClear(t *testing.T) {
	_, l := newUnbuiltIndex(t, "k", new(erasure.Envelope).Encode(), "a")
	x := *l.Indexes().Building()
	x.Pending.Clear = 1
	_, err := l.NextBackfill(&x, 10)
	wantErrorText(t, err, "entry 0 is encrypted")
}
