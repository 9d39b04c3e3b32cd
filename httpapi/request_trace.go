package httpapi

import (
	"net/http"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
)

// A requestTrace collects what Options.Trace learns about a sampled request. It is not pooled, because
// background work can keep the request's context.
type requestTrace struct {
	timeline timeline.Timeline
	record   func(timeline.Request)
}

// isTraced reports whether requests for the route can be sampled.
func (rt *route) isTraced() bool {
	if rt.public {
		// Anyone could fill the tracer's queue. These routes include the probes.
		return false
	}
	// A watch has no end to wait for, and a scrape is no caller's work.
	return rt.class != classWatch && rt.class != classMetrics
}

// beginTrace returns the trace of a sampled request, and a copy of r whose context has the timeline.
// For any other request, it returns nil and r.
func (a *API) beginTrace(rt *route, r *http.Request) (*requestTrace, *http.Request) {
	if a.opt.Trace == nil || !rt.isTraced() {
		return nil, r
	}
	traceparent := ""
	if values := r.Header["Traceparent"]; len(values) == 1 { // W3C Trace Context discards a repeated header
		traceparent = values[0]
	}
	record := a.opt.Trace(traceparent)
	if record == nil {
		return nil, r
	}

	t := &requestTrace{record: record}
	return t, r.WithContext(timeline.NewContext(r.Context(), &t.timeline))
}

// finishTrace passes a sampled request to the tracer. It omits a request that was not admitted, so that
// callers without an access key cannot fill the tracer's queue.
func (c *call) finishTrace(isAborted bool) {
	if c.trace == nil || c.rejected {
		return
	}
	// The method is the route's, because the request's can be any text.
	r := timeline.Request{Method: c.req.route.method, Route: pathTemplate(c.req.route.path), Status: c.resp.status,
		Code: c.resp.code, IsAborted: isAborted, Start: c.req.start}
	c.trace.timeline.Finish(&r)
	c.trace.record(r)
}
