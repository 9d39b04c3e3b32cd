package httpapi

import (
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// authenticate identifies the caller by the access key in the Authorization header. Without that
// header, it uses the verified client certificate. No other part of the request is used. Errors are
// problems and never echo the credentials, because users paste secrets into the wrong fields.
func authenticate(keys *access.Table, r *http.Request, now time.Time) (*access.Principal, error) {
	switch fields := r.Header["Authorization"]; {
	case len(fields) == 1:
		name, secret, err := parseAuthorization(fields[0])
		if err != nil {
			return nil, err
		}
		return lookupPrincipal(keys, name, secret, now)
	case len(fields) > 1:
		return nil, unauthenticated("the request has more than one Authorization header")
	case r.TLS == nil || len(r.TLS.VerifiedChains) == 0:
		return nil, unauthenticated("this ledger requires an access key; send Authorization: Bearer KEY, or use curl -u NAME:KEY")
	}
	who, err := keys.AuthenticateCertificate(r.TLS.VerifiedChains[0][0].Subject.CommonName, now)
	if err != nil {
		return nil, unauthenticated("the client certificate does not match an access key, and the request has no Authorization header")
	}
	return who, nil
}

// lookupPrincipal returns the principal that secret belongs to. If name is not empty, it must
// match.
func lookupPrincipal(keys *access.Table, name, secret string, now time.Time) (*access.Principal, error) {
	who, err := keys.Authenticate(secret, now)
	if errors.Is(err, access.ErrSecret) && name != "" {
		// The access key was given as the user name, with an empty password or with its name as the
		// password.
		if other, otherErr := keys.Authenticate(name, now); !errors.Is(otherErr, access.ErrSecret) {
			who, err, name = other, otherErr, secret
		}
	}
	switch name = strings.TrimSpace(name); {
	case errors.Is(err, access.ErrUnknown):
		return nil, unauthenticated("unknown access key: it was revoked or belongs to another ledger")
	case err != nil:
		return nil, unauthenticated(err.Error())
	case name != "" && !strings.EqualFold(name, who.Name):
		return nil, unauthenticated("the user name does not match the name of the access key; correct it or leave it empty")
	}
	return who, nil
}

// parseAuthorization parses an Authorization header (RFC 9110 §11.6.2). A value without a scheme is
// treated as an access key.
func parseAuthorization(field string) (name, secret string, err error) {
	field = strings.TrimSpace(field)
	scheme, rest := field, ""
	if at := strings.IndexAny(field, " \t"); at >= 0 {
		scheme, rest = field[:at], strings.TrimSpace(field[at:])
	}
	scheme = strings.TrimSuffix(scheme, ":")
	bearer, basic := strings.EqualFold(scheme, "Bearer"), strings.EqualFold(scheme, "Basic")
	switch {
	case scheme == "" || (rest == "" && (bearer || basic)):
		return "", "", unauthenticated("the Authorization header contains no access key")
	case rest == "":
		return "", scheme, nil
	case bearer:
		return "", rest, nil
	case !basic:
		return "", "", unauthenticated("the Authorization header must be Bearer KEY, or Basic followed by the base64 of NAME:KEY")
	}
	plain, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(rest, "="))
	if err != nil {
		return "", "", unauthenticated("invalid Basic credentials: expected the base64 of NAME:KEY")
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

// permissionNames lists the permissions that /v1/whoami reports.
var permissionNames = []struct {
	permission access.Permission
	name       string
}{
	{access.Inspect, "inspect"},
	{access.InspectNeighbors, "inspect_neighbors"},
	{access.InspectAll, "inspect_all"},
	{access.ReadStored, "read_stored"},
	{access.Read, "read"},
	{access.Write, "write"},
	{access.Observe, "observe"},
	{access.Operate, "operate"},
	{access.AddMembers, "add_members"},
	{access.BackUp, "back_up"},
	{access.Administer, "administer"},
	{access.Provision, "provision"},
	{access.Expire, "expire"},
}

// callerJSON is the response of /v1/whoami.
type callerJSON struct {
	Protected      bool        `json:"protected"`
	Name           string      `json:"name,omitempty"`
	Role           access.Role `json:"role,omitempty"`
	Prefixes       []string    `json:"prefixes,omitempty"`
	NeighborProofs bool        `json:"neighbor_proofs,omitempty"`
	Tenant         string      `json:"tenant,omitempty"`
	AppendOnly     bool        `json:"append_only,omitempty"`
	AllowAdds      bool        `json:"allow_adds,omitempty"`
	ManageSubjects bool        `json:"manage_subjects,omitempty"`
	OpenTenants    bool        `json:"open_tenants,omitempty"`
	Expires        time.Time   `json:"expires,omitzero"`
	Permissions    []string    `json:"permissions"`
	ReservedPrefix string      `json:"reserved_prefix,omitempty"`
}

// describeCaller serves GET /v1/whoami. The route is public, so that a client can learn whether it
// needs an access key without causing a rejection in the audit trail. An invalid key is rejected
// as on any other route.
func (h keysHandler) describeCaller(c *call) error {
	h.backend.Keys.AwaitLeader(c.req.Request.Context())
	keys, err := c.auth.keyTable(lastKeysAlways)
	if err != nil {
		return err
	}
	caller := callerJSON{Protected: keys.Protected(), Permissions: []string{}}
	var who *access.Principal
	if keys.Protected() {
		who, err = authenticate(keys, c.req.Request, c.auth.clusterTime())
		if err != nil && c.req.Header["Authorization"] != nil {
			if _, unknown := h.backend.Keys.Access(); unknown != nil {
				return unknown // the access key may be newer than this node's table
			}
			return c.usage.throttleInvalidKey(err)
		}
	}
	if who != nil {
		caller.Name, caller.Role, caller.Prefixes = who.Name, who.Role, who.Prefixes
		caller.NeighborProofs, caller.Expires = who.NeighborProofs, keys.Key(who.Name).Expires
		caller.Tenant, caller.ManageSubjects = who.Tenant, who.ManageSubjects
		caller.AppendOnly, caller.AllowAdds = who.AppendOnly, who.AllowAdds
		caller.OpenTenants = who.OpenTenants
		caller.ReservedPrefix = keys.Prefix()
	}
	if h.backend.ReservedPrefix != nil && !keys.Protected() {
		// A command that reads a bucket ignores the access keys, but their entries are there.
		caller.ReservedPrefix = h.backend.ReservedPrefix()
	}
	for _, p := range permissionNames {
		if h.backend.isArchive() && p.permission == access.Write {
			continue
		}
		if !keys.Protected() || (who != nil && who.May(p.permission)) {
			caller.Permissions = append(caller.Permissions, p.name)
		}
	}
	return c.resp.encodeJSON(http.StatusOK, caller)
}
