//go:build java

package java

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestNodeClient generates the default Java client from the document that a node serves, builds it
// with the generator's own pom.xml, and calls the node with it.
func TestNodeClient(t *testing.T) {
	const (
		generatorVersion = "7.27.0"
		dependencyPlugin = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0"
	)
	node := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	dir := t.TempDir()
	document := e2e.SaveText(t, filepath.Join(dir, "openapi.yaml"), string(node.Get("/v1/openapi.yaml").WantStatus(200).Body))
	runJava := func(args ...string) string {
		t.Helper()
		var stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), "java", append([]string{quickJVM, "-Djava.io.tmpdir=" + dir}, args...)...)
		cmd.Dir = dir
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
		}
		return string(out)
	}

	runMaven(t, dir, dependencyPlugin+":copy", "-DoutputDirectory="+dir,
		"-Dartifact=org.openapitools:openapi-generator-cli:"+generatorVersion)
	runJava("-jar", "openapi-generator-cli-"+generatorVersion+".jar", "generate", "-g", "java", "-i", document)
	runMaven(t, dir, "compile", dependencyPlugin+":copy-dependencies")

	const want = `paid: 3 entries, balances [-70, 70]
retried: 3 entries, balances [-70, 70]
overdraft: 409 bound_violated
checks: 0 entries, after the payment: true
get: -70
get many: [accounts/shop=70, absent, orders/1=one book of ann]
range: [accounts/ann=-70, accounts/shop=70]
range: [orders/1=one book of ann]
subject with a missing key: false
`
	// The caller runs from source, because the generator's pom.xml compiles for Java 8.
	caller, err := filepath.Abs("testdata/nodeclient/NodeCalls.java")
	testkit.NoError(t, err)
	got := runJava("-cp", classPathOf(dir), caller, node.URL(""))
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
