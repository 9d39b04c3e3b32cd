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

// checkSelectors rejects a parameter that selects or orders entries on some routes if it is sent to
// a list that does not support it, and ignoring it would answer a different question.
func (ri *requestInfo) checkSelectors(q *query) error {
	known := ri.route.params
	for _, p := range q.params {
		switch p.name {
		case "reverse", "prefix", "start", "end", "from", "to", "before", "seq", "as_of", "as_of_seq", "as_of_time",
			"from_time", "to_time", "op", "where", "filter", "subject", "subject_id":
		default:
			continue
		}
		isList := slices.Contains(known, "limit") || slices.Contains(known, "cursor") || slices.Contains(known, "json") ||
			slices.Contains(known, "history")
		if isList && !slices.Contains(known, p.name) && !ri.selectsAll(p) {
			return badRequest("this route does not support the query parameter " + p.name + "; it takes " + strings.Join(known, ", "))
		}
	}
	return nil
}

// selectsAll reports whether a selector that the route does not support would have no effect.
func (ri *requestInfo) selectsAll(p param) bool {
	switch p.name {
	case "reverse":
		return slices.Contains([]string{"", "0", "false", "no", "off"}, strings.ToLower(p.value))
	case "from":
		return p.value == "" || p.value == "0"
	case "op":
		return p.value == "" || (strings.EqualFold(p.value, "put") && ri.route.onlyPuts)
	case "prefix":
		key, err := url.PathUnescape(ri.rawKey)
		return p.value == "" || (err == nil && strings.HasSuffix(ri.route.path, "*key") && strings.HasPrefix(key, p.value))
	}
	return p.value == ""
}

// checkWriteParams rejects a query parameter that was meant to restrict a write. Ignoring it would
// apply a write that the caller did not ask for, and that cannot be undone.
func (ri *requestInfo) checkWriteParams(q *query) error {
	for _, p := range q.params {
		switch name := strings.ReplaceAll(strings.ToLower(p.name), "-", "_"); name {
		case "if_match", "if_none_match", "if_unchanged_since", "idempotency_key":
			header := ri.Header.Get(strings.ReplaceAll(name, "_", "-"))
			if p.value == "" || strings.Trim(p.value, `"`) == strings.Trim(header, `"`) {
				continue // it asks for nothing beyond the headers
			}
			return badRequest("a write does not support the query parameter " + p.name +
				"; send If-Match, If-None-Match and Idempotency-Key as headers")
		case "subject", "subject_id", "x_scribe_subject":
			return badRequest("a write does not support the query parameter " + p.name +
				", because proxies log URLs; send the subject in the header " + subjectHeader + ", or in a JSON body")
		}
	}
	return nil
}

// Limits for X-Scribe-Ignored, which must fit in the 4 KiB that proxies allow for all headers.
const (
	maxIgnored      = 8
	maxIgnoredBytes = 64 // per name, before percent-encoding
)

// reportIgnoredParams lists the query parameters that the route does not recognize in the
// X-Scribe-Ignored header. Error responses keep this header. It does not allocate if all parameters
// are recognized.
func (rw *responseWriter) reportIgnoredParams() {
	var ignored []string
	for n, rest := 0, rw.req.rawQuery(); rest != "" && n < maxParams && len(ignored) < maxIgnored; n++ {
		var name string
		name, rest, _ = strings.Cut(rest, "&")
		name, _, _ = strings.Cut(name, "=")
		if plain, err := url.PathUnescape(name); err == nil {
			name = plain
		}
		if name == "" || slices.Contains(rw.req.route.params, name) {
			continue
		}
		name = access.Redact(name)
		if name = url.PathEscape(name[:min(len(name), maxIgnoredBytes)]); !slices.Contains(ignored, name) {
			ignored = append(ignored, name)
		}
	}
	if ignored != nil {
		rw.w.Header().Set("X-Scribe-Ignored", strings.Join(ignored, ", "))
	}
}
