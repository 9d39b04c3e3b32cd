package smoke

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A contract validates a node's requests and responses against the openapi.yaml that it serves.
type contract struct {
	t     *testing.T
	node  *e2e.Process
	proxy *e2e.Process // Prism in front of the node; nil for none
	doc   *openapi3.T
	seen  map[string]bool // "operation status" and "operation parameter"
}

func newContract(t *testing.T, s *e2e.Process) *contract {
	text := s.Get("/v1/openapi.yaml").WantStatus(200).Body
	doc, err := openapi3.NewLoader().LoadFromData(text)
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	// clients must tolerate new fields, but all current ones must be documented
	for _, schema := range doc.Components.Schemas {
		if len(schema.Value.Properties) > 0 {
			schema.Value.AdditionalProperties.Has = new(false)
		}
	}
	return &contract{t: t, node: s, proxy: startPrism(t, s, text), doc: doc, seen: make(map[string]bool)}
}

// route finds the operation for a request. Unlike the library's routers, it allows slashes in the
// last parameter.
func (c *contract) route(r *http.Request) (*routers.Route, map[string]string) {
	paths := slices.Sorted(maps.Keys(c.doc.Paths.Map())) // the short form sorts last
	for _, path := range paths {
		pattern := regexp.MustCompile("^" + strings.NewReplacer("{name}", "(?P<name>[^/]+)", "{", "(?P<", "}", ">.*)").Replace(path) + "$")
		item := c.doc.Paths.Value(path)
		if m := pattern.FindStringSubmatch(r.URL.EscapedPath()); m != nil && item.GetOperation(r.Method) != nil {
			return &routers.Route{Spec: c.doc, Path: path, PathItem: item, Method: r.Method, Operation: item.GetOperation(r.Method)},
				map[string]string{pattern.SubexpNames()[len(m)-1]: m[len(m)-1]}
		}
	}
	c.t.Fatalf("%s %s is not described", r.Method, r.URL)
	return nil, nil
}

// send sends "METHOD target [body]" and validates the request and the response against the
// document. The body is JSON unless headers set another type.
func (c *contract) send(status int, request string, headers ...string) *e2e.Response {
	c.t.Helper()
	method, rest, _ := strings.Cut(request, " ")
	target, body, _ := strings.Cut(rest, " ")
	if body != "" && !slices.Contains(headers, "Content-Type") {
		headers = append(headers, "Content-Type", "application/json")
	}
	r := httptest.NewRequest(method, target, nil)
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	route, params := c.route(r)
	op := route.Operation
	in := &openapi3filter.RequestValidationInput{Request: r, PathParams: params, Route: route,
		Options: &openapi3filter.Options{ExcludeRequestBody: true, AuthenticationFunc: openapi3filter.NoopAuthenticationFunc}}
	if status != 400 && status != 415 {
		c.check(request, openapi3filter.ValidateRequest(c.t.Context(), in))
		if body != "" {
			c.checkBody(request, op.RequestBody.Value.Content, r.Header, []byte(body))
		}
	}
	var a *e2e.Response
	switch {
	case op.OperationID == "watch" && status == 200:
		a = c.firstEvent(target, r.Header)
	case status == 302:
		var err error
		if a, err = c.node.Try(e2e.PlainClient(), method, target, nil, headers...); err != nil {
			c.t.Fatal(err)
		}
	case c.proxy != nil && prismMatches(in, status):
		a = c.proxy.Do(method, target, []byte(body), headers...)
		c.t.Logf("through Prism: %s %s", method, target)
		a.WantHeader("Sl-Violations", "")
	default:
		a = c.node.Do(method, target, []byte(body), headers...)
	}
	c.checkResponse(in, a.WantStatus(status))
	c.seen[fmt.Sprint(op.OperationID, " ", status)] = true
	for name := range r.URL.Query() {
		c.seen[op.OperationID+" "+name] = true
	}
	return a
}

func (c *contract) check(what string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Errorf("%s: %.600s", what, err)
	}
}

func (c *contract) checkResponse(in *openapi3filter.RequestValidationInput, a *e2e.Response) {
	c.t.Helper()
	c.check(a.What, openapi3filter.ValidateResponse(c.t.Context(), &openapi3filter.ResponseValidationInput{RequestValidationInput: in,
		Status: a.Status, Header: a.Header, Options: &openapi3filter.Options{IncludeResponseStatus: true, ExcludeResponseBody: true}}))
	responses := in.Route.Operation.Responses
	described := cmp.Or(responses.Status(a.Status), responses.Default()).Value
	for name := range a.Header { // includes X-Scribe-Ignored, since the walk sends no unknown parameters
		isOfEveryRoute := slices.Contains([]string{"X-Scribe-Role", "X-Scribe-Cluster", "X-Scribe-Busy"}, name)
		isDescribed := described.Headers[name] != nil || (isOfEveryRoute && strings.Contains(c.doc.Info.Description, name))
		if strings.HasPrefix(name, "X-Scribe-") && !isDescribed {
			c.t.Errorf("%s: %s: %s is not described", a.What, name, a.Header.Get(name))
		}
	}
	if a.Header.Get("X-Request-Id") == "" {
		c.t.Errorf("%s: no request id", a.What)
	}
	if len(a.Body) > 0 || len(described.Content) > 0 {
		c.checkBody(a.What, described.Content, a.Header, a.Body)
	}
}

