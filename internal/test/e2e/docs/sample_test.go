package docs

import (
	"strings"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func masterKeyFileOf(s *e2e.Process) e2e.MasterKeyFile {
	for _, variable := range s.Cmd.Env {
		if name, ok := strings.CutPrefix(variable, e2e.MasterKeyVariable); ok {
			return e2e.MasterKeyFile(name)
		}
	}
	s.T.Fatal("the node has no master key")
	return ""
}
