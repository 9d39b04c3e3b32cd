package httpapi

import (
	"cmp"
	"net/http"
	"strings"
)

// homePage is the HTML page served at / to browsers if there is no console. It has no scripts and
// loads no resources.
const homePage = `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Scribe Ledger</title>
<style>body{font:16px/1.5 system-ui,sans-serif;max-width:44rem;margin:3rem auto;padding:0 1rem}
code,pre{font:14px/1.5 ui-monospace,monospace}pre{background:#8881;padding:.8rem;overflow:auto}</style></head>
<body><h1>Scribe Ledger</h1>
<p>An append-only key-value ledger: committed entries are never changed or lost, and every entry can be verified.</p>
<pre>curl -X PUT --data-binary 'hello' http://HOST/v1/kv/greeting
curl http://HOST/v1/kv/greeting
curl http://HOST/verify/greeting</pre>
<ul>
<li><a href="./health">/health</a>, <a href="./cluster/status">/cluster/status</a>, <a href="./metrics">/metrics</a>
<li><a href="./v1/range">/v1/range</a>: keys and values in key order
<li><a href="./v1/entries">/v1/entries</a>: entries in the order they were written
<li><a href="./v1/manifest">/v1/manifest</a>, <a href="./v1/segments">/v1/segments</a>: sealed segments
<li><a href="./v1/openapi.yaml">/v1/openapi.yaml</a>: all routes
</ul></body></html>
`

// getHome serves /, which identifies the server and lists its routes.
func (h healthHandler) getHome(c *call) error {
	prefix := pathPrefix(c.req.Header)
	if c.resp.negotiate("text/html") {
		c.resp.head.add("Content-Type", "text/html; charset=utf-8")
		c.resp.head.add("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'")
		c.resp.send(http.StatusOK, []byte(strings.ReplaceAll(homePage, `href=".`, `href="`+cmp.Or(prefix, "."))))
		return nil
	}
	routes := make(map[string]string, len(h.homeLinks))
	for name, path := range h.homeLinks {
		routes[name] = prefix + path
	}
	s := h.backend.Status.Status()
	return c.resp.encodeJSON(http.StatusOK, struct {
		Name      string            `json:"name"`
		Version   string            `json:"version,omitempty"`
		NodeID    uint64            `json:"node_id"`
		ClusterID string            `json:"cluster_id"`
		Routes    map[string]string `json:"routes"`
	}{"Scribe Ledger", h.opt.Version, s.NodeID, s.ClusterID, routes})
}

// pathTemplate returns a router's path with its parameters in braces, as in /v1/kv/{key}.
func pathTemplate(path string) string {
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if name := strings.TrimLeft(segment, ":*"); name != segment {
			segments[i] = "{" + name + "}"
		}
	}
	return strings.Join(segments, "/")
}

// pathPrefix returns the path under which a proxy exposes this server, from X-Forwarded-Prefix.
// Anything other than a plain path is ignored, so that links cannot lead to another host.
func pathPrefix(h http.Header) string {
	lines := h["X-Forwarded-Prefix"]
	if len(lines) != 1 {
		return ""
	}
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~%/"
	prefix := strings.TrimRight(lines[0], "/")
	if !strings.HasPrefix(prefix, "/") || strings.Contains(prefix, "//") || strings.Trim(prefix, plain) != "" {
		return ""
	}
	return prefix
}

// isConsoleRequest reports whether r asks for a file of the web console. A browser also gets the
// console at /. The files are not part of the API, and are the same for every caller.
func (a *API) isConsoleRequest(r *http.Request, path string) bool {
	if a.opt.Console == nil || (r.Method != http.MethodGet && r.Method != http.MethodHead) {
		return false
	}
	return path == "/ui" || strings.HasPrefix(path, "/ui/") || (path == "/" && prefersMediaType(r.Header, "text/html"))
}

// serveConsole serves a request for which isConsoleRequest is true.
func (a *API) serveConsole(c *call) error {
	path := c.req.rawKey
	if path == "/" {
		c.resp.addVary("Accept")
		// The page's relative links would fail if the proxy's path had no trailing slash.
		if prefix := pathPrefix(c.req.Header); prefix != "" {
			c.resp.head.add("Location", prefix+"/ui")
			c.resp.send(http.StatusFound, nil)
			return nil
		}
		path = "/ui"
	}
	file := a.opt.Console(path)
	if file == nil {
		return noRoute()
	}
	file.ServeHTTP(handlerWriter{&c.resp}, c.req.Request)
	return nil
}

// handlerWriter sends the response of an http.Handler with the usual deadlines and accounting. The
// handler must call WriteHeader.
type handlerWriter struct{ *responseWriter }

func (w handlerWriter) Header() http.Header    { return w.w.Header() }
func (w handlerWriter) WriteHeader(status int) { w.writeHeader(status) }
