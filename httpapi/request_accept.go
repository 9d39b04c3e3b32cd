package httpapi

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// negotiate reports whether the client prefers one of the media types to JSON, and marks the
// response as varying by Accept.
func (rw *responseWriter) negotiate(media ...string) bool {
	rw.addVary("Accept")
	return prefersMediaType(rw.req.Header, media...)
}

// addVary adds a request header name to the response's Vary header.
func (rw *responseWriter) addVary(name string) {
	h := rw.w.Header()
	if before := h.Get("Vary"); before != "" {
		name = before + ", " + name
	}
	h.Set("Vary", name)
}

// prefersMediaType reports whether the Accept header (RFC 9110 §12.5.1) prefers one of the media
// types to JSON, which is the default. The header must name the type explicitly. The type must have
// a higher weight than JSON, or have the same weight and be listed first. If JSON is matched by a
// wildcard, only the wildcard's weight is used. Its position is ignored, because clients that send
// a wildcard have no preference.
func prefersMediaType(h http.Header, media ...string) bool {
	var best, json float64 // weights
	bestAt, jsonAt, jsonBy := 0, math.MaxInt, -1
	at := 0
	for _, line := range h["Accept"] {
		for item := range strings.SplitSeq(line, ",") {
			name, params, _ := strings.Cut(item, ";")
			name = strings.TrimSpace(name)
			at++
			// The most specific media range that matches JSON determines its weight.
			switch by := slices.IndexFunc([]string{"*/*", "application/*", "application/json"}, func(n string) bool {
				return strings.EqualFold(name, n)
			}); {
			case by > jsonBy:
				jsonBy, json = by, parseWeight(params)
				if by == 2 {
					jsonAt = at
				}
			case by < 0 && slices.ContainsFunc(media, func(m string) bool { return strings.EqualFold(name, m) }):
				if w := parseWeight(params); w > best {
					best, bestAt = w, at
				}
			}
		}
	}
	return best > json || (best > 0 && best == json && bestAt < jsonAt)
}

// parseWeight returns the q parameter, or 1 if there is none.
func parseWeight(params string) float64 {
	for param := range strings.SplitSeq(params, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(param), "=")
		if strings.EqualFold(name, "q") {
			q, err := strconv.ParseFloat(value, 64)
			if err != nil {
				return 0
			}
			return q
		}
	}
	return 1
}
