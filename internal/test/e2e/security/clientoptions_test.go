package security

import (
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestEmptyAnswerLogCausesOneWarning(t *testing.T) {
	t.Parallel()
	node := e2e.Start(t, e2e.Options{})
	keys := e2e.Protect(t, node)
	keys.Add("shop", "--tenant", "shop")
	node.Put("shop/a", "1")
	proof := filepath.Join(t.TempDir(), "a.tlog-proof")
	verified, tenant := " --verifier-key "+node.VerifierKey(), " --access-key-file "+keys.File("shop")
	keys.MustRun(strings.Fields("verify shop/a --save " + proof + verified)...)
	for _, c := range []struct{ command, warning string }{
		{"get shop/a" + tenant + verified, ""},
		{"get shop/a --signed-answers" + verified, ""},
		{"range shop/" + tenant, "set --verifier-key"},
		{"range shop/" + verified, "set --signed-answers"},
		{"put shop/b 1" + tenant + verified, "no result rested on a signed answer"},
		{"verify --proof " + proof + verified, "has not asked a ledger"},
	} {
		log := filepath.Join(t.TempDir(), "answers.log")
		keys.Output.Reset()
		keys.MustRun(append(strings.Fields(c.command), "--answer-log", log)...)
		out := keys.Output.String()
		kept, _ := os.ReadFile(log) // A command that does not use the log does not create it.
		warnings := strings.Count(out, "warning: --answer-log has kept nothing")
		isKept := c.warning == "" && warnings == 0 && len(kept) > 0
		isWarned := c.warning != "" && warnings == 1 && strings.Contains(out, c.warning)
		if !isKept && !isWarned {
			t.Errorf("scribe %s kept %d bytes and printed %q, want the warning %q", c.command, len(kept), out, c.warning)
		}
	}
}

func TestGatewayKeyNamesItsFlag(t *testing.T) {
	t.Parallel()
	node := e2e.Start(t, e2e.Options{})
	keys := e2e.Protect(t, node)
	secret := keys.Add("shop", "--tenant", "shop")
	node.Put("shop/a", "1")
	gateway := httptest.NewServer(&httputil.ReverseProxy{Transport: testkit.ProxyTransport{}, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", node.Addr
		r.Out.Header.Set("Authorization", "Bearer "+secret)
	}})
	defer gateway.Close()
	for _, command := range []string{"get shop/a", "range shop/", "history shop/a", "export shop/"} {
		args := append(strings.Fields(command), "--endpoint", gateway.URL, "--verifier-key", node.VerifierKey())
		if _, err := keys.Scribe(args...); err == nil || !strings.Contains(err.Error(), "set --signed-answers") {
			t.Errorf("scribe %s: got %v, want the remedy", command, err)
		}
		keys.MustRun(append(args, "--signed-answers")...)
	}
}
