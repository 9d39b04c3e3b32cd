package gateway

import (
	"crypto/subtle"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// admit takes a place in s.calls, or returns the reason why the call is rejected.
func (s *server) admit(r *http.Request) *problem {
	if rejection := s.checkOrigin(r); rejection != nil {
		return rejection
	}
	if !s.isAuthenticated(r) {
		return newProblem(http.StatusUnauthorized, client.CodeUnauthenticated,
			"send the gateway's own access key in the header Authorization: Bearer")
	}
	if r.Method != http.MethodPost {
		return newProblem(http.StatusMethodNotAllowed, codeMethodNotAllowed, "send the call as JSON by POST")
	}
	if r.URL.RawQuery != "" {
		return badRequest("a call has no query parameters; put its fields in the JSON body")
	}
	select {
	case s.calls <- struct{}{}:
		return nil
	default:
		return overloaded("the gateway has too many calls in progress; repeat the call, or raise --max-calls")
	}
}

// checkOrigin rejects a request that a web page may have sent.
func (s *server) checkOrigin(r *http.Request) *problem {
	if !s.hosts.Allows(r.Host) || s.origins.Check(r) != nil {
		return newProblem(http.StatusForbidden, client.CodeForbidden,
			"the gateway accepts no cross-origin requests, and only localhost or an IP address in the Host header")
	}
	return nil
}

func (s *server) isAuthenticated(r *http.Request) bool {
	if s.opts.AccessKey == nil {
		return true
	}
	scheme, presented, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return false
	}
	// The caller may have read a rotated access key before the gateway has.
	return isSameSecret(presented, s.opts.AccessKey(false)) || isSameSecret(presented, s.opts.AccessKey(true))
}

func isSameSecret(a, b string) bool {
	return subtle.ConstantTimeCompare([]byte(strings.TrimSpace(a)), []byte(strings.TrimSpace(b))) == 1
}
