package fsck

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestInterruptedInitialization checks that a first start or restore interrupted at any step is not
// reported as corruption.
func TestInterruptedInitialization(t *testing.T) {
	store := objstore.NewMem(objstore.MemOptions{})
	published := makeBucket(t, store, 1).Published
	ranges := objstore.NewRanges(store, objstore.RangesOptions{})
	defer ranges.Close()
	for name, restored := range map[string]bool{"first start": false, "restore": true} {
		t.Run(name, func(t *testing.T) {
			mem, checked := vfs.NewMem(), 0
			opts := node.Options{Dir: testDir, NodeID: 1, Seed: 7, RaftAddr: "127.0.0.1:9001", Heartbeat: 5 * time.Millisecond}
			if restored {
				opts.Restore, opts.Tier = published, &tier.Options{Store: store, Ranges: ranges}
			}
			opts.FS = vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
				if !op.Kind.Mutates() {
					return vfs.Decision{}
				}
				left := clone(mem)
				if names, _ := left.List(testDir); holdsLedger(names) {
					if checked++; checked%3 == 0 || checked < 30 {
						if r := check(t, left); !r.Clean {
							t.Errorf("before %s:%s", op, r.text())
						}
					}
				}
				return vfs.Decision{}
			})
			n, err := node.Open(opts)
			if err != nil {
				t.Fatal(err)
			}
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
			if checked < 10 {
				t.Errorf("only %d steps were seen", checked)
			}
		})
	}
}

// TestLedgerWithoutIdentity checks that a ledger without IDENTITY is corrupt, even if little else
// remains.
func TestLedgerWithoutIdentity(t *testing.T) {
	mem := makeDirectory(t, "", nil).mem
	for _, gone := range []string{identityName, manifestName, logDir} {
		name := testDir + "/" + gone
		if names, err := mem.List(name); err != nil {
			testkit.NoError(t, mem.Remove(name))
		} else {
			for _, file := range names {
				testkit.NoError(t, mem.Remove(name+"/"+file))
			}
		}
		if r := check(t, mem); r.Clean {
			t.Errorf("without %s: %s", gone, r.text())
		}
	}
}

// TestCorruptEmptyLog checks that an apparently empty but corrupt log is reported, since it may
// have held a ledger.
func TestCorruptEmptyLog(t *testing.T) {
	mem := vfs.NewMem()
	cut := vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
		if op.Kind == vfs.OpCreate && strings.HasPrefix(op.Name, testDir+"/"+identityName) {
			return vfs.Decision{Err: vfs.ErrInjected}
		}
		return vfs.Decision{}
	})
	if _, err := node.Open(node.Options{FS: cut, Dir: testDir, NodeID: 1, Seed: 7, RaftAddr: "127.0.0.1:9001"}); !errors.Is(err, vfs.ErrInjected) {
		t.Fatal(err)
	}
	if r := check(t, mem); !r.Clean {
		t.Fatalf("report before the corruption: %s", r.text())
	}
	for _, name := range list(t, mem, logDir, ".log") {
		write(t, mem, name, []byte("not a header"))
	}
	if r := check(t, mem); r.Clean {
		t.Error(r.text())
	}
}
