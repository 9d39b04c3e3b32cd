package httpapi

import (
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// authenticate finds who sent a request, by what it shows: a key in the Authorization header or, without one, a verified client
// certificate. Nothing else of a request says who sent it. Errors are problems, and repeat nothing of what was shown, as secrets are
// pasted into the wrong place.
func authenticate(keys *access.Table, r *http.Request, now time.Time) (*access.Principal, error) {
	switch fields := r.Header["Authorization"]; {
	case len(fields) == 1:
		name, secret, err := credentials(fields[0])
		if err != nil {
			return nil, err
		}
		return holder(keys, name, secret, now)
	case len(fields) > 1:
		return nil, unauthenticated("the Authorization header stands twice")
	case r.TLS == nil || len(r.TLS.VerifiedChains) == 0:
		return nil, unauthenticated("this ledger takes a key with every request: as Authorization: Bearer KEY, or with curl -u NAME:KEY")
	}
	who, err := keys.Certified(r.TLS.VerifiedChains[0][0].Subject.CommonName, now)
	if err != nil {
		return nil, unauthenticated("the client certificate stands for no key, and the request has none")
	}
	return who, nil
}

// holder finds whose secret it is. A name is there to be right, if it is there.
func holder(keys *access.Table, name, secret string, now time.Time) (*access.Principal, error) {
	who, err := keys.Authenticate(secret, now)
	if errors.Is(err, access.ErrSecret) && name != "" {
		// The key was pasted as user name, with no password or with its name for one.
		if other, otherErr := keys.Authenticate(name, now); !errors.Is(otherErr, access.ErrSecret) {
			who, err, name = other, otherErr, secret
		}
	}
	switch name = strings.TrimSpace(name); {
	case errors.Is(err, access.ErrUnknown):
		return nil, unauthenticated("no such key: it was revoked, or it is one of another ledger")
	case err != nil:
		return nil, unauthenticated(err.Error())
	case name != "" && !strings.EqualFold(name, who.Name):
		return nil, unauthenticated("the key has another name than the user name that came with it; it may come without one")
	}
	return who, nil
}

// credentials reads an Authorization header (RFC 9110 §11.6.2). A key that stands there without a scheme is taken for one.
func credentials(field string) (name, secret string, err error) {
	field = strings.TrimSpace(field)
	scheme, rest := field, ""
	if at := strings.IndexAny(field, " \t"); at >= 0 {
		scheme, rest = field[:at], strings.TrimSpace(field[at:])
	}
	scheme = strings.TrimSuffix(scheme, ":")
	bearer, basic := strings.EqualFold(scheme, "Bearer"), strings.EqualFold(scheme, "Basic")
	switch {
	case scheme == "" || rest == "" && (bearer || basic):
		return "", "", unauthenticated("the Authorization header has no key in it")
	case rest == "":
		return "", scheme, nil
	case bearer:
		return "", rest, nil
	case !basic:
		return "", "", unauthenticated("the Authorization header is Bearer KEY, or Basic with the base64 of NAME:KEY")
	}
	plain, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(rest, "="))
	if err != nil {
		return "", "", unauthenticated("what stands behind Basic is not the base64 of NAME:KEY")
	}
	name, secret, _ = strings.Cut(string(plain), ":")
	return name, secret, nil
}

func unauthenticated(detail string) *problem {
	return &problem{status: http.StatusUnauthorized, code: codeUnauthenticated, detail: detail}
}

func forbidden(detail string) *problem {
	return &problem{status: http.StatusForbidden, code: codeForbidden, detail: detail}
}
