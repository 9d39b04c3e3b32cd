package feed

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// churningLedger is a ledger that switches to a new view on demand.
type churningLedger struct {
	*ledger.Ledger
	t *testing.T
}

func (l churningLedger) apply(data []byte, err error) {
	if err != nil {
		l.t.Fatal(err)
	}
	data = bytes.Clone(data)
	command.StampTime(data, 1)
	if _, err := l.Apply(l.AppliedIndex()+1, 1, data); err != nil {
		l.t.Fatal(err)
	}
}

func (l churningLedger) put(key byte, size int) {
	value := bytes.Repeat([]byte{byte(l.NextSeq())}, size)
	l.apply(command.EncodeWrite(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte{key}, Value: value}}}))
}

func (l churningLedger) flush() {
	l.put('b', 1)
	l.apply(ledger.SealNow(), nil)
	for range 3 {
		_, err := l.FlushStep()
		for _, w := range l.DueCommands(time.UnixMicro(0)) {
			l.apply(w.Data, err)
		}
	}
}

// TestWalkSurvivesViewChanges checks that a walk yields the same entries when the view changes
// after each one.
func TestWalkSurvivesViewChanges(t *testing.T) {
	opened, err := ledger.Open(ledger.Options{FS: vfs.NewMem(), Dir: "data", ClusterID: "walk", SealAge: -1, Manual: true})
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	l := churningLedger{opened, t}
	for i, key := range []byte("abcdeaba") {
		l.put(key, i*10_000)
	}
	scan := func(reverse bool) *Walk {
		return Scan(l, ledger.ScanOptions{AsOf: 7, Reverse: reverse}, []access.Span{{End: []byte("c")}, {Start: []byte("d")}})
	}
	for _, c := range []struct {
		w    *Walk
		want string
	}{{Entries(l, 3, 7, false), "d3 e4 a5 b6 "}, {History(l, []byte("a"), 99, true), "a7 a5 a0 "}, {scan(false), "a7 b6 d3 e4 "}, {scan(true), "e4 d3 b6 a7 "}} {
		got := ""
		for w := c.w; w.Next(); {
			if w.Pause(); w.it == nil {
				t.Error("an iterator of the current view is closed")
			}
			l.flush()
			if w.Pause(); w.it != nil {
				t.Error("an iterator of an old view is kept")
			}
			e := w.Entry()
			if err := w.Load(); err != nil || !bytes.Equal(e.Value, bytes.Repeat([]byte{byte(e.Seq)}, int(e.Seq)*10_000)) {
				t.Errorf("entry %d has %d bytes: %v", e.Seq, len(e.Value), err)
			}
			got += fmt.Sprintf("%s%d ", e.Key, e.Seq)
		}
		if c.w.Close(); got != c.want || c.w.Err() != nil {
			t.Errorf("%q, not %q: %v", got, c.want, c.w.Err())
		}
	}
	if w := Entries(l, l.NextSeq(), l.NextSeq()+1, true); w.Next() || !errors.Is(w.Err(), ledger.ErrRebuilding) {
		t.Errorf("beyond the end: %v", w.Err())
	}
}
