package tier

import (
	"testing"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

func TestOnlyRevocationIsPublishedOverGap(t *testing.T) {
	was := published{size: 10, objects: map[string]bool{"old": true}}
	state := &manifest.State{Segments: []manifest.Segment{{Object: manifest.Object{Name: "old"}}, {Object: manifest.Object{Name: "new"}}}}
	for _, x := range []struct {
		missing    string
		revocation uint64
		want       bool
	}{{"other", 0, true}, {"old", 0, false}, {"old", 10, false}, {"old", 11, true}, {"new", 11, false}} {
		if got := canPublish(state, was, map[string]bool{x.missing: true}, x.revocation); got != x.want {
			t.Errorf("%+v: got %v", x, got)
		}
	}
}
