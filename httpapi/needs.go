package httpapi

import (
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// unroutedNeeds is the row of all that has no route.
const unroutedNeeds = "*"

// routeNeeds says what each route takes of who asks, by method and path as the router has it. One of the needs is enough, and
// HEAD takes what GET does. A route without a row is refused to everybody, in an open ledger too.
//
// What a route shows or changes of single keys is judged by its handler, which knows them.
func routeNeeds() map[string][]access.Need {
	return map[string][]access.Need{
		"GET /v1/kv/*key":    {access.Read},
		"PUT /v1/kv/*key":    {access.Write},
		"DELETE /v1/kv/*key": {access.Write},
		"POST /v1/batch":     {access.Write},
		"POST /v1/stream":    {access.Write},

		"GET /v1/history/*key":      {access.Inspect}, // these four without values, unless the role reads them
		"GET /v1/range":             {access.Inspect},
		"GET /v1/entries":           {access.Inspect},
		"GET /v1/watch":             {access.Inspect},
		"GET /verify/*key":          {access.Inspect},
		"GET /v1/proof/consistency": {access.Inspect},
		"GET /v1/proof/latest/*key": {access.InspectAll}, // these two show the neighbours of what they are of
		"GET /v1/proof/range":       {access.InspectAll},
		"GET /checkpoint":           {access.Inspect},
		"GET /tile/*tile":           {access.Inspect}, // and the entries that go with tiles, which have keys, InspectAll
		"GET /v1/manifest":          {access.InspectAll, access.Operate},
		"GET /v1/segments":          {access.InspectAll, access.Operate},

		"POST /v1/admin/seal":           {access.Operate},
		"POST /v1/admin/compact":        {access.Operate},
		"POST /v1/admin/tier":           {access.Operate},
		"GET /v1/admin/tier":            {access.Operate},
		"POST /v1/admin/scrub":          {access.Operate},
		"GET /cluster/status":           {access.Operate},
		"GET /cluster/members":          {access.Operate},
		"GET /cluster/leader":           {access.Operate},
		"POST /cluster/join":            {access.Operate},
		"POST /cluster/leave":           {access.Operate},
		"POST /cluster/upgrade/confirm": {access.Operate},
		"POST /cluster/promote":         {access.Operate},
		"POST /cluster/demote":          {access.Operate},
		"POST /cluster/transfer":        {access.Operate},
		"GET /metrics":                  {access.Operate},
		"GET /metrics/prometheus":       {access.Operate},

		"GET /v1/admin/debug/:part": {access.Operate},

		"GET /v1/admin/keys":               {access.Administer}, // in an open ledger anybody makes the first one
		"POST /v1/admin/keys":              {access.Administer},
		"DELETE /v1/admin/keys/:name":      {access.Administer},
		"POST /v1/admin/keys/:name/rotate": {access.Administer},
		"POST /v1/admin/backup":            {access.Administer}, // it has all values, and the hashes of all secrets
		"POST /cluster/failover":           {access.Administer},
		"GET /v1/admin/tail/:cluster":      {access.Administer},
		"GET /v1/admin/failback":           {access.Administer},
		"POST /v1/admin/failback":          {access.Administer},
		"POST /v1/admin/signing/rotate":    {access.Administer},

		"GET /v1/openapi.yaml":        {access.AnyKey},
		"GET /checkpoint/key":         {access.Nothing},
		"GET /checkpoint/key/changes": {access.Inspect},

		"GET /health": {access.Nothing}, // this and /readyz tell operators more
		"GET /readyz": {access.Nothing},
		"GET /livez":  {access.Nothing},
		"GET /":       {access.AnyKey},
		unroutedNeeds: {access.AnyKey},
	}
}

// needsOf returns the needs of a route.
func (a *API) needsOf(method, path string) []access.Need {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	return a.needs[method+" "+path]
}
