package prefixset

import (
	"slices"
	"strings"
	"testing"
)

func TestSetCoversEachKeyOnce(t *testing.T) {
	s := Of("b/x/", "c/", "b/", "b/y", "c/")
	for key, want := range map[string]string{"a": "", "b": "", "b/": "b/", "b/z": "b/", "b0": "", "c/1": "c/", "d": ""} {
		var got string
		if i, isFound := s.Find(key); isFound {
			got = s[i]
		}
		if got != want {
			t.Errorf("%q has the prefix %q in %q, want %q", key, got, s, want)
		}
	}
}

func TestWidenShortensOnlyAsFarAsNeeded(t *testing.T) {
	for given, want := range map[string]Set{
		"accounts/ bank/ fees/ transfers/":     {"accounts/", "bank/", "fees/", "transfers/"},
		"eur/a/ eur/b/ eur/t/ usd/a/ usd/t/":   {"eur/", "usd/"},
		"ann/t/ bob/t/ cid/t/ dan/t/ eve/t/ x": {""},
	} {
		if got := Of(strings.Fields(given)...).Widen(); !slices.Equal(got, want) {
			t.Errorf("%s gives %q, want %q", given, got, want)
		}
	}
}
