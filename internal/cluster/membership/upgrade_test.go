package membership

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// Waiting does not help if every member is upgraded and only the confirmation is missing.
func TestBlockerNamesMissingConfirmation(t *testing.T) {
	upgraded := Levels(func(uint64) (uint16, bool) { return identity.Level, true })
	for _, c := range []struct {
		from, to uint16
		want     string
	}{
		{maxAutoLevel, identity.Level, "scribe upgrade confirm"},
		{0, maxAutoLevel, "try again"},
		{0, identity.Level, "try again"}, // a new ledger
	} {
		older, why := upgraded.Blocker(raft.Membership{Level: c.from, Members: []raft.Member{{ID: 1}}}, c.to)
		if older || !strings.Contains(why, c.want) {
			t.Errorf("from level %d to %d: got %t, %q; want %q", c.from, c.to, older, why, c.want)
		}
	}
}
