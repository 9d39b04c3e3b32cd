//go:build java

package java

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestDefaultGatewayClient calls every route with the okhttp-gson client, which validates each response
// against the document. TestPaymentsExample covers the restclient library.
func TestDefaultGatewayClient(t *testing.T) {
	document, err := filepath.Abs(filepath.Join(e2e.Root, gatewayDocument))
	testkit.NoError(t, err)
	project := t.TempDir()
	testkit.NoError(t, os.CopyFS(project, os.DirFS("testdata/gatewayclient")))
	runMaven(t, project, "compile", "-Dgateway.document="+document)

	b := startBank(t)
	b.runAsAdmin("index", "add", "outcomes", "--prefix", "payments/", "--field", "outcome")
	gateway := b.startGateway("app", e2e.FreePorts(t, 1)[0])
	cmd := exec.Command("java", quickJVM, "-cp", classPathOf(project), "GatewayCalls", gateway.URL(""), b.File("app.key"))
	out, err := cmd.CombinedOutput()
	const want = `transfer applied
transfer applied_before
get 70 false
batch [0]
range [balances/ann, balances/bob, balances/shop]
history [balances/ann]
query [payments/1]
entries [payments/1]
`
	if err != nil || string(out) != want {
		t.Fatalf("the client ended with %v, and printed:\n%s\nwant:\n%s", err, out, want)
	}
}
