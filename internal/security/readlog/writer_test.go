package readlog

import (
	"errors"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// A disk holds the file of a Writer.
type disk struct {
	*os.File
	name  string
	free  atomic.Int64 // bytes
	fault error        // of a write beyond free
	delay atomic.Int64 // of the next write
}

func (d *disk) Write(p []byte) (int, error) {
	time.Sleep(time.Duration(d.delay.Swap(0)))
	n, err := d.File.Write(p[:min(int64(len(p)), d.free.Load())])
	d.free.Add(-int64(n))
	if n < len(p) {
		return n, d.fault
	}
	return n, err
}

func startWriter(t *testing.T, fault error) (*Writer, *disk) {
	d := &disk{name: filepath.Join(t.TempDir(), "reads.log"), fault: fault}
	d.free.Store(math.MaxInt64)
	w, err := NewWriter(Options{Name: d.name, Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry(),
		Open: func() (_ io.WriteCloser, err error) {
			d.File, err = os.OpenFile(d.name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
			return d, err
		}})
	must(t, err)
	t.Cleanup(w.Close)
	return w, d
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readOf(seq uint64) Event { return Event{Time: time.Now(), Seqs: [][2]uint64{{seq, seq}}} }

// wantSeqs checks which of the seqs up to 5 the file has, and how many torn lines.
func (d *disk) wantSeqs(t *testing.T, torn int, want ...uint64) {
	t.Helper()
	text, err := os.ReadFile(d.name)
	must(t, err)
	got, counts, err := search(string(text), 1, 2, 3, 4, 5)
	if err != nil || !slices.Equal(got, want) || counts.Malformed != torn {
		t.Errorf("got %v, %+v, %v, want %v and %d torn lines", got, counts, err, want, torn)
	}
}

func TestWriteErrorDropsNoLine(t *testing.T) {
	for fault, torn := range map[error]int{syscall.ENOSPC: 0, syscall.EIO: 1} {
		synctest.Test(t, func(t *testing.T) {
			w, d := startWriter(t, fault)
			d.free.Store(100) // ends within the second line
			d.delay.Store(int64(time.Second))
			must(t, errors.Join(w.Record(readOf(1)), w.Record(readOf(2)), w.Record(readOf(3))))
			time.Sleep(2 * time.Second)
			if err := w.Record(readOf(1)); !errors.Is(err, fault) || testutil.ToFloat64(w.rejected) != 1 {
				t.Errorf("a read during the fault: %v", err)
			}
			w.RecordReceipt(readOf(4))
			synctest.Wait()
			d.free.Store(math.MaxInt64)
			time.Sleep(time.Second)
			must(t, w.Record(readOf(5)))
			w.Close()
			d.wantSeqs(t, torn, 1, 2, 3, 4, 5)
		})
	}
}

func TestStallBoundsTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, d := startWriter(t, nil)
		d.delay.Store(int64(time.Minute))
		must(t, w.Record(readOf(1)))
		synctest.Wait()
		large := readOf(2)
		large.RequestID = strings.Repeat("x", maxQueueBytes/4)
		for range 4 {
			must(t, w.Record(large))
		}
		if err := w.Record(readOf(3)); err != errQueueFull {
			t.Errorf("a read at a full queue: %v", err)
		}
		for range 5 {
			w.RecordReceipt(large)
		}
		time.Sleep(stallTimeout)
		if lost := testutil.ToFloat64(w.lost); w.Admit() == nil || lost != 1 {
			t.Errorf("during the stall: %v, and %v lost receipts", w.Err(), lost)
		}
		time.Sleep(time.Minute)
		must(t, w.Record(readOf(4)))
		w.Close()
		d.wantSeqs(t, 0, 1, 2, 2, 2, 2, 2, 2, 2, 2, 4)
	})
}

func TestWriterFollowsTheName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, d := startWriter(t, nil)
		for _, step := range []struct {
			change func() error
			torn   int
		}{
			{func() error { return os.WriteFile(d.name, []byte(`{"time":"20`), 0o600) }, 1},
			{func() error { return os.Remove(d.name) }, 0},
			{func() error { return os.Rename(d.name, d.name+".1") }, 0},
			{func() error { return os.Truncate(d.name, 0) }, 0},
		} {
			must(t, step.change())
			must(t, w.Record(readOf(1)))
			time.Sleep(time.Second)
			d.wantSeqs(t, step.torn, 1)
		}
	})
}
