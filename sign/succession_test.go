package sign

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
)

// TestManySuccessions alternates failovers with key replacements.
func TestManySuccessions(t *testing.T) {
	var s *State
	var all, entries []string
	random := rand.NewChaCha8([32]byte{})
	apply := func(c Change) string {
		key, err := NewKey(c.Origin, random)
		if err != nil {
			t.Fatal(err)
		}
		c.After, c.Keys = uint64(len(all)), []Public{{Verifier: key.Verifier()}}
		text, err := c.Sign(key)
		if err != nil {
			t.Fatal(err)
		}
		s, err = s.WithChange(text)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text)
		return text
	}
	apply(Change{Origin: "o", Cluster: "first", Reason: Founded})
	for i := range MaxSuccessions + 2 {
		cluster := fmt.Sprint(i)
		before, early := s.Generation(s.Cluster), s.Generation(cluster)
		apply(Change{Origin: NextOrigin("o", s.Origin, cluster), Cluster: cluster, Reason: Restored, Former: Former{s.Origin, 7, merkle.Hash{1}}})
		entries = append(entries, apply(Change{Origin: s.Origin, Cluster: cluster, Reason: Replaced}))
		if late := s.Generation(cluster); early <= before || late != early {
			t.Fatalf("generation %d is followed by %d, and with new keys by %d", before, early, late)
		}
		if i < MaxSuccessions && !slices.Equal(s.WithUnlisted(entries), all[1:]) {
			t.Fatalf("after %d fail-overs the changes are not all there, in order", i+1)
		}
	}
	if read, err := Decode(s.Encode()); err != nil || !read.Equal(s) || len(read.Successions) != MaxSuccessions {
		t.Errorf("%v, %d successions", err, len(s.Successions))
	}
}

func TestRetiredKeyNamesNoSuccessor(t *testing.T) {
	c := &Change{Origin: "o/1", Former: Former{"o", 7, merkle.Hash{1}}, Keys: []Public{{Verifier: "o/1+new"}}}
	trusted := []Public{{"o+retired", 5}, {"o+now", 0}, {"other+key", 0}}
	for by, want := range map[string]bool{"o+retired": false, "other+key": false, "o+now": true} {
		if _, ok := Succeed(trusted, c, []string{by}); ok != want {
			t.Errorf("signed by %s: %v", by, ok)
		}
	}
}
