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

// paramsOf returns the query parameters of a route, including the parameters that the route
// explicitly rejects. Handlers never see other parameters. A test compares this list with
// openapi.yaml, so every parameter that works is documented.
func paramsOf(method, path string) []string {
	const (
		fresh      = " consistency max_staleness"
		version    = " seq as_of_seq as_of_time"
		conditions = " from_time to_time op where filter unreadable_times unreadable_paths json subject_id"
		filters    = " prefix keys_only" + conditions
		proofs     = " wait since prove view"
		page       = " limit cursor"
	)
	if method == http.MethodHead {
		method = http.MethodGet
	}
	return strings.Fields(map[string]string{
		"GET /v1/kv/*key":                    "proof stored" + version + fresh,
		"POST /v1/get":                       "as_of_seq as_of_time json max_value_size" + fresh,
		"PUT /v1/kv/*key":                    proofs,
		"PUT /v1/erasable/*key":              proofs,
		"DELETE /v1/kv/*key":                 proofs,
		"POST /v1/batch":                     proofs,
		"POST /v1/admin/keystore/loss":       "dry_run whole_store",
		"POST /v1/stream":                    "stop_on_error" + proofs,
		"GET /v1/history/*key":               "before reverse values as_of_seq as_of_time" + conditions + page + fresh,
		"GET /v1/range":                      "start end reverse as_of_seq as_of_time index_rows" + filters + page + fresh,
		"GET /v1/index":                      fresh,
		"GET /v1/index/:name":                "eq from to history uncovered reverse as_of_seq as_of_time" + filters + page + fresh,
		"GET /v1/entries":                    "from stored index_rows" + filters + page + fresh,
		"GET /v1/watch":                      "from until whole_batches erasures expiries cursor stored index_rows" + filters + fresh,
		"GET /verify/*key":                   version + fresh,
		"GET /v1/proof/consistency":          "from to" + fresh,
		"GET /v1/proof/latest/*key":          "as_of since tail value" + version + fresh,
		"POST /v1/proof/extract":             fresh,
		"GET /v1/proof/changes":              "prefix from at_least as_of_time view" + fresh,
		"POST /v1/proof/state":               fresh + " following",
		"GET /v1/proof/history/*key":         "as_of limit" + version + fresh,
		"GET /v1/proof/erasure/:id":          fresh,
		"POST /v1/proof/erasure":             fresh,
		"POST /v1/subjects/records":          "keys_only json indexed_only plaintext_keys" + page + fresh,
		"GET /v1/admin/subjects":             "held" + page + fresh,
		"GET /v1/proof/access":               "if_limited" + fresh,
		"GET /v1/audits":                     fresh,
		"POST /v1/proof/answer":              fresh + " values ledger_tree",
		"GET /v1/proof/range":                "prefix start end as_of as_of_seq as_of_time compact" + page + fresh,
		"GET /v1/proof/evidence":             "extract total prefix start end history values as_of_time from_time to_time",
		"GET /v1/proof/index/:name":          "extract total eq from to history values as_of as_of_seq as_of_time limit reverse start end supplement view current" + fresh,
		"GET /checkpoint":                    "current as_of_time" + fresh,
		"GET /checkpoint/key/changes":        fresh,
		"GET /tile/*tile":                    fresh,
		"GET /v1/admin/debug/:part":          "seconds",
		"GET /cluster/relay/*target":         "seconds probe_keys",
		"GET /health":                        "probe_keys",
		"GET /v1/admin/tail/:cluster":        "from",
		"GET /v1/admin/reconcile":            "from key",
		"GET /v1/admin/tenants":              page + fresh,
		"POST /v1/admin/tenants/:name/close": "cursor",
		"GET /v1/admin/keys":                 fresh,
		"POST /v1/admin/compact":             "full",
		"POST /v1/admin/stores/take":         "discard_former",
		"POST /v1/admin/checklist":           "mark",
		"POST /v1/admin/tier":                "evict",
	}[method+" "+path])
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
		return p.value == "" || (strings.EqualFold(p.value, "put") && ri.route.path == "/v1/proof/range")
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
