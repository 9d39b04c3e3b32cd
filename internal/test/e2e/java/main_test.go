//go:build java

package java

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const gatewayDocument = "internal/server/gateway/openapi.yaml"

// quickJVM turns off the optimizing compiler, which costs a short run more than it saves.
const quickJVM = "-XX:TieredStopAtLevel=1"

func TestMain(m *testing.M) { e2e.Main(m) }

// runMaven runs a build that must succeed in dir.
func runMaven(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "mvn", append([]string{"--batch-mode", "--quiet"}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "MAVEN_OPTS="+quickJVM+" "+os.Getenv("MAVEN_OPTS"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("mvn %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// classPathOf returns the class path of a built project that has copied its dependencies.
func classPathOf(project string) string {
	return project + "/target/classes:" + project + "/target/dependency/*"
}
