package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestMergeRate checks that a merge writes at its rate limit, without bursting after idle time, and
// that the limit rises with the segment count.
func TestMergeRate(t *testing.T) {
	const rate, piece, pieces = 1 << 20, 64 << 10, 160
	write := func(t *testing.T, p *pacedWriter, n int) time.Duration {
		began := time.Now()
		for range n {
			if _, err := p.Write(make([]byte, piece)); err != nil {
				t.Fatal(err)
			}
		}
		return time.Since(began)
	}
	const each = time.Second * piece / rate
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		o := testOptions(mem)
		o.Manual, o.Now, o.CompactBytesPerSecond = false, time.Now, rate
		l, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		f, err := mem.Create("data/file")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		p := &pacedWriter{ledger: l, to: vfs.Appender{File: f}}
		if got, want := write(t, p, pieces), (pieces-1)*each; got < want || got > want+want/100 {
			t.Errorf("%d bytes in %v, not %v", pieces*piece, got, want)
		}
		time.Sleep(time.Minute)
		if got := write(t, p, pieces); got < (pieces-1)*each {
			t.Errorf("after a rest %d bytes in %v", pieces*piece, got)
		}
		many := make([]*table, doubleRateEvery)
		for i := range many {
			many[i] = &table{tableState: new(tableState)}
			many[i].refs.Add(1)          // so that the last view does not close it
			many[i].obsolete.Store(true) // so that the warmer does not read it
		}
		l.updateView(func(v *view) { v.tables = many })
		if got, want := write(t, p, pieces), (pieces+1)*each/2; got > want {
			t.Errorf("with many segments %d bytes in %v", pieces*piece, got)
		}
		l.updateView(func(v *view) { v.tables = nil })
		write(t, p, 1)
		closed := make(chan error)
		go func() {
			_, err := p.Write(make([]byte, piece))
			closed <- err
		}()
		synctest.Wait()
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if err := <-closed; !errors.Is(err, ErrClosed) {
			t.Errorf("a write that waits while the ledger is closed: %v", err)
		}
	})
}

// TestDefaultRateNeedsWrites checks that the default limit applies only while the ledger grows.
func TestDefaultRateNeedsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t, func(o *Options) { o.Manual, o.Now, o.SealBytes = false, time.Now, 1<<20 })
		defer r.l.Close()
		f, err := r.mem.Create("data/file")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		p, piece := &pacedWriter{ledger: r.l, to: vfs.Appender{File: f}}, make([]byte, 1<<20)
		for _, isWritten := range []bool{true, false} {
			began := time.Now()
			for range 32 { // half a second at the default rate
				if isWritten {
					mustApply(t, r.l, r.l.AppliedIndex()+1, putCommand(t, "k", nil))
				}
				if _, err := p.Write(piece); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(began); isWritten != (took > idleAfter*3/2) {
				t.Errorf("beside writes %v: 32 MiB took %v", isWritten, took)
			}
		}
	})
}

// TestMergeYieldsToFlusher checks that a merge pauses briefly while memtables wait to be flushed.
func TestMergeYieldsToFlusher(t *testing.T) {
	r := newReplica(t, nil)
	var rests []time.Duration
	r.l.opts.Manual = false
	r.l.opts.After = func(d time.Duration) <-chan time.Time {
		rests = append(rests, d)
		over := make(chan time.Time)
		close(over)
		return over
	}
	for n := range throttleFrom + 1 {
		if err := r.l.compactor.yieldToFlusher(); err != nil {
			t.Fatal(err)
		}
		if want := map[bool]int{n >= throttleFrom: 1}[true]; len(rests) != want || want > 0 && rests[0] != throttlePause {
			t.Errorf("with %d memtables waiting it rests %v", n, rests)
		}
		mustApply(t, r.l, uint64(2*n+1), putCommand(t, "k", valueOf(uint64(n), 60)))
		mustApply(t, r.l, uint64(2*n+2), SealNow())
	}
	if err := flushAll(r.l); err != nil {
		t.Fatal(err)
	}
	if n := r.l.unbuiltMemtables(); n != 0 {
		t.Errorf("%d memtables wait when all segments are built", n)
	}
}

// TestFailedMergeDoesNotBlockOthers checks that other merges proceed past a failing one, which is
// then retried.
func TestFailedMergeDoesNotBlockOthers(t *testing.T) {
	c := newReplicaPair(t)
	for i := range 9 {
		c.segment(i, true)
	}
	segments := c.leader.l.Manifest().Segments
	var spans []manifest.Range
	for i := 0; i < 9; i += 3 {
		r := manifest.Range{FirstSeq: segments[i].FirstSeq, LastSeq: segments[i+2].LastSeq}
		spans = append(spans, r)
		c.apply(command.EncodeMerge(r))
	}
	l := c.leader.l
	broken := fmt.Errorf("injected failure")
	fails := map[string]bool{}
	for _, r := range spans[:2] {
		fails[l.dir.segmentFile(tlog.SegmentID(r.FirstSeq, r.LastSeq))+temporarySuffix] = true
	}
	l.setFS(vfs.NewInject(c.leader.mem, vfs.FailFrom(0, broken).Kinds(vfs.OpCreate).Named(
		func(name string) bool { return fails[name] }).Hook))
	for range 6 {
		if _, err := l.CompactStep(); err != nil && !errors.Is(err, broken) {
			t.Fatal(err)
		}
	}
	if built := l.MergedRoots(); len(built) != 1 || built[0].FirstSeq != spans[2].FirstSeq {
		t.Fatalf("while two merges fail, built are %+v", built)
	}
	clear(fails)
	if err := compactAll(l); err != nil {
		t.Fatal(err)
	}
	if built := l.MergedRoots(); len(built) != 3 {
		t.Errorf("when nothing fails any more, built are %+v", built)
	}
}

// TestWaitingIsLoggedOnce checks that a wait for disk space or the store is logged once, while the
// error and the metric reflect every failure. Corruption is logged every time.
func TestWaitingIsLoggedOnce(t *testing.T) {
	corruptErr := &ColdError{Segment: "s", Err: &vfs.CorruptError{File: "f", Reason: "bad"}}
	for waiting, lines := range map[error]int{vfs.ErrReserved: 3, &ColdError{Segment: "s", Err: errors.New("down")}: 3, corruptErr: 11} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			o := Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}.withDefaults()
			l := &Ledger{core: &core{opts: o, stop: make(chan struct{}), progress: progress{changed: make(chan struct{})}}}
			steps := 0
			w := newWorker(l, func() (bool, error) {
				steps++
				switch {
				case steps == 6:
					return true, errors.New("something else")
				case steps < 12:
					return true, fmt.Errorf("step %d: %w", steps, waiting)
				}
				return false, nil
			})
			w.failedMsg = "failed"
			go w.run(prometheus.NewCounter(prometheus.CounterOpts{Name: "failures"}))
			w.wake()
			time.Sleep(time.Minute)
			close(l.stop)
			<-w.done
			if n := bytes.Count(log.Bytes(), []byte("msg=failed")); n != lines || steps != 12 {
				t.Errorf("%v: %d lines for %d steps:\n%s", waiting, n, steps, log.Bytes())
			}
		})
	}
}
