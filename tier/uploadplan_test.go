package tier

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

func TestChooseUpload(t *testing.T) {
	const none = -1
	old := uploadFacts{isOldEnough: true}
	compacting := func(since time.Duration) uploadFacts {
		return uploadFacts{isOldEnough: true, isCompacting: true, compactingFor: since}
	}
	// Segment i of each case has the seqs 10i to 10i+9.
	for _, c := range []struct {
		name    string
		waiting []uploadFacts
		demand  uploadDemand
		want    int
	}{
		{"nothing is waiting", nil, uploadDemand{isUrgent: true}, none},
		{"a young segment waits", []uploadFacts{{}}, uploadDemand{}, none},
		{"the oldest due segment goes first", []uploadFacts{{}, old, old}, uploadDemand{}, 1},
		{"an urgent demand ignores the age", []uploadFacts{{}, old}, uploadDemand{isUrgent: true}, 0},
		{"a request covers the segments below its seq", []uploadFacts{{}}, uploadDemand{throughSeq: 10}, 0},
		{"a request does not cover later segments", []uploadFacts{{}}, uploadDemand{throughSeq: 9}, none},

		{"a started upload is not repeated", []uploadFacts{{isStarted: true}}, uploadDemand{isUrgent: true}, none},
		{"a backoff applies even to an urgent demand", []uploadFacts{{isBackingOff: true}}, uploadDemand{isUrgent: true}, none},
		{"the fewest failures go first", []uploadFacts{{failures: 2}, {failures: 1}, {failures: 1}}, uploadDemand{isUrgent: true}, 1},

		{"a compaction's input waits", []uploadFacts{compacting(compactionWait - 1)}, uploadDemand{}, none},
		{"a request waits for the compaction too", []uploadFacts{compacting(0)}, uploadDemand{throughSeq: 10}, none},
		{"the wait for a compaction ends", []uploadFacts{compacting(compactionWait)}, uploadDemand{}, 0},
		{"an urgent demand does not wait for a compaction", []uploadFacts{compacting(0)}, uploadDemand{isUrgent: true}, 0},
		{"a stuck compaction's input precedes newer segments", []uploadFacts{compacting(0), old}, uploadDemand{isCompactionStuck: true}, 0},
		{"a stuck compaction's input must be old enough", []uploadFacts{{isCompacting: true}}, uploadDemand{isCompactionStuck: true}, none},
	} {
		// The inputs of compactions are listed after the other segments, so the order must not matter.
		var newestFirst []uploadFacts
		for i := len(c.waiting) - 1; i >= 0; i-- {
			f := c.waiting[i]
			f.segment = manifest.Segment{FirstSeq: uint64(10 * i), LastSeq: uint64(10*i + 9)}
			newestFirst = append(newestFirst, f)
		}
		got := none
		if chosen := chooseUpload(newestFirst, c.demand); chosen != nil {
			got = int(chosen.segment.FirstSeq / 10)
		}
		if got != c.want {
			t.Errorf("%s: chose segment %d, want %d", c.name, got, c.want)
		}
	}
}
