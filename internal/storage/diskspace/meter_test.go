package diskspace

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

const mib = 1 << 20

var ample = vfs.Space{Free: 1 << 40, Total: 2 << 40}

// misreporting is a file system whose figure is a constant, so that the limit of a Mem is a quota.
type misreporting struct {
	vfs.FS
	space vfs.Space
}

func (f misreporting) Space(string) (vfs.Space, error) { return f.space, nil }

type fixture struct {
	*Meter
	t    *testing.T
	mem  *vfs.Mem
	now  time.Time
	hook vfs.Hook
}

func newFixture(t *testing.T, reported vfs.Space, quota int64) *fixture {
	f := &fixture{t: t, mem: vfs.NewMem(), now: time.Unix(1e9, 0)}
	f.mem.SetLimit(quota)
	injected := vfs.NewInject(f.mem, func(op vfs.Op) vfs.Decision {
		if f.hook == nil {
			return vfs.Decision{}
		}
		return f.hook(op)
	})
	f.Meter = NewMeter(misreporting{injected, reported}, Options{Dir: "data", Skip: []string{"cold"},
		Now: func() time.Time { return f.now }})
	for _, dir := range []string{"data/segments", "data/cold", "database"} {
		f.must(f.MkdirAll(dir))
	}
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func write(fsys vfs.FS, name string, size int) error {
	file, err := fsys.Create(name)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(make([]byte, size), 0)
	return errors.Join(err, file.Sync(), file.Close())
}

func segment(i int) string { return fmt.Sprintf("data/segments/%d", i) }

// fill writes files of 1 MiB until one fails.
func (f *fixture) fill() {
	for i := 0; write(f, segment(i), mib) == nil; i++ {
	}
}

func (f *fixture) wantSpace(want vfs.Space) {
	f.t.Helper()
	if got, err := f.Space("data"); got != want || err != nil {
		f.t.Fatalf("the space is %+v (%v), want %+v", got, err, want)
	}
}

func (f *fixture) refreshAfter(d time.Duration, isFull bool) {
	f.now = f.now.Add(d)
	f.Refresh(isFull)
}

func TestQuotaBecomesSizeOfDisk(t *testing.T) {
	f := newFixture(t, ample, 8*mib)
	f.wantSpace(ample)
	f.fill()
	f.wantSpace(vfs.Space{Total: 8 * mib})

	// Allocations and probes within the limit do not lift it.
	for i := range 4 {
		f.must(f.Remove(segment(i)))
	}
	f.must(write(f, "data/new", mib))
	f.must(f.Rename("data/new", segment(4)))
	for range 3 {
		f.wantSpace(vfs.Space{Free: 4 * mib, Total: 8 * mib})
		f.refreshAfter(time.Hour, false)
	}
	if used := f.mem.Used(); used != 4*mib {
		t.Errorf("the probes leave %d bytes in use", used)
	}

	f.must(write(f.mem, "data/foreign", mib))
	f.refreshAfter(time.Hour, false)
	f.wantSpace(vfs.Space{Free: 3 * mib, Total: 8 * mib})

	f.mem.SetLimit(10 * mib)
	f.refreshAfter(time.Second, true)
	f.wantSpace(vfs.Space{Free: 4 * mib, Total: 9 * mib})

	f.mem.SetLimit(0)
	f.refreshAfter(maxProbePause, false)
	f.wantSpace(ample)
}

func TestOnlyExhaustionSetsLimit(t *testing.T) {
	for cause, counts := range map[error]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EFBIG: false, syscall.EIO: false,
		syscall.EMFILE: false, syscall.EROFS: false, syscall.EACCES: false, vfs.ErrReserved: false} {
		for _, kind := range []vfs.OpKind{vfs.OpCreate, vfs.OpWriteAt, vfs.OpSync} {
			f := newFixture(t, ample, 0)
			f.hook = func(op vfs.Op) (d vfs.Decision) {
				if op.Kind == kind {
					d.Err = cause
				}
				return d
			}
			for _, name := range []string{"database/x", "data/cold/x"} {
				if write(f, name, 1) == nil || f.IsLimited() {
					t.Errorf("%v of %s with %v: no error, or a limit", kind, name, cause)
				}
			}
			if err := write(f, "data/x", 1); !errors.Is(err, cause) || f.IsLimited() != counts {
				t.Errorf("%v with %v: error %v, limited %t", kind, cause, err, f.IsLimited())
			}
			f.refreshAfter(time.Second, true)
			if f.IsLimited() != counts {
				t.Errorf("%v with %v: a failed probe changed the verdict", kind, cause)
			}
			f.hook = nil
			f.refreshAfter(time.Second, true)
			f.wantSpace(ample)
		}
	}
}

