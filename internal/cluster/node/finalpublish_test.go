package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const stopLimit = 10 * time.Second

// A stoppingCluster shares a store to which its policy uploads nothing. It runs in a synctest bubble.
type stoppingCluster struct {
	*hub
	t         *testing.T
	store     *objstore.Mem
	isStalled atomic.Bool

	logMu sync.Mutex
	log   strings.Builder
}

func newStoppingCluster(t *testing.T, size uint64) *stoppingCluster {
	c := &stoppingCluster{hub: &hub{nodes: make(map[uint64]*Node)}, t: t}
	c.store = objstore.NewMem(objstore.MemOptions{Now: time.Now, Faults: func(objstore.Request) (f objstore.Fault) {
		if c.isStalled.Load() {
			f.Kind = objstore.Stalled
		}
		return f
	}})
	var initial []Founder
	for id := uint64(1); id <= size; id++ {
		initial = append(initial, Founder{NodeID: id, RaftAddr: raftAddr(id)})
	}
	for _, f := range initial {
		c.openTiered(t, f.NodeID, initial, c.store, func(o *Options) {
			o.Logger = slog.New(slog.NewTextHandler(c, nil))
		})
	}
	time.Sleep(2 * time.Second)
	return c
}

// Write collects the log.
func (c *stoppingCluster) Write(line []byte) (int, error) {
	c.logMu.Lock()
	defer c.logMu.Unlock()
	return c.log.Write(line)
}

func (c *stoppingCluster) warnings() (lines []string) {
	c.logMu.Lock()
	defer c.logMu.Unlock()
	for line := range strings.Lines(c.log.String()) {
		if strings.Contains(line, "level=WARN msg=\"the archive lacks entries") {
			lines = append(lines, line)
		}
	}
	return lines
}

func (c *stoppingCluster) put(id uint64) (seq uint64) {
	r, err := c.node(id).Write(c.t.Context(), put("pay", "4300"))
	testkit.NoError(c.t, err)
	return r.FirstSeq
}

// stop stops members concurrently, as scribe-node does, and lets the others notice.
func (c *stoppingCluster) stop(ids ...uint64) {
	var stopping sync.WaitGroup
	for _, id := range ids {
		stopping.Go(func() {
			c.node(id).Drain()
			time.Sleep(time.Second)
			began := time.Now()
			ctx, cancel := context.WithTimeout(context.Background(), stopLimit)
			defer cancel()
			if !c.node(id).Retire(ctx) {
				c.node(id).PublishBeforeStop(ctx)
			}
			if c.close(c.t, id); time.Since(began) > stopLimit {
				c.t.Errorf("node %d took %v to stop", id, time.Since(began))
			}
		})
	}
	stopping.Wait()
	time.Sleep(time.Second)
}

func (c *stoppingCluster) publishedSize() uint64 {
	latest, _ := archive.ReadLatest(c.t.Context(), c.store) // zero if nothing is published
	return latest.TreeSize
}

func (c *stoppingCluster) wantPublished(seq uint64) {
	c.t.Helper()
	if size := c.publishedSize(); size <= seq || len(c.warnings()) > 0 {
		c.t.Errorf("the archive has %d entries, want entry %d and no warning: %q", size, seq, c.warnings())
	}
}

func (c *stoppingCluster) wantWarning(first, last uint64) {
	c.t.Helper()
	want := fmt.Sprintf("first_seq=%d last_seq=%d ", first, last)
	if got := c.warnings(); len(got) != 1 || !strings.Contains(got[0], want) {
		c.t.Errorf("the warnings are %q, want one with %q", got, want)
	}
}

func TestStopOfSingleNodePublishes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStoppingCluster(t, 1)
		seq := c.put(1)
		c.stop(1)
		c.wantPublished(seq)
	})
}

func TestStopWithHungStoreWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStoppingCluster(t, 1)
		c.put(1)
		testkit.NoError(t, c.node(1).publishWrites(t.Context()))
		published := c.publishedSize()
		c.put(1)
		c.isStalled.Store(true)
		l := c.node(1).Ledger()
		c.stop(1)
		last := l.NextSeq() - 1
		c.wantWarning(published, last)
	})
}

func TestOnlyStopThatEndsQuorumPublishes(t *testing.T) {
	for _, order := range [][3]uint64{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
		synctest.Test(t, func(t *testing.T) {
			c := newStoppingCluster(t, 3)
			c.put(order[0])
			if c.stop(order[0]); c.publishedSize() > 0 || c.node(order[1]).Ledger().Manifest().TreeSize > 0 {
				t.Error("a stop sealed or published, although the cluster continues")
			}
			seq := c.put(order[1])
			c.stop(order[1])
			c.stop(order[2])
			c.wantPublished(seq)
		})
	}
}

func TestStopOfAllMembersPublishes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStoppingCluster(t, 3)
		seq := c.put(1)
		c.stop(1, 2, 3)
		c.wantPublished(seq)
	})
}

func TestStopWithoutQuorumWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStoppingCluster(t, 3)
		seq := c.put(1)
		time.Sleep(time.Second)
		c.close(t, 2)
		c.close(t, 3)
		c.stop(1)
		c.wantWarning(0, seq)
	})
}
