package ledger

import (
	"errors"
	"fmt"
	"path"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

func keyedPut(key string, retention time.Duration) *Command {
	return &Command{Ops: []WriteOp{op("k")}, IdempotencyKey: key, RequestHash: merkle.Hash{1}, Retention: retention}
}

// submit looks up, proposes and applies a command. Its timestamp in microseconds is its log index.
func (c *cluster) submit(l *Ledger, cmd *Command) Result {
	c.t.Helper()
	c.feed(l)
	found, err := l.Check(c.t.Context(), cmd)
	if err != nil {
		c.t.Fatal(err)
	}
	data, err := command.EncodeIndexed(cmd, found, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	c.add(data)
	return mustApply(c.t, l, uint64(len(c.log)), c.log[len(c.log)-1])
}

// fillWindow evicts all earlier keys from the window.
func (c *cluster) fillWindow(l *Ledger) {
	for range testWindow {
		c.submit(l, keyedPut(fmt.Sprint("other", len(c.log)), 0))
	}
}

func (c *cluster) wantReplay(l *Ledger, cmd *Command, first Result) {
	c.t.Helper()
	first.Receipt.Replayed = true
	if got := c.submit(l, cmd); got != first {
		c.t.Fatalf("the retry gives %+v, want %+v", got, first)
	}
}

// compactFully compacts all segments into one.
func (c *cluster) compactFully(l *Ledger) {
	c.t.Helper()
	c.add(command.EncodeMerge(manifest.Range{LastSeq: l.peekView().state.TreeSize - 1}))
	for range 2 { // build, then install
		c.feed(l)
		if err := compactAll(l); err != nil {
			c.t.Fatal(err)
		}
		for _, d := range l.MergedRoots() {
			c.add(RecordCommand(d).Data)
		}
	}
	if n := len(ids(l)); n != 1 {
		c.t.Fatalf("%d segments after the compaction", n)
	}
}

func TestKeyExpiresAfterItsRetention(t *testing.T) {
	for _, flush := range []bool{false, true} {
		c, l := &cluster{t: t}, newReplica(t, nil).l
		payment := keyedPut("payment", 20*time.Microsecond)
		for range 2 { // the second use starts a new retention
			first := c.submit(l, payment)
			if first.Receipt.Replayed {
				t.Fatal("the key is remembered after it has expired")
			}
			if c.fillWindow(l); flush {
				c.seal(l)
			}
			for int64(len(c.log)+1) < first.Receipt.Time+20 {
				c.wantReplay(l, payment, first)
			}
		}
	}
}

// TestCompactionKeepsKeysThatReplayNeeds compacts when a key has expired, but a retry from before
// that is still in the log after the seal point.
func TestCompactionKeepsKeysThatReplayNeeds(t *testing.T) {
	c, r := &cluster{t: t}, newReplica(t, nil)
	c.submit(r.l, keyedPut("brief", time.Microsecond*5))
	payment := keyedPut("payment", 20*time.Microsecond)
	first := c.submit(r.l, payment)
	c.seal(r.l)
	c.fillWindow(r.l)
	c.seal(r.l)
	c.wantReplay(r.l, payment, first)
	c.write(30, 1)
	c.compactFully(r.l)
	if n, _ := r.l.peekView().tables[0].RetainedKeys(); n != 1 {
		t.Errorf("the compacted segment has %d keys, want only the payment's", n)
	}
	size, root := r.l.Root()
	r.restart(t, c.log)
	if s, got := r.l.Root(); s != size || got != root {
		t.Fatalf("the replay gives %d entries, want %d", s, size)
	}
	c.seal(r.l)
	if _, bytes := r.l.peekView().retainedUsage(r.l.lastTime.Load()); bytes != 0 {
		t.Errorf("expired keys use %d bytes", bytes)
	}
	c.compactFully(r.l)
	if n, _ := r.l.peekView().tables[0].RetainedKeys(); n != 0 {
		t.Errorf("the compacted segment has %d expired keys", n)
	}
}

func TestEvictedSegmentRemembersKeysWithoutTheStore(t *testing.T) {
	c, store, r := newTiered(t, 0)
	payment := keyedPut("payment", time.Hour)
	first := c.submit(r.l, payment)
	c.fillWindow(r.l)
	c.seal(r.l)
	c.tier(store, r)
	evictAll(t, r.l)
	store.setUnavailable(true)
	r.restart(t, c.log)
	c.wantReplay(r.l, payment, first)
	if o, err := r.l.FindOutcome("payment"); err != nil || o == nil || o.Receipt != first.Receipt {
		t.Errorf("the outcome is %+v, %v, want %+v", o, err, first.Receipt)
	}
}

func TestRetainedKeyMatchesInEveryForm(t *testing.T) {
	c, l := &cluster{t: t}, newReplica(t, nil).l
	first := c.submit(l, keyedPut("open", time.Hour))
	claiming := func(key string) *Command {
		return &Command{Principal: "app", Ops: []WriteOp{op("a"), op("b")}, Retention: time.Hour,
			Claims: []*command.Claim{{Key: OwnedKey("app", key), Request: merkle.Hash{1}, FirstSeq: 1, Count: 1}}}
	}
	claimed := c.submit(l, claiming("claimed"))
	c.fillWindow(l)
	c.seal(l)
	owned := func(key string, retention time.Duration) *Command {
		cmd := keyedPut(OwnedKey("app", key), retention)
		cmd.Principal = "app"
		return cmd
	}
	c.wantReplay(l, owned("open", time.Hour), first)
	c.wantReplay(l, owned("open", 0), first)
	if got := c.submit(l, owned("claimed", time.Hour)).Receipt; !got.Replayed || got.FirstSeq != claimed.Receipt.FirstSeq+1 || got.Count != 1 {
		t.Errorf("the retry of a claimed op gives %+v", got)
	}
	for _, key := range []string{"open", "claimed"} {
		if got := c.submit(l, claiming(key)); got.Err != ErrIdempotencyMismatch {
			t.Errorf("a claim of the key %q gives %+v", key, got)
		}
	}
	another := owned("open", time.Hour)
	another.RequestHash = merkle.Hash{2}
	if got := c.submit(l, another); got.Err != nil || got.Receipt.Replayed {
		t.Errorf("a principal's own request with an unscoped key gives %+v", got)
	}
}

// TestUnreadableKeysAreNotAbsent makes the end of a segment's key section unreadable.
func TestUnreadableKeysAreNotAbsent(t *testing.T) {
	c, r := &cluster{t: t}, newReplica(t, nil)
	payment := keyedPut("payment", time.Hour)
	c.submit(r.l, payment)
	c.fillWindow(r.l)
	c.seal(r.l)
	file, err := segfile.Open(segfile.NewBytesSource("segment", r.segmentFiles(t)[path.Base(r.l.Copies()[0].File)]))
	if err != nil {
		t.Fatal(err)
	}
	section, _ := file.SectionAt(7)
	end := int64(section.Offset + section.Length)
	var reported error
	opts := r.l.opts
	opts.FS = badSectors(r.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), r.l.Copies()[0].File, end-1, end)
	opts.OnCorruptFile = func(err error) { reported = err }
	l, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c.feed(l)
	_, checkErr := l.Check(t.Context(), payment)
	_, findErr := l.FindOutcome("payment")
	_, applyErr := l.Apply(l.AppliedIndex()+1, 1, mustEncode(t, payment))
	for i, err := range []error{checkErr, findErr, applyErr, l.VerifyCopy(t.Context(), l.Copies()[0], nil), reported} {
		if !errors.As(err, new(*vfs.CorruptError)) {
			t.Errorf("error %d is %v, want corruption", i, err)
		}
	}
}
