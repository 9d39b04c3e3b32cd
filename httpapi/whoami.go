package httpapi

import (
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// permissionNames lists the permissions that /v1/whoami reports.
var permissionNames = []struct {
	permission access.Permission
	name       string
}{
	{access.Inspect, "inspect"},
	{access.InspectNeighbors, "inspect_neighbors"},
	{access.InspectAll, "inspect_all"},
	{access.Read, "read"},
	{access.Write, "write"},
	{access.Operate, "operate"},
	{access.AddMembers, "add_members"},
	{access.Administer, "administer"},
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
	ManageSubjects bool        `json:"manage_subjects,omitempty"`
	Expires        time.Time   `json:"expires,omitzero"`
	Permissions    []string    `json:"permissions"`
}

// describeCaller serves GET /v1/whoami. The route is public, so that a client can learn whether it
// needs an access key without causing a rejection in the audit trail. An invalid key is rejected
// as on any other route.
func (h keysHandler) describeCaller(c *call) error {
	h.backend.AwaitLeader(c.req.Request.Context())
	keys, err := c.auth.keyTable(lastKeysAlways)
	if err != nil {
		return err
	}
	caller := callerJSON{Protected: keys.Protected(), Permissions: []string{}}
	var who *access.Principal
	if keys.Protected() {
		who, err = authenticate(keys, c.req.Request, c.auth.clusterTime())
		if err != nil && c.req.Header["Authorization"] != nil {
			if _, unknown := h.backend.Access(); unknown != nil {
				return unknown // the access key may be newer than this node's table
			}
			return c.usage.throttleInvalidKey(err)
		}
	}
	if who != nil {
		caller.Name, caller.Role, caller.Prefixes = who.Name, who.Role, who.Prefixes
		caller.NeighborProofs, caller.Expires = who.NeighborProofs, keys.Key(who.Name).Expires
		caller.Tenant, caller.AppendOnly, caller.ManageSubjects = who.Tenant, who.AppendOnly, who.ManageSubjects
	}
	for _, p := range permissionNames {
		if isArchive(h.backend) && p.permission == access.Write {
			continue
		}
		if !keys.Protected() || who != nil && who.May(p.permission) {
			caller.Permissions = append(caller.Permissions, p.name)
		}
	}
	return c.resp.encodeJSON(http.StatusOK, caller)
}
