package tier

import (
	"strings"
	"testing"
)

const plenty = 1 << 40

func joinIDs(list []placement) (ids string) {
	for _, p := range list {
		ids += p.id
	}
	return ids
}

// A trait changes the facts about a segment.
type trait func(*segmentFacts)

func young(g *segmentFacts)       { g.isYoung = true }
func held(g *segmentFacts)        { g.isHeld = true }
func backingOff(g *segmentFacts)  { g.failures, g.isBackingOff = 1, true }
func failedOnce(g *segmentFacts)  { g.failures = 1 }
func pinned(g *segmentFacts)      { g.isPinned, g.isEvictable = true, false }
func noObject(g *segmentFacts)    { g.hasObject, g.isEvictable = false, false }
func evicted(g *segmentFacts)     { g.isCold, g.isEvictable = true, false }
func notSelected(g *segmentFacts) { g.verdict = released }

func reads(n uint64) trait     { return func(g *segmentFacts) { g.reads = n } }
func coldReads(n uint64) trait { return func(g *segmentFacts) { g.reads, g.coldReads = n, n } }
func size(n uint64) trait      { return func(g *segmentFacts) { g.bytes = n } }
func tail(n uint64) trait      { return func(g *segmentFacts) { g.tailBytes = n } }

// segmentsWith returns one segment for each list of traits, named a, b, c and so on. Without traits, a
// segment is an old, unread and evictable file of 10 bytes.
func segmentsWith(traits [][]trait) []segmentFacts {
	segments := make([]segmentFacts, len(traits))
	for i := range segments {
		p := placement{id: string(rune('a' + i)), firstSeq: uint64(i), bytes: 10, tailBytes: 1}
		segments[i] = segmentFacts{placement: p, verdict: undecided, hasObject: true, isEvictable: true}
		for _, apply := range traits[i] {
			apply(&segments[i])
		}
	}
	return segments
}

