package tier

import (
	"bytes"
	"testing"
)

func TestRegionRuleClassifyRange(t *testing.T) {
	for _, c := range []struct {
		prefixes, min, max string
		want               verdict
	}{
		{"us/", "a", "us", released}, {"us/", "us0", "z", released}, {"us/", "", "", released}, {"us/", "a", "z", undecided},
		{"us/", "us/1", "z", kept}, {"us/", "a", "us/", kept}, {"b,us/", "a", "us/1", kept}, {"b,us/", "a", "c", undecided},
		{"", "", "", kept},
	} {
		rule := RegionRule{Prefixes: bytes.Split([]byte(c.prefixes), []byte(","))}
		if got, _ := rule.classifyRange([]byte(c.min), []byte(c.max)); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestPlanByRule(t *testing.T) {
	const plenty = 1 << 40
	segment := func(id string, v verdict, reads uint64, cold, mayGo bool) classifiedSegment {
		return classifiedSegment{placement{id: id, bytes: 10, reads: reads}, v, cold, mayGo}
	}
	segments := []classifiedSegment{
		segment("a", kept, 5, false, true), segment("b", kept, 0, false, true), segment("c", undecided, 9, false, true),
		segment("d", released, 9999, false, true), segment("e", released, 0, false, false),
		segment("f", kept, 0, true, false), segment("g", kept, 0, true, false),
		segment("h", released, 9999, true, false), segment("i", undecided, 0, true, false),
	}
	ids := func(list []placement) (s string) {
		for _, p := range list {
			s += p.id
		}
		return s
	}
	for _, c := range []struct {
		limit, free  uint64
		evict, fetch string
	}{
		{0, plenty, "d", "gf"}, {60, plenty, "d", "g"}, {40, plenty, "d", ""}, {20, plenty, "dcb", ""},
		{0, 2*spareBytes + 10, "d", "g"}, {0, spareBytes + 20, "d", ""}, {0, spareBytes - 11, "dc", ""}, {plenty, 0, "dcba", ""},
	} {
		if evict, fetch := planByRule(segments, c.limit, c.free); ids(evict) != c.evict || ids(fetch) != c.fetch {
			t.Errorf("%+v: evicts %q and fetches %q", c, ids(evict), ids(fetch))
		}
	}
}
