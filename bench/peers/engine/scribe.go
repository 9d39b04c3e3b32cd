package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

type scribeStore struct {
	node   *node.Node
	ledger *ledger.Ledger
}

func openScribe(s settings) (store, error) {
	o := node.Options{FS: vfs.NewOS(), Dir: s.Dir, NodeID: 1, RaftAddr: "localhost:1", HTTPAddr: "localhost:2"}
	o.Ledger.BlockCacheBytes, o.Ledger.SealBytes, o.Ledger.SealAge = s.CacheBytes, s.MemtableBytes, -1
	if s.Zstd {
		o.Ledger.Compression = segfile.Zstd
	}
	// Configure the garbage collector as scribe-node does. Pebble allocates its memtables and cache
	// outside the Go heap.
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(5*s.MemtableBytes + s.CacheBytes + 64<<20)
	n, err := node.Open(o)
	if err != nil {
		return nil, err
	}
	select {
	case <-n.Ready():
	case <-n.Failed():
		return nil, n.Err()
	}
	return &scribeStore{n, n.Ledger()}, nil
}

func (s *scribeStore) Write(key, value []byte) error {
	_, err := s.node.Write(context.Background(),
		&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: key, Value: value}}})
	return err
}

func (s *scribeStore) Load(first, n int) error {
	ops := make([]ledger.WriteOp, n)
	kv := make([]byte, 0, n*dataset.EntryBytes)
	for i := range n {
		at := len(kv)
		kv = dataset.AppendValue(dataset.AppendKey(kv, uint64(first+i)), uint64(first+i))
		ops[i] = ledger.WriteOp{Op: tlog.OpPut, Key: kv[at : at+dataset.KeyBytes], Value: kv[at+dataset.KeyBytes:]}
	}
	_, err := s.node.Write(context.Background(), &ledger.Command{Ops: ops})
	return err
}

func (s *scribeStore) Sync() error { return nil } // Acknowledged writes are already durable.

func (s *scribeStore) Settle() error {
	if _, err := s.node.Seal(context.Background()); err != nil {
		return err
	}
	for idle := 0; idle < 5; time.Sleep(100 * time.Millisecond) {
		if err := s.ledger.CompactError(); err != nil {
			return err
		}
		// Include the compactions that are deferred until writes slow down.
		idle++
		if !s.ledger.MergesDone() || len(s.ledger.MergesLeft(false)) > 0 {
			idle = 0
		}
	}
	return nil
}

func (s *scribeStore) Get(key, value []byte) (bool, error) {
	e, err := s.ledger.Get(key, ledger.Selector{})
	if missing := (*ledger.NotFoundError)(nil); errors.As(err, &missing) {
		return false, nil
	}
	return err == nil && bytes.Equal(e.Value, value), err
}

func (s *scribeStore) Scan(start []byte, reverse bool, limit int) (n int, err error) {
	o := ledger.ScanOptions{Reverse: reverse, AsOf: s.ledger.NextSeq() - 1}
	o.Start = start
	if reverse {
		o.Start, o.End = nil, start
	}
	it, err := s.ledger.Scan(o)
	if err != nil {
		return 0, err
	}
	defer it.Close()
	for n < limit && it.Next() {
		if e := it.Entry(); len(e.Key) != dataset.KeyBytes || len(e.Value) != dataset.ValueBytes {
			return n, fmt.Errorf("unexpected entry with a key of %d bytes and a value of %d bytes", len(e.Key), len(e.Value))
		}
		n++
	}
	return n, it.Err()
}

// Count returns the number of entries, including the ledger's own segment entries.
func (s *scribeStore) Count() int {
	for begin := time.Now(); time.Since(begin) < time.Second; time.Sleep(time.Millisecond) {
		if err := s.node.Barrier(context.Background()); err == nil {
			break
		}
	}
	return int(s.ledger.NextSeq())
}

func (s *scribeStore) Close() error { return s.node.Close() }
