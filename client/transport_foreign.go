package client

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/merkle"
)

// A gateway can respond in the ledger's place with a sign-in or maintenance page and status 200. Parsed as
// a proof, such a page would be a violation, and parsed as a receipt, it could be a success. So the
// dispatcher first checks that a successful response has the form of its route. The check is loose on
// purpose: a forgery only has to resemble a response to be verified, and then rejected as a violation.

// A responseForm reports whether a response resembles one of a route. body is nil if the caller streams it.
type responseForm func(h http.Header, body []byte) bool

// responseForms has the form of each route, by a prefix of its method and path, or of its path alone.
// The first match applies. docs/reference/proofs.md describes the forms.
var responseForms = []struct {
	prefix string
	form   responseForm
}{
	{"GET /v1/kv/", hasHeader("X-Scribe-Seq")},
	{watchPath, hasHeader("X-Scribe-From")},
	{"/v1/proof/answer", isBinary},
	{"/v1/proof/state", isBinary},
	{"/tile/", isBinary},
	{"/v1/proof/", hasField("checkpoint", "segments", "proof", "to_root", "first_proof", "claim", "subject_id", "erasures")},
	{"/verify/", hasField("record", "ledger", "leaf_hash")},
	{"/checkpoint/key/changes", hasField("changes")},
	{"/checkpoint/key", matches(`\+[0-9a-f]{8}\+`)},
	{"/checkpoint", matches(`^.*\n[0-9]+\n[A-Za-z0-9+/]{40}|\n— \S+ [A-Za-z0-9+/]{80}`)},

	{"/v1/kv/", hasField("seq")},
	{"/v1/erasable/", hasField("seq")},
	{batchPath, hasField("first_seq", "tree_size")},
	{transfersPath, hasField("outcome", "results")},
	{termsPath, hasField("terms")},
	{streamPath, hasField("seq", "first_seq", "tree_size", "detail")},
	{"/v1/idempotency/", hasField("first_seq")},
	{getPath, hasField("entries")},
	{"/v1/history/", hasField("entries")},
	{"/v1/range", hasField("entries")},
	{"/v1/entries", hasField("entries")},
	{"/v1/accounts", hasField("books", "records")},
	{"/v1/index", hasField("entries", "indexes")},
	{"/v1/subjects/", hasField("entries", "erased")},
	{auditsPath, hasField("audits")},
	{"/v1/whoami", hasField("protected")},

	{"DELETE /v1/admin/", hasField("name")},
	{"/v1/admin/backup", hasType("application/x-tar")},
	{"/v1/admin/keystore/backup", hasType(mediaNDJSON)},
	{"/v1/admin/tail/", hasType("application/octet-stream")},
	{"/v1/admin/keystore/rotate", hasField("version")},
	{"/v1/admin/keystore/", hasField("restored", "destroyed", "whole_store")},
	{"/v1/admin/subjects/plaintext", hasField("count")},
	{"/v1/admin/subjects", hasField("subject_id", "subjects")},
	{tenantsPath, hasField("tenants", "prefixes", "erased")},
	{expiryPath, hasField("tenants", "paused")},
	{revocationsPath, hasField("results")},
	{keysPath, hasField("keys", "role")},
	{"/v1/admin/indexes", hasField("fields")},
	{"/v1/admin/signing/", hasField("seq")},
	{"/v1/admin/seal", hasField("segments")},
	{"/v1/admin/compact", hasField("segments")},
	{"/v1/admin/scrub", hasField("segments")},
	{"/v1/admin/tier", hasField("published")},
	{"/v1/admin/stores", hasField("stores")},
	{"/v1/admin/checklist", hasField("remaining")},
	{"/v1/admin/failback", hasField("cluster_id")},
	{"/v1/admin/reconcile", hasField("claims", "first_seq")},
	{"/cluster/relay/", isNotHTML},
	{"/cluster/", hasField("members", "leader", "node_id", "cluster_id", "survivors")},
	{"/health", hasField("node_id")},
}

// emptyRoutes can respond with 204.
var emptyRoutes = map[string]bool{"GET /v1/proof/access": true, "POST " + auditsPath: true, "POST /v1/admin/backup/complete": true}

// checkForm returns a *ProtocolError if a is a success that is not a ledger's response to r.
func (r *call) checkForm(a *response) error {
	path, _, _ := strings.Cut(r.target, "?")
	if a.status/100 != 2 || hasLedgerForm(r.method, path, a) {
		return nil
	}
	return &ProtocolError{Path: path, Problem: fmt.Sprintf("not a ledger's response (status %d, content type %.100q): "+
		"check the endpoint %s, and whether a gateway wants a sign-in or is in maintenance", a.status, a.header.Get("Content-Type"), a.endpoint)}
}

func hasLedgerForm(method, path string, a *response) bool {
	route := method + " " + path
	switch {
	case a.status == http.StatusNoContent:
		return emptyRoutes[route]
	case strings.HasPrefix(a.header.Get("Content-Type"), "application/vnd.scribe."):
		return true
	}
	for _, f := range responseForms {
		if strings.HasPrefix(route, f.prefix) || strings.HasPrefix(path, f.prefix) {
			return f.form(a.header, a.body)
		}
	}
	return isNotHTML(a.header, a.body) // Client.Ping and Client.Document have no other form.
}

func hasHeader(name string) responseForm {
	return func(h http.Header, _ []byte) bool { return h.Get(name) != "" }
}

func hasType(mediaType string) responseForm {
	return func(h http.Header, _ []byte) bool { return strings.HasPrefix(h.Get("Content-Type"), mediaType) }
}

func isNotHTML(h http.Header, body []byte) bool { return !hasType("text/html")(h, body) }

func matches(pattern string) responseForm {
	compiled := regexp.MustCompile(pattern)
	return func(_ http.Header, body []byte) bool { return compiled.Match(body) }
}

// hasField returns the form of a JSON object with one of the fields. The object can be malformed.
func hasField(names ...string) responseForm {
	return func(_ http.Header, body []byte) bool {
		if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
			return false
		}
		for _, name := range names {
			if bytes.Contains(body, []byte(`"`+name+`"`)) {
				return true
			}
		}
		return false
	}
}

// isBinary reports whether a response is neither text nor an image.
func isBinary(h http.Header, body []byte) bool {
	if hasType("text/html")(h, body) || hasType("image/")(h, body) {
		return false
	}
	isControl := func(r rune) bool { return r < '\t' }
	// A tile of a few hashes often has no control character, but is practically never valid UTF-8.
	isHashes := func() bool { return len(body)%merkle.HashSize == 0 && !utf8.Valid(body) }
	return bytes.ContainsFunc(body, isControl) || isHashes()
}
