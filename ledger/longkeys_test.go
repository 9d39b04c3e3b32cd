package ledger

import (
	"bytes"
	"fmt"
	"testing"
)

// TestLongKeysAreFlushedAndMerged checks that any accepted data can be flushed and merged with any
// block settings. It uses a few long keys with many empty versions, which take almost no space
// until the key changes.
func TestLongKeysAreFlushedAndMerged(t *testing.T) {
	for _, blockBytes := range []int{1 << 10, 0, 16 << 10, 1 << 20} {
		t.Run(fmt.Sprint(blockBytes), func(t *testing.T) {
			r := newReplica(t, func(o *Options) { o.BlockBytes, o.SealBytes, o.CompactFanIn = blockBytes, 64<<20, 2 })
			c := &cluster{t: t}
			for _, counts := range [][]int{{63, 52, 396, 1}, {7, 300, 30, 90}} {
				for i, versions := range counts {
					for range versions {
						c.add(putCommand(t, string(bytes.Repeat([]byte{byte('a' + i)}, MaxKeyBytes)), nil))
					}
				}
				c.seal(r.l)
			}
			c.merge(r.l)
			if got := ids(r.l); len(got) != 1 {
				t.Fatalf("segments %v, want them merged", got)
			}
			if _, err := r.l.Get(bytes.Repeat([]byte{'c'}, MaxKeyBytes), Selector{}); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// merge runs and records all possible merges.
func (c *cluster) merge(l *Ledger) {
	c.t.Helper()
	for _, w := range l.MergesLeft(true) {
		c.add(w.Data)
	}
	c.feed(l)
	for range 2 {
		if err := compactAll(l); err != nil {
			c.t.Fatal(err)
		}
		for _, d := range l.MergedRoots() {
			c.add(RecordCommand(d).Data)
		}
		c.feed(l)
	}
}