func TestHonestDiskNeedsNoLimit(t *testing.T) {
	mem := vfs.NewMem()
	mem.SetLimit(mib)
	m := NewMeter(mem, Options{Dir: "."})
	if err := write(m, "x", 2*mib); err == nil || m.IsLimited() {
		t.Errorf("error %v, limited %t", err, m.IsLimited())
	}
}

func TestSizeOfZeroIsUnknown(t *testing.T) {
	f := newFixture(t, vfs.Space{}, 4*mib)
	if _, err := f.Space("data"); !errors.Is(err, vfs.ErrUnknownSpace) {
		t.Errorf("Space returns %v", err)
	}
	f.fill()
	f.wantSpace(vfs.Space{Total: 4 * mib})
}

func TestCallIsRepeatedAfterProbe(t *testing.T) {
	f := newFixture(t, ample, 0)
	f.hook = func(vfs.Op) vfs.Decision {
		f.hook = nil
		f.probeEdges.Add(2)
		return vfs.Decision{Err: syscall.EDQUOT}
	}
	if err := write(f, "data/x", 1); err != nil || f.IsLimited() {
		t.Errorf("error %v, limited %t", err, f.IsLimited())
	}
}

// figures reports a figure for each directory.
type figures struct {
	vfs.FS
	of map[string]vfs.Space
}

func (f figures) Space(dir string) (vfs.Space, error) { return f.of[dir], nil }

func TestNeighbor(t *testing.T) {
	type reading struct {
		node, store vfs.Space
		want        bool
	}
	of := func(free, total uint64) vfs.Space { return vfs.Space{Free: free, Total: total} }
	for name, tc := range map[string]struct {
		isSameDevice bool
		readings     []reading
	}{
		"overlay":       {false, []reading{{of(8, 9), of(8, 9), false}, {of(7, 9), of(7, 9), true}, {of(7, 9), of(7, 9), true}}},
		"datasets":      {false, []reading{{of(5, 9), of(5, 6), false}, {of(4, 9), of(4, 5), true}}},
		"mounted later": {false, []reading{{of(8, 9), of(8, 9), false}, {of(7, 9), of(7, 9), true}, {of(7, 9), of(9, 9), false}}},
		"equal disks":   {false, []reading{{of(8, 9), of(8, 9), false}, {of(7, 9), of(8, 9), false}, {of(7, 9), of(7, 9), false}}},
		"constant":      {false, []reading{{of(9, 9), of(9, 9), false}, {of(9, 9), of(9, 9), false}}},
		"unknown":       {false, []reading{{want: false}, {want: false}}},
		"same device":   {true, []reading{{of(8, 9), of(7, 9), true}}},
		"project quota": {true, []reading{{of(1, 2), of(7, 9), false}}},
	} {
		fsys := figures{of: map[string]vfs.Space{}}
		n := &Neighbor{FS: fsys, Dir: "node", Other: "store"}
		for i, r := range tc.readings {
			fsys.of["node"], fsys.of["store"] = r.node, r.store
			if got := n.SharesSpace(tc.isSameDevice); got != r.want {
				t.Errorf("%s, reading %d: got %t", name, i, got)
			}
		}
	}
}
