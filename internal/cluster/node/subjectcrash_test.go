package node

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// openWithFolder opens a node whose key store is a folder on the same disk.
func openWithFolder(t *testing.T, disk vfs.FS) *Node {
	folder, err := objstore.NewDir(disk, "keys", objstore.DirOptions{})
	testkit.NoError(t, err)
	keys := keyStoreOn(t, folder, "a")
	keys.IsPrivate = true // the owner record and probes of a shared store would add unrelated crash points
	return openWithKeys(t, disk, keys)
}

// TestCrashAtEveryStepOfErasure kills the process, and cuts the power, before each change of the
// log or the key store while keys are created and erased.
func TestCrashAtEveryStepOfErasure(t *testing.T) {
	const wroteAlice, wroteBob, erasedAlice, wroteAgain = 1, 2, 3, 4
	type crash struct {
		name string
		disk *vfs.Mem
		done int32 // the last step that was acknowledged
	}
	var crashes []crash
	var done atomic.Int32
	var isRecording atomic.Bool
	disk := vfs.NewMem()
	changes := []vfs.OpKind{vfs.OpCreate, vfs.OpWriteAt, vfs.OpSync, vfs.OpSyncDir, vfs.OpLink, vfs.OpRename, vfs.OpRemove, vfs.OpMapSync}
	record := func(name string) {
		acknowledged := done.Load()
		for _, keep := range []vfs.Keep{vfs.KeepNone, vfs.KeepAll} {
			crashes = append(crashes, crash{fmt.Sprint(name, ", keep ", keep), disk.CrashClone(vfs.CrashOptions{Keep: keep}), acknowledged})
		}
	}
	n := openWithFolder(t, vfs.NewInject(disk, func(op vfs.Op) vfs.Decision {
		if isRecording.Load() && slices.Contains(changes, op.Kind) && (strings.HasPrefix(op.Name, "keys") || strings.Contains(op.Name, "wal")) {
			record(op.String())
		}
		return vfs.Decision{}
	}))
	isRecording.Store(true)
	writeFor(t, n, "alice", "a1")
	done.Store(wroteAlice)
	writeFor(t, n, "bob", "b1")
	done.Store(wroteBob)
	testkit.NoError(t, eraseSubject(t.Context(), n, "alice"))
	done.Store(erasedAlice)
	writeFor(t, n, "alice", "a2")
	done.Store(wroteAgain)
	testkit.NoError(t, n.Close())
	record("at the end")

	resumed := 0
	for _, c := range crashes {
		t.Run(c.name, func(t *testing.T) {
			n := openWithFolder(t, c.disk)
			writeFor(t, n, "carol", "c1")
			id, _, err := n.Subjects().Identify(t.Context(), "alice")
			testkit.NoError(t, err)
			testkit.Await(t, "no erasure is pending", func() bool { return len(n.Ledger().Erasure().Pending) == 0 })
			status, err := n.Ledger().SubjectStatus(id)
			testkit.NoError(t, err)
			var first error
			switch isErased := status.Erased > 0; {
			case isErased && c.done < wroteBob, !isErased && c.done >= erasedAlice:
				t.Fatalf("the status after step %d is %+v", c.done, status)
			case isErased:
				first = subject.ErrErased
				wantNoFirstKey(t, c.disk, id)
				if c.done < erasedAlice {
					resumed++
				}
			}
			for key, w := range map[string]struct {
				step int32
				want error
			}{"a1": {wroteAlice, first}, "b1": {wroteBob, nil}, "a2": {wroteAgain, nil}} {
				if _, err := n.Ledger().Get([]byte(key), ledger.Selector{}); err == nil || c.done >= w.step {
					wantValue(t, n, key, w.want)
				}
			}
			writeFor(t, n, "alice", "a3")
			wantValue(t, n, "a3", nil)
		})
	}
	if resumed < 4 {
		t.Errorf("only %d of %d crashes interrupted the erasure", resumed, len(crashes))
	}
}