// checkBody validates a body against the schema of its media type. NDJSON and events are validated
// line by line.
func (c *contract) checkBody(what string, content openapi3.Content, header http.Header, body []byte) {
	c.t.Helper()
	media := content.Get(header.Get("Content-Type"))
	if media == nil {
		c.t.Errorf("%s: Content-Type %q is not described", what, header.Get("Content-Type"))
		return
	}
	schema := media.Schema.Value
	for d := json.NewDecoder(bytes.NewReader(body)); !schema.Type.Is("string"); {
		var v any
		if err := d.Decode(&v); err != nil {
			c.t.Fatalf("%s: %v: %s", what, err, body)
		}
		if c.check(what, schema.VisitJSON(v)); !d.More() {
			return
		}
	}
}

// checkBatchResult checks what the schema BatchResult states only in its description: the exact
// response to a batch of checks, and that the schema has every field of a receipt.
func (c *contract) checkBatchResult(checksHeld *e2e.Response) {
	c.t.Helper()
	if !regexp.MustCompile(`^\{"count":0,"tree_size":\d+\}\s*$`).Match(checksHeld.Body) {
		c.t.Errorf("a batch of checks returned %s", checksHeld.Body)
	}
	schemas := c.doc.Components.Schemas
	for name := range schemas["BatchReceipt"].Value.Properties {
		if schemas["BatchResult"].Value.Properties[name] == nil {
			c.t.Errorf("BatchResult lacks the field %s of BatchReceipt", name)
		}
	}
}

// firstEvent returns the response to a watch, with the data of the first event as its body.
func (c *contract) firstEvent(target string, header http.Header) *e2e.Response {
	r, err := http.NewRequest("GET", c.node.URL(target), nil)
	if err != nil {
		c.t.Fatal(err)
	}
	r.Header = header
	a := &e2e.Response{T: c.t, What: "GET " + target}
	e2e.Eventually(c.t, func() string {
		resp, err := e2e.PlainClient().Do(r)
		if err != nil {
			c.t.Fatal(err)
		}
		defer resp.Body.Close()
		a.Status, a.Header, a.Body = resp.StatusCode, resp.Header, nil
		for lines := bufio.NewScanner(resp.Body); !bytes.HasPrefix(a.Body, []byte("{")) && lines.Scan(); {
			a.Body = []byte(strings.TrimPrefix(lines.Text(), "data: "))
		}
		if a.Status == http.StatusServiceUnavailable {
			return string(a.Body)
		}
		return ""
	})
	return a
}

// checkCoverage reports each documented success status and query parameter that the walk did not
// exercise.
func (c *contract) checkCoverage() {
	for _, item := range c.doc.Paths.Map() {
		for _, op := range item.Operations() {
			due := slices.DeleteFunc(slices.Collect(maps.Keys(op.Responses.Map())), func(status string) bool { return status >= "400" })
			for _, p := range op.Parameters {
				if p.Value.In == "query" {
					due = append(due, p.Value.Name)
				}
			}
			for _, what := range due {
				if !c.seen[op.OperationID+" "+what] {
					c.t.Errorf("the walk has not tried %s with %s", op.OperationID, what)
				}
			}
		}
	}
}

// startPrism starts Prism as a validating proxy for a node, if -prism is set.
func startPrism(t *testing.T, s *e2e.Process, document []byte) *e2e.Process {
	if *e2e.Prism == "" {
		return nil
	}
	file, port := filepath.Join(t.TempDir(), "openapi.yaml"), strconv.Itoa(e2e.FreePort(t))
	if err := os.WriteFile(file, document, 0o600); err != nil {
		t.Fatal(err)
	}
	p := &e2e.Process{T: t, Addr: "127.0.0.1:" + port, Log: &e2e.Output{}, Member: s.Member}
	p.Cmd = exec.CommandContext(t.Context(), *e2e.Prism, "proxy", file, s.URL(""), "--errors", "--host", "127.0.0.1", "--port", port)
	p.Cmd.Stdout, p.Cmd.Stderr = p.Log, p.Log
	if err := p.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Cmd.Wait() }) // killed with the test's context
	p.AwaitLine("Prism is listening")
	return p
}

// prismMatches reports whether Prism can validate a request: it must be well-formed, expect JSON
// and have only text without slashes in its path parameters.
func prismMatches(in *openapi3filter.RequestValidationInput, status int) bool {
	h, described := in.Request.Header, in.Route.Operation.Responses.Status(status)
	// Prism decodes a query as text before it forwards it, which alters other bytes.
	if query, _ := url.QueryUnescape(in.Request.URL.RawQuery); !utf8.ValidString(query) {
		return false
	}
	for _, value := range in.PathParams {
		if strings.ContainsAny(value, "/%") {
			return false
		}
	}
	return status != 400 && status != 415 && h.Get("Accept") == "" &&
		!strings.Contains(h.Get("Content-Type"), "/x-") &&
		(described == nil || described.Value.Content["application/json"] != nil)
}
