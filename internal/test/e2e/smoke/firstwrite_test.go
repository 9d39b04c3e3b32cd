package smoke

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestFirstWriteFollowsAKeyRotation(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	s.Put("a", "one")
	before := s.VerifierKeys()[0]
	after := strings.TrimSpace(s.CLI(0, "signing", "rotate", "--overlap", "0s"))

	for name, key := range map[string]string{"old": before, "new": after} {
		c := e2e.VerifyingClient(t, s.URL(""), key, client.Options{})
		r, err := c.Put(t.Context(), name, []byte("v"), client.PutOptions{})
		if err != nil || r.Proven.Guarantee != client.Included {
			t.Errorf("with the %s key: got %+v, %v", name, r, err)
		}
	}
}

func TestFirstWriteToAnArchiveReaderIsRejected(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_POLICY_MIN_AGE=1h"}})
	s.Put("a", "one")
	s.Seal()
	s.Publish()
	archive := filepath.Join(t.TempDir(), "archive")
	testkit.NoError(t, os.CopyFS(archive, os.DirFS(filepath.Join(s.Dir, "cold"))))
	reader := e2e.Start(t, e2e.Options{Args: []string{"--read-only", "--bucket", archive}})

	c := e2e.VerifyingClient(t, reader.URL(""), s.VerifierKeys()[0], client.Options{})
	_, err := c.Put(t.Context(), "b", []byte("v"), client.PutOptions{})
	if !client.IsCode(err, "read_only") || errors.As(err, new(*client.OutcomeUnknownError)) {
		t.Errorf("got %v, want a definite read_only", err)
	}
}
