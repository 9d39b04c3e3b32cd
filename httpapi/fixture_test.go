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
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// ledgerFixture serves a real ledger on an in-memory file system. It keeps the log that was applied
// and the entries that the ledger should contain.
type ledgerFixture struct {
	EntryReader // the ledger
	TreeReader  // the ledger
	Prover
	modelBackend // the remaining parts
	t            rapid.TB
	l            *ledger.Ledger
	mem          *vfs.Mem
	log          [][]byte
	all          []ledger.Entry // indexed by seq
	key          *sign.Key
	api          *API
	sealBytes    int64
	recordsTrees bool // Provable does not seal
	clockStopped bool // new entries get the time of the previous one
}

type modelBackend struct{ *model }

func newLedgerFixture(t rapid.TB) *ledgerFixture {
	x := &ledgerFixture{t: t, sealBytes: 3_000, mem: vfs.NewMem(), modelBackend: modelBackend{newModel()}}
	var err error
	if x.key, err = sign.NewKey("example.com/life", rand.NewChaCha8([32]byte{1})); err != nil {
		t.Fatal(err)
	}
	x.open()
	x.writeKey("first", tlog.OpPut, "")
	x.api = New(Options{Backend: serving(x), MaxPageBytes: 8 << 10})
	return x
}

// open opens the ledger and replays the part of the log that it has not persisted.
func (x *ledgerFixture) open() {
	l, err := ledger.Open(ledger.Options{FS: x.mem, Dir: "data", ClusterID: "life", SealBytes: x.sealBytes, SealAge: -1, BlockBytes: 300, Manual: true,
		CompactFanIn: 2, Now: func() time.Time { return time.UnixMicro(0) }})
	if err != nil {
		x.t.Fatal(err)
	}
	x.l, x.EntryReader, x.TreeReader, x.Prover = l, l, l, prove.New(l)
	for i := l.AppliedIndex(); i < uint64(len(x.log)); i++ {
		if _, err := l.Apply(i+1, 1, bytes.Clone(x.log[i])); err != nil {
			x.t.Fatal(err)
		}
	}
}

func (x *ledgerFixture) restart() {
	if err := x.l.Close(); err != nil {
		x.t.Fatal(err)
	}
	x.open()
}

