//go:build sdk

package sdk

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// An sdkErasure is the result of an erasure or a closing, or what its PlaintextError holds.
type sdkErasure struct {
	Count        int      `json:"count"` // of the versions in plaintext
	Keys         []string `json:"keys"`  // of the examples
	IsIncomplete bool     `json:"is_incomplete"`
	Receipt      string   `json:"receipt"`   // of an erasure
	IsClosed     bool     `json:"is_closed"` // the closing is complete
}

func erasureOf(plaintext client.Plaintext, receipt *client.ErasureReceipt, closure *client.TenantClosure) sdkErasure {
	out := sdkErasure{Count: plaintext.Count, IsIncomplete: plaintext.Incomplete != "", IsClosed: closure != nil && closure.Complete}
	for _, version := range plaintext.Examples {
		out.Keys = append(out.Keys, version.Key)
	}
	if receipt != nil {
		out.Receipt = string(receipt.JSON())
	}
	return out
}

func (g *goDriver) erase(ctx context.Context, subject client.Subject, r sdkRequest) (any, error) {
	receipt, err := g.c.EraseWithOptions(ctx, subject, client.EraseOptions{AcceptPlaintext: fieldOf[bool](r, "accept_plaintext")})
	if err != nil {
		return nil, err
	}
	return erasureOf(*receipt.Plaintext, receipt, nil), nil
}

func (g *goDriver) closeTenant(ctx context.Context, r sdkRequest) (any, error) {
	o := client.CloseTenantOptions{AcceptPlaintext: fieldOf[bool](r, "accept_plaintext")}
	closure, err := g.c.CloseTenantWithOptions(ctx, fieldOf[string](r, "name"), o)
	return erasureOf(closure.Plaintext, nil, &closure), err
}

// A plaintextCase is one situation after an erasure or a closing. The tenant always has a key without any
// subject too, which never counts.
type plaintextCase struct {
	name string
	// versions has a letter for each version of the person's key: s with the subject, and p without.
	versions string
	// edit, if set, changes the node's response to the erasure or the closing.
	edit func(response map[string]any)
	// isOnlyErasure indicates that a closing has no such situation.
	isOnlyErasure bool

	wantCount      int
	wantIncomplete bool
}

var plaintextCases = []plaintextCase{
	{name: "encrypted", versions: "ss"},
	{name: "before", versions: "ps", wantCount: 1},
	{name: "around", versions: "psp", wantCount: 2},
	{name: "no-count", versions: "s", wantIncomplete: true, edit: func(response map[string]any) { delete(response, "plaintext") }},
	{name: "failed", versions: "s", wantIncomplete: true, edit: func(response map[string]any) {
		response["plaintext"] = map[string]any{"count": 0, "examples": []any{}, "incomplete": "the store is down"}
	}},
	{name: "continued", versions: "ps", isOnlyErasure: true, wantCount: 1, edit: continueAt("0.0.")},
	{name: "continued-clean", versions: "s", isOnlyErasure: true, edit: continueAt("0.0.")},
	{name: "not-continued", versions: "s", isOnlyErasure: true, wantIncomplete: true, edit: continueAt("invalid")},
}

// continueAt returns the edit that imitates a busy node, which leaves the search to further requests. The
// cursor is position followed by the subject's id.
func continueAt(position string) func(map[string]any) {
	return func(response map[string]any) {
		response["plaintext"] = map[string]any{"count": 0, "examples": []any{}, "next": position + response["subject_id"].(string)}
	}
}

// sdkPlaintext checks which erasures and closings fail for the plaintext that they leave.
func sdkPlaintext(t *testing.T) {
	node := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	verify := []string{node.VerifierKey()}
	secret := newLedgerReader(t, client.Options{}, node.URL("")).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	admin := newLedgerReader(t, client.Options{Key: secret}, node.URL(""))

	forEachLanguage(t, func(t *testing.T, d *driver) {
		language := t.Name()[strings.LastIndex(t.Name(), "/")+1:]
		for _, c := range plaintextCases {
			endpoint := c.serve(t, node.URL(""))
			name := language + "-" + c.name

			d.open(sdkRequest{"verify": verify, "access_key": secret}, endpoint)
			key := c.write(t, admin, "people/"+name, name)
			for _, result := range c.run(d, sdkRequest{"op": "erase", "subject": name}, key) {
				if _, err := client.CheckErasureReceipt([]byte(result.Receipt), verify...); err != nil {
					t.Errorf("%s: the receipt: %v", c.name, err)
				}
			}
			if c.isOnlyErasure {
				continue
			}

			d.open(sdkRequest{"access_key": secret}, endpoint)
			_, err := admin.CreateTenant(t.Context(), name)
			testkit.NoError(t, err)
			key = c.write(t, admin, name, "ann")
			for _, result := range c.run(d, sdkRequest{"op": "close_tenant", "name": name}, key) {
				if !result.IsClosed {
					t.Errorf("%s: the closing is not complete", c.name)
				}
			}
		}
	})
}

// write writes the versions of the case in a folder, and returns the person's key.
func (c plaintextCase) write(t *testing.T, l *ledgerReader, folder, subject string) (key string) {
	_, err := l.Put(t.Context(), folder+"/settings", []byte("public"), client.PutOptions{})
	testkit.NoError(t, err)

	key = folder + "/profile"
	for _, kind := range c.versions {
		o := client.PutOptions{Subject: subject}
		if kind == 'p' {
			o = client.PutOptions{NoSubject: true}
		}
		_, err := l.Put(t.Context(), key, []byte("a name"), o)
		testkit.NoError(t, err)
	}
	return key
}

// run sends a request by default, and then accepting plaintext. It checks and returns both results.
func (c plaintextCase) run(d *driver, r sdkRequest, key string) []sdkErasure {
	d.t.Helper()
	var first, accepted sdkErasure
	if c.wantCount > 0 || c.wantIncomplete {
		first = d.wantError(r, "plaintext").Erasure
	} else {
		d.decode(r, &first)
	}
	d.decode(r.with("accept_plaintext", true), &accepted)

	results := []sdkErasure{first, accepted}
	wantKeys := slices.Repeat([]string{key}, c.wantCount)
	for _, got := range results {
		if got.Count != c.wantCount || got.IsIncomplete != c.wantIncomplete || !slices.Equal(got.Keys, wantKeys) {
			d.t.Errorf("%v: got %d versions of %q, and incomplete is %v", r, got.Count, got.Keys, got.IsIncomplete)
		}
	}
	return results
}

// serve returns the URL of the node, behind a proxy if the case edits responses.
func (c plaintextCase) serve(t *testing.T, nodeURL string) string {
	if c.edit == nil {
		return nodeURL
	}
	target, err := url.Parse(nodeURL)
	testkit.NoError(t, err)

	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		path := r.Request.URL.Path
		if !strings.HasSuffix(path, "/erase") && !strings.HasSuffix(path, "/close") {
			return nil
		}
		defer r.Body.Close()

		var response map[string]any
		if err := json.NewDecoder(r.Body).Decode(&response); err != nil {
			return err
		}
		c.edit(response)
		body, err := json.Marshal(response)
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.Header.Del("Content-Length")
		return err
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}
