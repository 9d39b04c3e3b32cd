package node

import (
	"context"
	"encoding/binary"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// BenchmarkWrite measures durable writes of 16-byte keys and 256-byte values by 256 writers on a
// single node.
func BenchmarkWrite(b *testing.B) {
	n, err := Open(Options{FS: vfs.NewOS(), Dir: b.TempDir(), NodeID: 1, RaftAddr: "localhost:1", HTTPAddr: "localhost:2"})
	if err != nil {
		b.Fatal(err)
	}
	defer n.Close()
	<-n.Ready()
	const writers = 256
	var next atomic.Uint64
	var group sync.WaitGroup
	b.SetBytes(16 + 256)
	b.ReportAllocs()
	b.ResetTimer()
	for range writers {
		group.Go(func() {
			key, value := make([]byte, 16), make([]byte, 256)
			cmd := &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: key, Value: value}}}
			for i := next.Add(1); i <= uint64(b.N); i = next.Add(1) {
				binary.BigEndian.PutUint64(key, i*0x9e3779b97f4a7c15)
				binary.BigEndian.PutUint64(value, i)
				if _, err := n.Write(context.Background(), cmd); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
}

// BenchmarkIndexedWrite measures writes of 200-byte documents by 256 writers, with and without two
// indexes.
func BenchmarkIndexedWrite(b *testing.B) {
	definitions := []index.Definition{define(b, "by-customer", "t/", "customer.id", "date:time"), define(b, "by-amount", "t/", "amount:number")}
	for _, indexes := range []int{0, 2} {
		b.Run(fmt.Sprint("indexes=", indexes), func(b *testing.B) {
			n, err := Open(Options{FS: vfs.NewOS(), Dir: b.TempDir(), NodeID: 1, RaftAddr: "localhost:1", HTTPAddr: "localhost:2"})
			if err != nil {
				b.Fatal(err)
			}
			defer n.Close()
			for _, d := range definitions[:indexes] {
				if err := n.AddIndex(b.Context(), "", d); err != nil {
					b.Fatal(err)
				}
			}
			var next atomic.Uint64
			b.ReportAllocs()
			b.SetParallelism(256 / runtime.GOMAXPROCS(0))
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				cmd := put("", "")
				for op := &cmd.Ops[0]; pb.Next(); {
					r := next.Add(1) * 0x9e3779b97f4a7c15
					op.Key = strconv.AppendUint(append(op.Key[:0], "t/"...), r, 32)
					op.Value = strconv.AppendUint(append(op.Value[:0], `{"customer":{"id":`...), r%100_000, 10)
					op.Value = strconv.AppendUint(append(op.Value, `},"date":"2026-03-01T09:30:00Z","amount":`...), r%999_983, 10)
					op.Value = append(append(op.Value, `.25,"note":"`...), note...)
					if _, err := n.Write(context.Background(), cmd); err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}

var note = strings.Repeat("payment ", 15) + `"}`
