package config

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestUsageDescribesEveryFlagInOneGroup(t *testing.T) {
	usage := Usage()
	unwrapped := strings.Join(strings.Fields(usage), " ")
	c := Default()
	for _, f := range schemaFields(&c) {
		if f.flag == "" {
			continue
		}
		if n := strings.Count(usage, "\n  --"+f.flag+" "); n != 1 {
			t.Errorf("--%s is listed %d times; name it once in flagGroups", f.flag, n)
		}
		if !strings.Contains(unwrapped, f.help) {
			t.Errorf("the description of --%s is missing", f.flag)
		}
	}
}

func TestUsageFitsTerminal(t *testing.T) {
	for paragraph := range strings.SplitSeq(Usage(), "\n\n") {
		if strings.HasPrefix(paragraph, "Examples:") {
			continue
		}
		if strings.Count(paragraph, "\n  --") > 15 {
			t.Errorf("divide this list of flags in flagGroups:\n%s", paragraph)
		}
		testkit.CheckFitsTerminal(t, "scribe-node", paragraph)
	}
}
