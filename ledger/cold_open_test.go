package ledger

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestRemoteSegmentOpensWithAnyBuffer(t *testing.T) {
	_, store, r := newTiered(t, 1)
	evictAll(t, r.l) // The manifest then names the object.
	g := r.l.Candidate().Segments[0]
	requestsWith := func(lowered map[string]int) int {
		l := newReplica(t, func(o *Options) { o.Cold, o.thresholds = store, threshold.Lower(lowered) }).l
		defer l.Close()
		before := store.reads
		table, err := l.segments.openRemote(g)
		testkit.NoError(t, err)
		defer table.release()
		requests := store.reads - before
		if _, _, found, err := table.Find([]byte("k/1"), g.LastSeq); !found || err != nil || table.Info().Root != g.Root {
			t.Fatalf("with %v: found %t, %v, and the root %s", lowered, found, err, table.Info().Root)
		}
		return requests
	}
	standard := requestsWith(nil)
	for _, name := range []string{"ledger.remoteChunkBytes", "ledger.maxResidentBuffer"} {
		if got := requestsWith(map[string]int{name: 100}); got <= standard {
			t.Errorf("beyond %s, opening takes %d requests, want more than %d", name, got, standard)
		}
	}
}
