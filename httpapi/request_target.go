package httpapi

import (
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/percent"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

// splitTarget returns the raw path and query of a request. It uses the request line as it was sent,
// because URL.Path does not distinguish "/" from "%2F". An in-process request has no request line,
// so its encoded URL is used instead.
func splitTarget(r *http.Request) (path, query string) {
	target := r.RequestURI
	if target == "" {
		target = r.URL.RequestURI()
	}
	if target != "" && target[0] != '/' {
		// Absolute form (RFC 9112 §3.2.2): the path starts at the first slash after the authority.
		if _, rest, ok := strings.Cut(target, "://"); ok {
			at := strings.IndexAny(rest, "/?")
			switch {
			case at < 0:
				target = "/"
			case rest[at] == '?':
				target = "/" + rest[at:]
			default:
				target = rest[at:]
			}
		}
	}
	path, query, _ = strings.Cut(target, "?")
	return path, query
}

// appendUnescaped percent-decodes s once and appends the result to dst. "+" is not decoded. ok is
// false if a "%" is not followed by two hex digits.
func appendUnescaped(dst []byte, s string) (_ []byte, ok bool) {
	for {
		at := strings.IndexByte(s, '%')
		if at < 0 {
			return append(dst, s...), true
		}
		if at+2 >= len(s) {
			return dst, false
		}
		hi, okHi := unhex(s[at+1])
		lo, okLo := unhex(s[at+2])
		if !okHi || !okLo {
			return dst, false
		}
		dst = append(dst, s[:at]...)
		dst = append(dst, hi<<4|lo)
		s = s[at+3:]
	}
}

func unhex(b byte) (v byte, ok bool) {
	switch {
	case '0' <= b && b <= '9':
		return b - '0', true
	case 'a' <= b && b <= 'f':
		return b - 'a' + 10, true
	case 'A' <= b && b <= 'F':
		return b - 'A' + 10, true
	}
	return 0, false
}

// decodeKey percent-decodes raw, appends the key to dst and checks its length.
func decodeKey(dst []byte, raw string, maxKey int) ([]byte, error) {
	if len(raw) > 3*maxKey {
		// each key byte is at most three bytes when encoded
		return dst, request.CheckKeyLength(len(raw), maxKey)
	}
	key, ok := appendUnescaped(dst, raw)
	if !ok {
		return dst, badRequest("the key has invalid percent-encoding")
	}
	return key, request.CheckKeyLength(len(key)-len(dst), maxKey)
}

// appendEscapedKey appends key, escaped for a URL path. Slashes are left unescaped unless the key
// has an empty or dot segment. In that case all slashes are escaped. The keys "." and ".." are also
// escaped. This keeps a client or proxy that resolves the URL (RFC 3986 §5.2.4) from arriving at a
// different key.
func appendEscapedKey(dst, key []byte) []byte {
	switch {
	case hasOrdinarySegments(key):
		return percent.Append(dst, key, "./")
	case string(key) == "." || string(key) == "..":
		return percent.Append(dst, key, "")
	}
	return percent.Append(dst, key, ".")
}

// hasOrdinarySegments reports whether no slash-separated segment of key is empty, "." or "..".
func hasOrdinarySegments(key []byte) bool {
	start := 0
	for i := 0; i <= len(key); i++ {
		if i < len(key) && key[i] != '/' {
			continue
		}
		switch seg := key[start:i]; {
		case len(seg) == 0, string(seg) == ".", string(seg) == "..":
			return false
		}
		start = i + 1
	}
	return true
}

// isReservedWord reports whether segment cannot be used as a key in the short form /{key}.
func isReservedWord(segment string) bool {
	switch segment {
	case "v1", "health", "livez", "readyz", "metrics", "verify", "cluster", "checkpoint", "tile", "debug", "ui":
		return true
	}
	return false
}
