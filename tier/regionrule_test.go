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
