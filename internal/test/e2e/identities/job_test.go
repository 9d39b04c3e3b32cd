//go:build identities

package identities

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A tokenIssuer signs the tokens of jobs, and publishes its key as a CI system does.
type tokenIssuer struct {
	t   *testing.T
	url string
	key *ecdsa.PrivateKey
}

var encode = base64.RawURLEncoding.EncodeToString

func startTokenIssuer(t *testing.T) *tokenIssuer {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	testkit.NoError(t, err)
	point, err := key.PublicKey.Bytes()
	testkit.NoError(t, err)

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path == "/keys" {
			fmt.Fprintf(w, `{"keys":[{"kty":"EC","crv":"P-256","x":%q,"y":%q}]}`, encode(point[1:33]), encode(point[33:]))
			return
		}
		fmt.Fprintf(w, `{"issuer":"http://%s","jwks_uri":"http://%[1]s/keys"}`, r.Host)
	}))
	t.Cleanup(server.Close)
	return &tokenIssuer{t, server.URL, key}
}

// sign returns a token that the page's role accepts, except for the changed claims.
func (i *tokenIssuer) sign(changes map[string]any) string {
	claims := map[string]any{"iss": i.url, "sub": "job-1", "aud": "scribe-orders", "repository_id": "4711",
		"iat": time.Now().Add(-2 * time.Hour).Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(claims, changes)
	payload, err := json.Marshal(claims)
	testkit.NoError(i.t, err)

	signed := encode([]byte(`{"alg":"ES256"}`)) + "." + encode(payload)
	hash := sha256.Sum256([]byte(signed))
	r, s, err := ecdsa.Sign(rand.Reader, i.key, hash[:])
	testkit.NoError(i.t, err)
	return signed + "." + encode(append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...))
}

// startVault gives the admin's shell a Vault server, and returns the variable with its address.
func (s *site) startVault() (variable string) {
	addr := e2e.FreeVaultAddress(s.t)
	server := s.command("vault", "server", "-dev", "-dev-no-store-token", "-dev-root-token-id=test-token", "-dev-listen-address="+addr)
	awaitPort(s.t, e2e.LaunchProgram(s.t, server), addr)

	variable = "VAULT_ADDR=http://" + addr
	s.env = append(s.env, variable, "VAULT_TOKEN=test-token")
	testkit.AwaitSuccess(s.t, func() error { return s.command("vault", "secrets", "list").Run() })
	return variable
}

func TestJobExchangesTokenForCertificate(t *testing.T) {
	t.Parallel()
	s, issuer := startSite(t, "docs/operations/identities.md"), startTokenIssuer(t)
	s.examples = append(s.examples, "https://ci.example.com", issuer.url)
	job := newShell(t, s.startVault(), "SCRIBE_ENDPOINT=https://"+s.addr, "SCRIBE_CA_FILE="+s.file("certs/ca.pem"))
	s.run(s.block("job-setup"))
	s.restartNode(s.block("job-settings"))
	s.run("scribe put other/1 secret", "scribe checkpoint --verifier-key > "+job.file("ledger.pub"))
	renew, use := s.block("job-renew"), s.block("job-use")

	for reason, claims := range map[string]map[string]any{
		"invalid audience":      {"aud": "another-service"},
		`claim "repository_id"`: {"repository_id": "4712"},
		"token is expired":      {"exp": time.Now().Add(-time.Hour).Unix()},
	} {
		e2e.SaveText(t, job.file("job.jwt"), issuer.sign(claims))
		job.wantFailure(reason, renew)
		job.run("test ! -e orders.pem")
	}
	job.wantFailure("certificate required", "scribe get orders/1")

	e2e.SaveText(t, job.file("job.jwt"), issuer.sign(nil))
	if out := job.run(renew, use); !strings.Contains(out, "paid") {
		t.Errorf("the job did not read its write: %s", out)
	}
	s.wantWriter("orders/1", "orders")
	job.wantFailure("forbidden", use, "scribe get other/1")
	job.wantFailure("forbidden", use, "scribe put other/1 changed")

	// At a renewal, the previous Vault token has ended but is still in the environment.
	job.run(renew, "cp orders.pem old.pem", "vault token revoke -self", renew, use, "! cmp -s orders.pem old.pem")

	// The job can get neither another name nor more time.
	for _, name := range []string{"admin", "localhost", "admin@orders", "admin.orders"} {
		job.wantFailure("not allowed by this role", strings.ReplaceAll(renew, "common_name=orders", "common_name="+name))
	}
	job.run(strings.ReplaceAll(renew, "common_name=orders", "common_name=orders ttl=24h"), use)
	cert, err := tls.LoadX509KeyPair(job.file("orders.pem"), job.file("orders.pem"))
	testkit.NoError(t, err)
	if left := time.Until(cert.Leaf.NotAfter); left > 15*time.Minute {
		t.Errorf("the certificate lasts %v", left)
	}

	s.run("scribe key revoke orders")
	job.wantFailure("does not match an access key", renew, use)
}