func TestPlanMoves(t *testing.T) {
	// An outcome is a movePlan whose lists are joined IDs.
	type outcome struct {
		evictions, unwanted, fetches string
		excessBytes                  uint64
		needsUploads                 bool
	}
	for _, c := range []struct {
		name     string
		segments [][]trait
		disk     diskFacts
		want     outcome
	}{
		{"at the limit nothing is evicted", [][]trait{{}, {}, {evicted}},
			diskFacts{maxLocalBytes: 20, fetchReads: 1}, outcome{}},
		{"above the limit the least read go first, and then the oldest", [][]trait{{reads(5)}, {}, {}},
			diskFacts{maxLocalBytes: 29}, outcome{evictions: "bca", unwanted: "abc", excessBytes: 1}},
		{"the limit spares young, held, pinned and unuploaded files", [][]trait{{young}, {held}, {pinned}, {noObject}, {}},
			diskFacts{maxLocalBytes: 10}, outcome{evictions: "e", unwanted: "abe", excessBytes: 40}},
		{"a failed file waits for its backoff, and then goes last", [][]trait{{backingOff}, {failedOnce}, {reads(9)}},
			diskFacts{maxLocalBytes: 10}, outcome{evictions: "cb", unwanted: "abc", excessBytes: 20}},
		{"a tail that does not fit waits for smaller ones", [][]trait{{tail(9)}, {tail(6)}, {tail(5)}, {tail(2)}},
			diskFacts{shortageBytes: 1, freeBytes: 5}, outcome{evictions: "cdba", unwanted: "abcd", excessBytes: 1}},
		{"the watermark evicts young files too", [][]trait{{young}, {held}},
			diskFacts{shortageBytes: 7, maxLocalBytes: 1}, outcome{evictions: "a", unwanted: "ab", excessBytes: 7}},

		{"a full disk with enough objects needs no upload", [][]trait{{young}, {noObject}},
			diskFacts{missingBytes: 10, recoveryMargin: 5}, outcome{evictions: "a", unwanted: "a", excessBytes: 15}},
		{"a full disk with too few objects needs uploads", [][]trait{{}, {noObject}},
			diskFacts{missingBytes: 11}, outcome{evictions: "a", unwanted: "a", excessBytes: 11, needsUploads: true}},
		{"the upload of a pinned file frees nothing", [][]trait{{noObject, pinned}},
			diskFacts{missingBytes: 1}, outcome{excessBytes: 1}},
		{"an upload to the same disk frees nothing", [][]trait{{noObject}},
			diskFacts{missingBytes: 1, storeSharesDisk: true}, outcome{excessBytes: 1}},
		{"a full disk overrides a region's rule", [][]trait{{}},
			diskFacts{missingBytes: 1, hasRegionRule: true, freeBytes: plenty}, outcome{evictions: "a", unwanted: "a", excessBytes: 1}},
		{"a region's rule respects a backoff", [][]trait{{notSelected, backingOff}, {notSelected, young}, {}},
			diskFacts{hasRegionRule: true, freeBytes: plenty}, outcome{evictions: "b", unwanted: "ba", excessBytes: 20}},

		{"the most read are fetched first, from the threshold on",
			[][]trait{{evicted, coldReads(9)}, {evicted, coldReads(10)}, {evicted, coldReads(11)}, {evicted, reads(99)}},
			diskFacts{fetchReads: 10, fetchableBytes: plenty}, outcome{fetches: "cb"}},
		{"a pinned segment is fetched without reads", [][]trait{{evicted}, {evicted, pinned}},
			diskFacts{fetchReads: 10, fetchableBytes: plenty}, outcome{fetches: "b"}},
		{"a segment that does not fit does not stop a smaller one",
			[][]trait{{evicted, coldReads(3), size(11)}, {evicted, coldReads(2)}, {evicted, coldReads(1)}},
			diskFacts{fetchReads: 1, fetchableBytes: 10}, outcome{fetches: "b"}},
		{"fetches stay within the limit", [][]trait{{}, {evicted, coldReads(1)}, {evicted, coldReads(1)}},
			diskFacts{fetchReads: 1, fetchableBytes: plenty, maxLocalBytes: 29}, outcome{fetches: "b"}},
		{"nothing is fetched below the watermark", [][]trait{{evicted, pinned}},
			diskFacts{shortageBytes: 1, fetchableBytes: plenty}, outcome{excessBytes: 1}},
		{"fetching can be turned off", [][]trait{{evicted, pinned, coldReads(99)}},
			diskFacts{fetchReads: -1, fetchableBytes: plenty}, outcome{}},
	} {
		plan := planMoves(segmentsWith(c.segments), c.disk)
		got := outcome{evictions: joinIDs(plan.evictions), unwanted: strings.Join(plan.unwanted, ""),
			fetches: joinIDs(plan.fetches), excessBytes: plan.excessBytes, needsUploads: plan.needsUploads}
		if got != c.want {
			t.Errorf("%s:\n got %+v\nwant %+v", c.name, got, c.want)
		}
	}
}

func TestPlanByRule(t *testing.T) {
	segment := func(id string, v verdict, reads uint64, cold, mayGo bool) segmentFacts {
		return segmentFacts{placement: placement{id: id, bytes: 10, reads: reads}, verdict: v, isCold: cold, isEvictable: mayGo}
	}
	segments := []segmentFacts{
		segment("a", kept, 5, false, true), segment("b", kept, 0, false, true), segment("c", undecided, 9, false, true),
		segment("d", released, 9999, false, true), segment("e", released, 0, false, false),
		segment("f", kept, 0, true, false), segment("g", kept, 0, true, false),
		segment("h", released, 9999, true, false), segment("i", undecided, 0, true, false),
	}
	for _, c := range []struct {
		limit, free  uint64
		evict, fetch string
	}{
		{0, plenty, "d", "gf"}, {60, plenty, "d", "g"}, {40, plenty, "d", ""}, {20, plenty, "dcb", ""},
		{0, 2*spareBytes + 10, "d", "g"}, {0, spareBytes + 20, "d", ""}, {0, spareBytes - 11, "dc", ""}, {plenty, 0, "dcba", ""},
	} {
		plan := planMoves(segments, diskFacts{hasRegionRule: true, maxLocalBytes: c.limit, freeBytes: c.free})
		if joinIDs(plan.evictions) != c.evict || joinIDs(plan.fetches) != c.fetch {
			t.Errorf("%+v: evicts %q and fetches %q", c, joinIDs(plan.evictions), joinIDs(plan.fetches))
		}
	}
}
