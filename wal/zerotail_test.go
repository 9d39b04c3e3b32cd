package wal

import (
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// TestContinuesInLastFileOnFullDisk checks that the log continues in the last file if stale or torn
// bytes would require a new one and the disk is full. It also cuts the power at every step.
func TestContinuesInLastFileOnFullDisk(t *testing.T) {
	forEachMethod(t, func(t *testing.T, m AppendMethod) {
		mem := vfs.NewMem()
		l := open(t, mem, m)
		var want model
		add := func(l *Log, want *model, size int) error {
			batch := makeEntries(want.last()+1, 2, 1, size)
			want.append(nil, batch)
			return l.Append(nil, batch)
		}
		for l.spares.totalSize() == 0 { // until a file can be recycled
			if err := add(l, &want, 600); err != nil {
				t.Fatal(err)
			}
			if err := l.Trim(want.last()); err != nil {
				t.Fatal(err)
			}
			want.trimmed = want.last()
		}
		for l.spares.totalSize() > 0 { // until the recycled file is in use
			if err := add(l, &want, 600); err != nil {
				t.Fatal(err)
			}
		}
		full := func() *vfs.Mem {
			c := crashAll(mem)
			c.SetLimit(c.Used())
			return c
		}

		sealed := full()
		crashed := open(t, sealed, m)
		if crashed.ActiveCapacity() == 0 {
			t.Fatal("a full disk leaves the log without a place to append to")
		}
		grown := want
		if err := add(crashed, &grown, 100); err != nil {
			t.Fatalf("append on a full disk: %v", err)
		}
		// No stale bytes may remain after the end, where a later batch could connect to them.
		last := crashed.activeFile()
		for i, b := range last.buf[last.end:] {
			if b != 0 {
				t.Fatalf("byte %d after the end is %#x", i, b)
			}
		}
		if err := grown.check(crashed); err != nil {
			t.Fatal(err)
		}
		if err := crashed.Close(); err != nil {
			t.Fatal(err)
		}

		// Repeat with a power cut before each call.
		for n := 0; ; n++ {
			disk := full()
			seen := 0
			var left *vfs.Mem
			hook := vfs.OnOp(func(op vfs.Op) {
				if op.Kind.Mutates() {
					if seen == n {
						left = disk.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
					}
					seen++
				}
			})
			got, err := Open(Options{FS: vfs.NewInject(disk, hook), Dir: testDir, Owner: testOwner, FileBytes: 4096, Method: m})
			if err != nil {
				t.Fatal(err)
			}
			grown := want
			if err := add(got, &grown, 100); err != nil {
				t.Fatal(err)
			}
			got.Close()
			if left == nil {
				if n < 3 {
					t.Fatalf("only %d calls", n)
				}
				return
			}
			left.SetLimit(left.Used())
			again, err := Open(Options{FS: left, Dir: testDir, Owner: testOwner, FileBytes: 4096, Method: m})
			if err != nil {
				t.Fatalf("after a power cut at call %d: %v", n, err)
			}
			if err := want.check(again); err != nil {
				if grownErr := grown.check(again); grownErr != nil {
					t.Fatal(fmt.Errorf("after a power cut at call %d: %w", n, err))
				}
			}
			again.Close()
		}
	})
}
