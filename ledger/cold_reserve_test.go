package ledger

import "testing"

func TestBytesToEvictAll(t *testing.T) {
	for name, c := range map[string]struct {
		costs []evictionCost
		want  uint64
	}{
		"no segment":                      {nil, 0},
		"equal segments":                  {[]evictionCost{{10, 20}, {10, 20}, {10, 20}}, 10},
		"small segments make enough room": {[]evictionCost{{40, 80}, {10, 20}, {10, 20}}, 10},
		"they make too little":            {[]evictionCost{{100, 200}, {10, 20}}, 80},
	} {
		if got := bytesToEvictAll(c.costs); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}
