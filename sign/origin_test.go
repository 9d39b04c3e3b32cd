package sign

import (
	"fmt"
	"strings"
	"testing"
)

func TestNextOrigin(t *testing.T) {
	const first = "example.com/ledger"
	if got := NextOrigin(first, first, "0123456789abcdef"); got != first+"/01234567" {
		t.Errorf("the origin after %s is %s", first, got)
	}
	for _, other := range []string{"example.com", "example.com/ledger2", "example.org/ledger/01234567"} {
		if Descends(first, other) {
			t.Errorf("%s descends from %s", other, first)
		}
	}
	for _, first := range []string{first, strings.Repeat("a/", 120), "x" + strings.Repeat("ä", 127)} {
		origin, seen := first, map[string]bool{first: true}
		for restores := range 60 {
			origin = NextOrigin(first, origin, fmt.Sprintf("%08x0000", restores))
			if err := CheckOrigin(origin); err != nil || seen[origin] || !Descends(first, origin) {
				t.Fatalf("restore %d of %s continues as %s: %v", restores, first, origin, err)
			}
			seen[origin] = true
		}
	}
}
