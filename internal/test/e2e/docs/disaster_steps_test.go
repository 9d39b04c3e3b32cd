package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestDisasterPageHasEveryStep(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(e2e.Root, disasterPage))
	testkit.NoError(t, err)

	page := strings.Join(strings.Fields(string(text)), " ")
	for _, step := range checklist.Steps() {
		commands := []string{step.Command}
		if step.Mark != "" {
			commands = append(commands, "scribe disaster done "+step.Mark)
		}
		for _, command := range commands {
			if !strings.Contains(page, command) {
				t.Errorf("the page lacks %q, of the step %s", command, step.Name)
			}
		}
	}
}
