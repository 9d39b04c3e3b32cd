package node

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// ledgerWithIdleFlusher returns a ledger whose memtables are full, and wait for a flush.
func ledgerWithIdleFlusher(t *testing.T) *ledger.Ledger {
	l, err := ledger.Open(ledger.Options{FS: vfs.NewMem(), Dir: "ledger", Manual: true, SealBytes: 100_000})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, l.Close()) })
	var index uint64
	apply := func(data []byte) {
		index++
		_, err := l.Apply(index, 1, data)
		testkit.NoError(t, err)
	}
	for isFull := false; !isFull; isFull, _ = l.Backlog() {
		put := ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Append(nil, index), Value: make([]byte, 10_000)}
		data, err := command.EncodeWrite(&ledger.Command{Ops: []ledger.WriteOp{put}})
		testkit.NoError(t, err)
		apply(data)
		for _, seal := range l.DueSeals(time.UnixMicro(0)) {
			apply(seal.Data)
		}
	}
	return l
}

func TestOnlyLargeWritesWaitForTheFlusher(t *testing.T) {
	const step = 200 * time.Millisecond // the longest single delay
	for _, c := range []struct {
		name          string
		bytes         int
		timeout, want time.Duration
	}{
		{"small", largeWriteBytes - 1, time.Minute, step},
		{"large", largeWriteBytes, time.Minute, maxFlushWait},
		{"large, with a near deadline", largeWriteBytes, 2 * time.Second, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &submitter{ledger: ledgerWithIdleFlusher(t), lifecycle: new(lifecycle)}
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			began := time.Now()
			var line timeline.Timeline
			s.applyBackpressure(timeline.NewContext(ctx, &line), c.bytes)
			if waited := time.Since(began); waited != c.want {
				t.Errorf("%s: waited %v, want %v", c.name, waited, c.want)
			}

			var r timeline.Request
			line.Finish(&r)
			if len(r.Waits) != 1 || r.Waits[0] != (timeline.Wait{Stage: timeline.Backpressure, Start: began, End: r.End}) {
				t.Errorf("%s: the trace shows %v", c.name, r.Waits)
			}
		})
	}
}