// applyCommand appends a command to the log, and the resulting entries to all.
func (x *ledgerFixture) applyCommand(data []byte) {
	data = bytes.Clone(data)
	if !x.clockStopped {
		command.StampTime(data, int64(len(x.log)+1)*1000)
	}
	x.log = append(x.log, data)
	if _, err := x.l.Apply(uint64(len(x.log)), 1, bytes.Clone(data)); err != nil {
		x.t.Fatal(err)
	}
	it, err := x.l.Entries(ledger.EntriesOptions{From: uint64(len(x.all))})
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

// writeKey puts a key, or deletes it if it exists.
func (x *ledgerFixture) writeKey(key string, op tlog.Op, value string) {
	data, err := command.EncodeWrite(&ledger.Command{Ops: []ledger.WriteOp{{Op: op, Key: []byte(key), Value: []byte(value)}}})
	if err != nil {
		x.t.Fatal(err)
	}
	x.applyCommand(data)
}

// runMaintenance builds, records and compacts segments, for the given number of steps or until
// done.
func (x *ledgerFixture) runMaintenance(steps int) {
	for range steps {
		flushed, err := x.l.FlushStep()
		merged, err2 := x.l.CompactStep()
		if err := errors.Join(err, err2); err != nil {
			x.t.Fatal(err)
		}
		wants := x.l.DueCommands(time.UnixMicro(0))
		for _, w := range wants {
			x.applyCommand(w.Data)
		}
		if !flushed && !merged && len(wants) == 0 {
			return
		}
	}
}

func (x *ledgerFixture) seal() { x.applyCommand(ledger.SealNow()) }

// fixtureKeys returns the keys that are written. Tests also query other keys.
func fixtureKeys() []string {
	return []string{"a", "a\x00", "a/1", "a/2", "b", "\x00", "\xff", "\xff\xff", "é", "q\"\n", "~"}
}

// runRandomOps performs a random sequence of operations.
func (x *ledgerFixture) runRandomOps(t *rapid.T) {
	for range rapid.IntRange(0, 12).Draw(t, "steps") {
		switch rapid.IntRange(0, 11).Draw(t, "step") {
		case 10, 11:
			x.applyCommand(command.EncodeTree(x.l.NextSeq()))
		case 0:
			x.seal()
		case 1:
			x.runMaintenance(rapid.IntRange(1, 3).Draw(t, "some work"))
		case 2:
			x.seal()
			x.runMaintenance(100)
		case 3:
			x.restart()
		case 4: // one key gets many more versions than fit in a response
			for i := range rapid.IntRange(1, 60).Draw(t, "rewrites") {
				x.writeKey("hot", tlog.OpPut, fmt.Sprint(i))
			}
		default:
			for range rapid.IntRange(1, 9).Draw(t, "writes") {
				key := rapid.SampledFrom(fixtureKeys()).Draw(t, "key")
				if rapid.IntRange(0, 2).Draw(t, "delete") == 0 {
					x.writeKey(key, tlog.OpDelete, "")
				} else {
					x.writeKey(key, tlog.OpPut, "v")
				}
			}
		}
	}
}

// newestVersion returns the newest version of key among the first n entries, or nil.
func (x *ledgerFixture) newestVersion(key string, n uint64) (newest *ledger.Entry) {
	for i := range x.all[:n] {
		if e := &x.all[i]; e.Op != tlog.OpSegment && string(e.Key) == key {
			newest = e
		}
	}
	return newest
}

// CanRecordTree implements TreeRecorder.
func (x *ledgerFixture) CanRecordTree() bool { return x.recordsTrees }

// Provable records a tree or seals entries, as a node would.
func (x *ledgerFixture) Provable(_ context.Context, start, end []byte, size uint64) error {
	switch size = max(size, x.l.Unsealed(start, end)); {
	case size <= x.l.ProofCoverage().Sorted:
	case x.recordsTrees:
		x.runMaintenance(100)
		x.applyCommand(command.EncodeTree(size))
	default:
		x.seal()
		x.runMaintenance(100)
	}
	return nil
}

// Covering signs a checkpoint of all entries.
func (x *ledgerFixture) Covering(_ context.Context, size uint64) (sign.Signed, error) {
	c := tlog.Checkpoint{Origin: x.key.Origin()}
	c.Size, c.Root = x.l.Root()
	if c.Size < size {
		return sign.Signed{}, fmt.Errorf("cannot sign %d entries: the ledger has %d", size, c.Size)
	}
	note, err := sign.Checkpoint(&c, x.key)
	return sign.Signed{Checkpoint: c, Note: note}, err
}

// Signing returns a checkpoint of all entries.
func (x *ledgerFixture) Signing() *sign.State {
	signed, err := x.Covering(context.Background(), 0)
	if err != nil {
		x.t.Errorf("signing: %v", err)
	}
	return &sign.State{Origin: signed.Origin, Keys: []sign.Public{{Verifier: x.key.Verifier()}}, Newest: signed, Shown: signed}
}

// get sends a request and returns the body, which must have status 200.
func (x *ledgerFixture) get(target string) []byte {
	p := doRequest(x.api, "GET "+target, "")
	if p.status != 200 {
		x.t.Fatalf("%s: %d %s", target, p.status, p.body)
	}
	return []byte(p.body)
}

// escapeAll percent-encodes every byte.
func escapeAll(s string) string {
	var b strings.Builder
	for i := range len(s) {
		fmt.Fprintf(&b, "%%%02x", s[i])
	}
	return b.String()
}
