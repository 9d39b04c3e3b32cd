package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// life is a real ledger behind the API, on a disk in memory, with the log that it was fed and all that it should hold.
type life struct {
	Reader // the ledger
	rest   // what else a Backend does
	t      rapid.TB
	l      *ledger.Ledger
	mem    *vfs.Mem
	log    [][]byte
	all    []ledger.Entry // by seq
	key    *sign.Key
	api    *API
}

type rest struct{ *model }

func newLife(t rapid.TB) *life {
	x := &life{t: t, mem: vfs.NewMem(), rest: rest{newModel()}}
	var err error
	if x.key, err = sign.NewKey("example.com/life", rand.NewChaCha8([32]byte{1})); err != nil {
		t.Fatal(err)
	}
	x.open()
	x.write("first", tlog.OpPut, "")
	x.api = New(Options{Backend: func() Backend { return x }, MaxPageBytes: 8 << 10})
	return x
}

// open opens the ledger, and applies what it has not kept of its log.
func (x *life) open() {
	l, err := ledger.Open(ledger.Options{FS: x.mem, Dir: "data", ClusterID: "life", SealBytes: 3_000, SealAge: -1, BlockBytes: 300, Manual: true,
		CompactFanIn: 2, Now: func() time.Time { return time.UnixMicro(0) }})
	if err != nil {
		x.t.Fatal(err)
	}
	x.l, x.Reader = l, l
	for i := l.AppliedIndex(); i < uint64(len(x.log)); i++ {
		if _, err := l.Apply(i+1, 1, bytes.Clone(x.log[i])); err != nil {
			x.t.Fatal(err)
		}
	}
}

func (x *life) restart() {
	if err := x.l.Close(); err != nil {
		x.t.Fatal(err)
	}
	x.open()
}

// apply adds a command to the log, and what it appends to all.
func (x *life) apply(data []byte) {
	data = bytes.Clone(data)
	command.StampTime(data, int64(len(x.log)+1)*1000)
	x.log = append(x.log, data)
	if _, err := x.l.Apply(uint64(len(x.log)), 1, bytes.Clone(data)); err != nil {
		x.t.Fatal(err)
	}
	it, err := x.l.Entries(uint64(len(x.all)), false)
	if err != nil {
		x.t.Fatal(err)
	}
	defer it.Close()
	for it.Next() {
		e := *it.Entry()
		e.Key, e.Value = bytes.Clone(e.Key), bytes.Clone(e.Value)
		e.Sum()
		x.all = append(x.all, e)
	}
	if err := it.Err(); err != nil {
		x.t.Fatal(err)
	}
}

// write puts a key, or deletes it if it is there.
func (x *life) write(key string, op tlog.Op, value string) {
	data, err := command.EncodeWrite(&ledger.Command{Ops: []ledger.WriteOp{{Op: op, Key: []byte(key), Value: []byte(value)}}})
	if err != nil {
		x.t.Fatal(err)
	}
	x.apply(data)
}

// work builds, records and merges segments, some steps or all there is.
func (x *life) work(steps int) {
	for range steps {
		flushed, err := x.l.FlushStep()
		merged, err2 := x.l.CompactStep()
		if err := errors.Join(err, err2); err != nil {
			x.t.Fatal(err)
		}
		wants := x.l.Wanted(time.UnixMicro(0))
		for _, w := range wants {
			x.apply(w.Data)
		}
		if !flushed && !merged && len(wants) == 0 {
			return
		}
	}
}

func (x *life) seal() { x.apply(ledger.SealNow()) }

// lifeKeys are those that are written; others are asked for, too.
func lifeKeys() []string {
	return []string{"a", "a\x00", "a/1", "a/2", "b", "\x00", "\xff", "\xff\xff", "é", "q\"\n", "~"}
}

// live does some random things.
func (x *life) live(t *rapid.T) {
	for range rapid.IntRange(0, 12).Draw(t, "steps") {
		switch rapid.IntRange(0, 9).Draw(t, "step") {
		case 0:
			x.seal()
		case 1:
			x.work(rapid.IntRange(1, 3).Draw(t, "some work"))
		case 2:
			x.seal()
			x.work(100)
		case 3:
			x.restart()
		case 4: // one key is written much more often than an answer has room for
			for i := range rapid.IntRange(1, 60).Draw(t, "rewrites") {
				x.write("hot", tlog.OpPut, fmt.Sprint(i))
			}
		default:
			for range rapid.IntRange(1, 9).Draw(t, "writes") {
				key := rapid.SampledFrom(lifeKeys()).Draw(t, "key")
				if rapid.IntRange(0, 2).Draw(t, "delete") == 0 {
					x.write(key, tlog.OpDelete, "")
				} else {
					x.write(key, tlog.OpPut, "v")
				}
			}
		}
	}
}

// newest is the newest version of a key among the first n entries; nil when there is none.
func (x *life) newest(key string, n uint64) (newest *ledger.Entry) {
	for i := range x.all[:n] {
		if e := &x.all[i]; e.Op != tlog.OpSegment && string(e.Key) == key {
			newest = e
		}
	}
	return newest
}

// Provable seals as a node does.
func (x *life) Provable(_ context.Context, start, end []byte, size uint64) error {
	if max(size, x.l.Unsealed(start, end)) > x.l.Manifest().TreeSize {
		x.seal()
		x.work(100)
	}
	return nil
}

// Covering signs what there is.
func (x *life) Covering(_ context.Context, size uint64) (sign.Signed, error) {
	c := tlog.Checkpoint{Origin: x.key.Origin()}
	c.Size, c.Root = x.l.Root()
	if c.Size < size {
		return sign.Signed{}, fmt.Errorf("%d entries are to be signed, of %d", size, c.Size)
	}
	note, err := sign.Checkpoint(&c, x.key)
	return sign.Signed{Checkpoint: c, Note: note}, err
}

// Signing shows a checkpoint of all there is.
func (x *life) Signing() *sign.State {
	signed, err := x.Covering(context.Background(), 0)
	if err != nil {
		x.t.Errorf("signing: %v", err)
	}
	return &sign.State{Origin: signed.Origin, Newest: signed, Shown: signed}
}

// get asks, and returns the body of a 200.
func (x *life) get(target string) []byte {
	p := ask(x.api, "GET "+target, "")
	if p.status != 200 {
		x.t.Fatalf("%s: %d %s", target, p.status, p.body)
	}
	return []byte(p.body)
}

// inURL percent-encodes every byte.
func inURL(s string) string {
	var b strings.Builder
	for i := range len(s) {
		fmt.Fprintf(&b, "%%%02x", s[i])
	}
	return b.String()
}
