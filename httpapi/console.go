package httpapi

import "net/http"

// serveConsole serves /ui and the files under it.
func (h healthHandler) serveConsole(c *call) error {
	if h.opt.Console == nil {
		return noRoute()
	}
	path, _ := splitTarget(c.req.Request)
	file := h.opt.Console(path)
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
