package backup

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/archive"
)

func TestRestoreRejectsUnknownLevel(t *testing.T) {
	state, err := archive.WithLevel(&manifest.State{ClusterID: "ledger"}, identity.Level+1)
	testkit.NoError(t, err)
	p := &archive.Published{State: state}
	// Without a store and a file system, any step before the check would panic.
	_, stageErr := Stage(t.Context(), nil, p, RestoreOptions{})
	for _, err := range []error{stageErr, datadir.CheckRestore(&datadir.Options{}, p, &identity.Record{})} {
		if err == nil || !strings.Contains(err.Error(), "feature level") {
			t.Errorf("got %v, want an error about the level", err)
		}
	}

	state, err = archive.WithLevel(state, 8)
	testkit.NoError(t, err)
	if len(state.Settings) > 0 {
		t.Errorf("level 8 has the settings %v", state.Settings)
	}
}
