package httpapi

import (
	"net/http"
	"strings"
)

// isConsoleRequest reports whether r asks for a file of the web console. A browser also gets the
// console at /. The files are not part of the API, and are the same for every caller.
func (a *API) isConsoleRequest(r *http.Request, path string) bool {
	if a.opt.Console == nil || r.Method != http.MethodGet && r.Method != http.MethodHead {
		return false
	}
	return path == "/ui" || strings.HasPrefix(path, "/ui/") || path == "/" && prefersMediaType(r.Header, "text/html")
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
