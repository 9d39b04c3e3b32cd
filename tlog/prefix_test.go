package tlog

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
)

// Beyond 2 million entries, tiles share the slots of the cache.
func TestInnerCacheKeepsTilesApart(t *testing.T) {
	c := new(innerCache)
	const early, late = 5, 5 + innerSlots
	c.put(early, new(merkle.Inner))
	if c.get(early) == nil || c.get(late) != nil {
		t.Fatal("the slot does not hold exactly the earlier tile")
	}
	c.put(late, new(merkle.Inner))
	if c.get(early) != nil || c.get(late) == nil {
		t.Fatal("the slot does not hold exactly the later tile")
	}
}

func TestNodeBeyondTheLastPageIsOutOfRange(t *testing.T) {
	empty := pagedUpper{roots: new(merkle.Upper)}
	if _, err := empty.Node(merkle.TileHeight, merkle.TileWidth); !errors.Is(err, merkle.ErrRange) {
		t.Errorf("got %v", err)
	}
}
