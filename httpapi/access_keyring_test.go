package httpapi

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// keyring maps the names of a protected ledger's access keys to their secrets. A name is a role,
// followed by "-own" if the key is restricted to the prefix "own/".
type keyring map[string]string

// protectModel creates an access key for every role.
func protectModel(t testing.TB, m *model) keyring {
	t.Helper()
	ring := keyring{}
	random := rand.NewChaCha8([32]byte{7})
	for _, role := range []access.Role{access.Admin, access.Reader, access.Writer, access.Auditor, access.Operator, access.Maintainer,
		access.Provisioner, access.Confirmer, access.Backup, access.Expirer, access.Monitor} {
		ring.addKey(t, m, random, access.Key{Name: string(role), Role: role})
		if role.CanHavePrefixes() {
			ring.addKey(t, m, random, access.Key{Name: string(role) + "-own", Role: role, Prefixes: []string{"own/"}})
		}
	}
	return ring
}

func (ring keyring) addKey(t testing.TB, m *model, random io.Reader, k access.Key) {
	t.Helper()
	secret, err := access.NewSecret(random)
	if err != nil {
		t.Fatal(err)
	}
	hash, err := access.HashSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	k.Secrets = []access.Secret{{SHA256: hash}}
	if err := m.ChangeKeys(context.Background(), "admin", func(table *access.Table) (access.Change, error) {
		return table.Add(k, "", time.Now())
	}); err != nil {
		t.Fatal(err)
	}
	ring[k.Name] = secret
}

// doRequest sends a request such as "GET /v1/range" directly to h. Headers have the form "Name:
// value".
func doRequest(h http.Handler, request, body string, headers ...string) reply {
	method, target, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, "/", strings.NewReader(body))
	r.RequestURI = target
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return reply{status: w.Code, header: w.Result().Header, body: w.Body.String()}
}

func bearer(secret string) string { return "Authorization: Bearer " + secret }