// wantNoFirstKey checks that no file, not even a temporary one, has a key of the first generation.
func wantNoFirstKey(t *testing.T, disk vfs.FS, id erasure.SubjectID) {
	text := id.String()
	names, err := disk.List(path.Join("keys/subjects", text[:1], text[1:3]))
	testkit.NoError(t, err)
	for _, name := range names {
		if strings.Contains(name, text+"-00000001-") && !strings.Contains(name, "-erased") {
			t.Errorf("the store still has %s", name)
		}
	}
}

// TestWritesRaceWithErasures writes chains for one subject through all members while they take turns
// to erase it.
func TestWritesRaceWithErasures(t *testing.T) {
	keys := keyStoreOn(t, newObjects(), "a")
	h := startWithKeys(t, keys, keys, keys)
	writeFor(t, h.node(1), "bob", "other")
	for round := range uint64(12) {
		var isDone atomic.Bool
		var writers sync.WaitGroup
		acknowledged := make(chan string, 3*maxRacingWrites)
		for id := uint64(1); id <= 3; id++ {
			writers.Go(func() { writeChains(t, h.node(id), fmt.Sprint(round, "/", id), &isDone, acknowledged) })
		}
		before := []string{<-acknowledged, <-acknowledged, <-acknowledged}
		err := eraseSubject(t.Context(), h.node(round%3+1), "alice")
		isDone.Store(true)
		writers.Wait()
		testkit.NoError(t, err)
		for id := uint64(1); id <= 3; id++ {
			testkit.NoError(t, h.node(id).Barrier(t.Context()))
			for _, key := range before {
				wantValue(t, h.node(id), key, subject.ErrErased)
			}
		}
	}
	writeFor(t, h.node(2), "alice", "last")
	for id := uint64(1); id <= 3; id++ {
		wantErasedExactlyBeforeLastOrder(t, h.node(id))
	}
}

const maxRacingWrites = 100

// writeChains writes values of alice, each between two plain values, and sends their keys.
func writeChains(t *testing.T, n *Node, prefix string, isDone *atomic.Bool, acknowledged chan<- string) {
	for i := 0; i < maxRacingWrites && !isDone.Load(); i++ {
		key := fmt.Sprint(prefix, "/", i)
		r := n.WriteAll(t.Context(), []*ledger.Command{put("before", ""), putFor("alice", key, "value of "+key), put("after", "")})
		if err := errors.Join(r[0].Err, r[1].Err, r[2].Err); err != nil || r[0].Receipt.FirstSeq > r[1].Receipt.FirstSeq ||
			r[1].Receipt.FirstSeq > r[2].Receipt.FirstSeq {
			t.Errorf("write %s: %+v", key, r)
		}
		acknowledged <- key
	}
}

// wantErasedExactlyBeforeLastOrder checks that no value follows the erasure of its key, and that the
// values after the last erasure are readable.
func wantErasedExactlyBeforeLastOrder(t *testing.T, n *Node) {
	testkit.NoError(t, n.Barrier(t.Context()))
	it, err := n.Ledger().Entries(ledger.EntriesOptions{End: n.Ledger().NextSeq()})
	testkit.NoError(t, err)
	defer it.Close()
	var status erasure.Status
	var live []string
	for it.Next() {
		e := it.Entry()
		if _, isStatus := erasure.ParseStatusKey(e.Key); isStatus {
			next, err := erasure.ParseStatus(e.Value)
			testkit.NoError(t, err)
			if next.Erased > status.Erased {
				live = nil
			}
			status = next
		} else if envelope, ok := erasure.ParseEnvelope(e.ContentType); ok && status.IsErased(envelope.Key) {
			t.Errorf("entry %d has a key of generation %d after the status %+v", e.Seq, envelope.Key.Generation, status)
		} else if ok {
			live = append(live, string(e.Key))
		}
	}
	testkit.NoError(t, it.Err())
	if status != (erasure.Status{Erased: 12, Destroyed: 12}) || len(live) == 0 {
		t.Errorf("the last status is %+v, and %d values follow it", status, len(live))
	}
	for _, key := range append(live, "other") {
		wantValue(t, n, key, nil)
	}
}
