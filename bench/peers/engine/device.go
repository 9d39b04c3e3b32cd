package engine

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// groupEvery is the minimum interval between group commits. It models an engine's work other
	// than the sync.
	groupEvery = 750 * time.Microsecond
	// tablesPerLog is the number of bytes written to tables per byte of log.
	tablesPerLog   = 3
	deviceLogBytes = 64 << 20
	deviceLogs     = 4
	tablePiece     = 1 << 20
	tableSync      = 4 << 20
	tableBytes     = 64 << 20
	tablesKept     = 8
)

var errNotOfDevice = errors.New("the device baseline supports only durable writes")

// A deviceStore stores nothing, but performs the minimum I/O of durable writes. It writes all
// waiting requests as a group into preallocated log files and syncs them. Concurrently, it writes
// tables in chunks, starts their writeback immediately, and removes them. No engine can have lower
// write latency.
type deviceStore struct {
	dir     string
	logs    []vfs.File
	at      int64 // offset in the concatenated log files
	queue   chan deviceWrite
	owed    chan int64 // bytes to write to tables
	failed  chan struct{}
	failure error
	fail    sync.Once
	done    sync.WaitGroup
}

type deviceWrite struct {
	bytes int
	done  chan struct{}
}

func openDevice(dir string) (store, error) {
	s := &deviceStore{dir: dir, queue: make(chan deviceWrite, 4096), owed: make(chan int64, 1<<16), failed: make(chan struct{})}
	zeros := make([]byte, 1<<20)
	for i := range deviceLogs {
		f, err := vfs.NewOS().Create(filepath.Join(dir, fmt.Sprintf("log-%d", i)))
		if err != nil {
			return nil, err
		}
		s.logs = append(s.logs, f)
		for off := int64(0); off < deviceLogBytes; off += int64(len(zeros)) {
			if _, err := f.WriteAt(zeros, off); err != nil {
				return nil, err
			}
		}
		if err := f.Sync(); err != nil {
			return nil, err
		}
	}
	s.done.Go(s.writeLog)
	s.done.Go(s.writeTables)
	return s, nil
}

func (s *deviceStore) failWith(err error) {
	s.fail.Do(func() {
		s.failure = err
		close(s.failed)
	})
}

func (s *deviceStore) Write(key, value []byte) error {
	w := deviceWrite{len(key) + len(value), make(chan struct{})}
	s.queue <- w
	select {
	case <-w.done:
		return nil
	case <-s.failed:
		return s.failure
	}
}

func (s *deviceStore) writeLog() {
	defer close(s.owed)
	var group []deviceWrite
	buf := make([]byte, 0, 1<<20)
	for first := range s.queue {
		began := time.Now()
		group, buf = append(group[:0], first), buf[:first.bytes]
		for n := len(s.queue); n > 0; n-- {
			w := <-s.queue
			group, buf = append(group, w), append(buf, make([]byte, w.bytes)...)
		}
		f := s.logs[s.at/deviceLogBytes%deviceLogs]
		if off := s.at % deviceLogBytes; off+int64(len(buf)) > deviceLogBytes {
			s.at += deviceLogBytes - off
			f = s.logs[s.at/deviceLogBytes%deviceLogs]
		}
		for i := 0; i < len(buf); i += dataset.EntryBytes {
			buf[i] = byte(s.at >> 8) // Differ from the previous contents.
		}
		_, err := f.WriteAt(buf, s.at%deviceLogBytes)
		if err == nil {
			err = f.Sync()
		}
		if err != nil {
			s.failWith(err)
			return
		}
		s.at += int64(len(buf))
		for _, w := range group {
			close(w.done)
		}
		s.owed <- int64(len(buf)) * tablesPerLog
		time.Sleep(time.Until(began.Add(groupEvery)))
	}
}

func (s *deviceStore) writeTables() {
	piece, owed := make([]byte, tablePiece), int64(0)
	var f vfs.File
	var off int64
	table := func(n int) string { return filepath.Join(s.dir, fmt.Sprintf("table-%d", n)) }
	for n := 0; ; {
		for owed < tablePiece {
			more, ok := <-s.owed
			if !ok {
				return
			}
			owed += more
		}
		owed -= tablePiece
		var err error
		if f == nil {
			if f, err = vfs.NewOS().Create(table(n)); err != nil {
				s.failWith(err)
				return
			}
		}
		if _, err = f.WriteAt(piece, off); err == nil {
			err = f.StartSync(off, tablePiece)
		}
		off += tablePiece
		if err == nil && off%tableSync == 0 {
			err = f.Sync()
		}
		if err == nil && off == tableBytes {
			err, f, off, n = f.Close(), nil, 0, n+1
			if err == nil && n > tablesKept {
				err = vfs.NewOS().Remove(table(n - tablesKept - 1))
			}
		}
		if err != nil {
			s.failWith(err)
			return
		}
	}
}

func (s *deviceStore) Settle() error { return nil }

func (s *deviceStore) Close() error {
	close(s.queue)
	s.done.Wait()
	for _, f := range s.logs {
		s.failure = errors.Join(s.failure, f.Close())
	}
	return s.failure
}

func (s *deviceStore) Load(int, int) error                 { return errNotOfDevice }
func (s *deviceStore) Sync() error                         { return errNotOfDevice }
func (s *deviceStore) Get([]byte, []byte) (bool, error)    { return false, errNotOfDevice }
func (s *deviceStore) Scan([]byte, bool, int) (int, error) { return 0, errNotOfDevice }
func (s *deviceStore) Count() int                          { return -1 }
