package memtable

import (
	"fmt"
	"testing"
)

func TestLongNamesAreCountedButNotMapped(t *testing.T) {
	var n names
	n.init()
	for i := range 100 {
		name := fmt.Sprintf("%081d", i)
		id := n.internName(name)
		if n.internName(name) != id || n.name(id) != name || n.takeCost() != 81+nameBytes {
			t.Fatalf("name %d is not stored and counted once", i)
		}
	}
	if len(n.byID) > 0 {
		t.Errorf("the map has %d names", len(n.byID))
	}
}
