package security

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestCoreDumpsNeedSetting(t *testing.T) {
	t.Parallel()
	// The limits of the test decide what the node can inherit.
	var inherited unix.Rlimit
	testkit.NoError(t, unix.Getrlimit(unix.RLIMIT_CORE, &inherited))
	for setting, wantMax := range map[string]uint64{"false": 1, "true": inherited.Max} {
		s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_NODE_CORE_DUMPS=" + setting}})
		var got unix.Rlimit
		testkit.NoError(t, unix.Prlimit(s.Pid(), unix.RLIMIT_CORE, nil, &got))
		// A node that cannot raise a hard limit of 0 makes itself undumpable instead.
		if got.Max != wantMax && got.Max != 0 {
			t.Errorf("with node.core_dumps = %s, the limit is %+v", setting, got)
		}
	}
}
