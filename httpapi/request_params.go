package httpapi

import (
	_ "embed"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

//go:embed openapi.yaml
var openAPIText string

// serveOpenAPI serves /v1/openapi.yaml.
func serveOpenAPI(c *call) error {
	c.resp.head.add("Content-Type", "application/yaml")
	c.resp.send(http.StatusOK, []byte(openAPIText))
	return nil
}

// cacheBuster is the parameter that some libraries add to every request. Every route ignores it.
const cacheBuster = "_"

// Limits for the names that a response repeats. X-Scribe-Ignored must fit in the 4 KiB that proxies
// allow for all headers.
const (
	maxUnknownParams    = 8
	maxUnknownNameBytes = 64 // before percent-encoding
)

// checkParams rejects a request to the ledger's data or administration that has a parameter which
// its route does not know. Ignoring a misspelled one would answer another question, or apply a write
// that the caller did not ask for. The other routes, which probes and scrapers use, list such
// parameters in X-Scribe-Ignored.
func (c *call) checkParams() error {
	rt := c.req.route
	unknown := c.req.findUnknownParams()
	if unknown == nil || rt.path == "" {
		return nil
	}

	isStrict := strings.HasPrefix(rt.path, "/v1/") || strings.HasPrefix(rt.path, "/verify/")
	if !isStrict {
		c.resp.w.Header().Set("X-Scribe-Ignored", strings.Join(unknown, ", "))
		return nil
	}

	c.body.unread = c.req.ContentLength != 0
	if _, err := parseQuery(c.req.rawQuery()); err != nil {
		// The unknown name may be only a consequence, as of an unescaped && in a filter.
		return err
	}
	return badRequest("this route does not support the query parameter " + unknown[0] + "; " + rt.adviseOn(unknown[0]))
}

// findUnknownParams returns the first parameters that the route does not know, redacted and
// percent-encoded. It does not allocate if there are none.
func (ri *requestInfo) findUnknownParams() (unknown []string) {
	for pair := range strings.SplitSeq(ri.rawQuery(), "&") {
		name, _, _ := strings.Cut(pair, "=")
		if plain, err := url.PathUnescape(name); err == nil {
			name = plain
		}
		if pair == "" || name == cacheBuster || slices.Contains(ri.route.params, name) {
			continue
		}

		name = access.Redact(name)
		name = url.PathEscape(name[:min(len(name), maxUnknownNameBytes)])
		if !slices.Contains(unknown, name) {
			unknown = append(unknown, name)
		}
		if len(unknown) == maxUnknownParams {
			break
		}
	}
	return unknown
}

// adviseOn returns what a caller should send instead of the unknown parameter name.
func (rt *route) adviseOn(name string) string {
	switch strings.ReplaceAll(strings.ToLower(name), "-", "_") {
	case "if_match", "if_none_match", "if_unchanged_since", "idempotency_key":
		return "send If-Match, If-None-Match and Idempotency-Key as headers"
	case "subject", "subject_id", "x_scribe_subject":
		if rt.writes {
			return "proxies log URLs, so send the subject in the header " + subjectHeader + ", or in a JSON body"
		}
	}

	if len(rt.params) == 0 {
		return "it takes none"
	}
	advice := "it takes " + strings.Join(rt.params, ", ")
	if slices.Contains(rt.params, "eq") {
		advice += "; send one eq for each field of the index, in order"
	}
	return advice
}
