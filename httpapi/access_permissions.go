package httpapi

import (
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// unroutedPattern is the entry in routePermissions for requests that match no route.
const unroutedPattern = "*"

// routePermissions returns the permissions that each route requires, indexed by method and router
// pattern. Any one of the listed permissions is sufficient, and HEAD requires the same as GET. A
// route that is not listed is denied to everyone, even if the ledger is unprotected.
//
// Access to individual keys is checked by the handlers. No route requires access.Read: the
// decrypter checks that permission when a request needs the plaintext of an encrypted value.
func routePermissions() map[string][]access.Permission {
	return map[string][]access.Permission{
		"GET /v1/kv/*key":    {access.ReadStored},
		"POST /v1/get":       {access.ReadStored},
		"PUT /v1/kv/*key":    {access.Write},
		"DELETE /v1/kv/*key": {access.Write},
		"POST /v1/batch":     {access.Write},
		"POST /v1/stream":    {access.Write},

		"GET /v1/index":                  {access.Inspect, access.Operate},
		"GET /v1/index/:name":            {access.ReadStored}, // a result reveals the values of fields
		"POST /v1/admin/indexes":         {access.Administer},
		"DELETE /v1/admin/indexes/:name": {access.Administer},

		"PUT /v1/erasable/*key":            {access.Write},
		"POST /v1/subjects/erased":         {access.Write},
		"POST /v1/subjects/records":        {access.Inspect}, // omits values unless the role can read them
		"GET /v1/proof/erasure/:id":        {access.Inspect},
		"POST /v1/proof/erasure":           {access.Inspect},
		"GET /v1/admin/subjects":           {access.BackUp, access.ManageSubjects},
		"POST /v1/admin/subjects/describe": {access.Administer, access.ManageSubjects},
		"POST /v1/admin/subjects/erase":    {access.Administer, access.ManageSubjects},
		"POST /v1/admin/subjects/hold":     {access.Administer, access.ManageSubjects},
		"POST /v1/admin/subjects/release":  {access.Administer, access.ManageSubjects},
		"POST /v1/admin/subjects/replay":   {access.Administer},
		"GET /v1/admin/keystore/backup":    {access.BackUp}, // the keys are wrapped, as in a backup
		"POST /v1/admin/keystore/restore":  {access.Administer},
		"POST /v1/admin/keystore/rotate":   {access.Administer},
		"GET /v1/admin/stores":             {access.Administer},
		"POST /v1/admin/stores/take":       {access.Administer},
		"POST /v1/admin/checklist":         {access.Administer},
		"POST /v1/admin/keystore/sweep":    {access.Administer},
		"POST /v1/admin/keystore/loss":     {access.Administer},

		"GET /v1/idempotency/*key": {access.Write}, // reports only the caller's own writes

		"GET /v1/history/*key":       {access.Inspect}, // these four omit values unless the role can read them
		"GET /v1/range":              {access.Inspect},
		"GET /v1/entries":            {access.Inspect},
		"GET /v1/watch":              {access.Inspect},
		"GET /verify/*key":           {access.Inspect},
		"GET /v1/proof/access":       {access.Inspect},
		"GET /v1/proof/consistency":  {access.Inspect},
		"GET /v1/proof/latest/*key":  {access.InspectNeighbors},
		"GET /v1/proof/history/*key": {access.InspectNeighbors},
		"GET /v1/proof/range":        {access.InspectNeighbors},
		"GET /v1/proof/evidence":     {access.Inspect},    // values require ReadStored; without extract, InspectNeighbors
		"GET /v1/proof/index/:name":  {access.ReadStored}, // rows reveal values
		"POST /v1/proof/state":       {access.InspectAll}, // the tail has any keys; values require ReadStored
		"POST /v1/proof/answer":      {access.Inspect},    // values and queries require ReadStored
		"POST /v1/proof/extract":     {access.Inspect},
		"GET /v1/proof/changes":      {access.Inspect},
		"POST /v1/proof/audit":       {access.Inspect},
		"GET /v1/audits":             {access.Inspect, access.Operate},
		"POST /v1/audits":            {access.InspectAll}, // also requires ReadStored
		"GET /checkpoint":            {access.Inspect},
		"GET /tile/*tile":            {access.Inspect}, // entry bundles contain keys and require InspectAll
		"GET /v1/manifest":           {access.InspectAll, access.Operate},
		"GET /v1/segments":           {access.InspectAll, access.Operate},

		"POST /v1/admin/seal":           {access.Operate},
		"POST /v1/admin/compact":        {access.Operate},
		"POST /v1/admin/tier":           {access.Operate},
		"GET /v1/admin/tier":            {access.Operate},
		"POST /v1/admin/scrub":          {access.Operate},
		"GET /cluster/status":           {access.Operate},
		"GET /cluster/members":          {access.Operate},
		"GET /cluster/relay/*target":    {access.Operate},
		"GET /cluster/diagnosis":        {access.Operate},
		"GET /cluster/leader":           {access.Operate},
		"POST /cluster/join":            {access.AddMembers},
		"POST /cluster/leave":           {access.Operate},
		"POST /cluster/upgrade/confirm": {access.Operate},
		"POST /cluster/promote":         {access.Operate},
		"POST /cluster/demote":          {access.Operate},
		"POST /cluster/transfer":        {access.Operate},
		"GET /metrics":                  {access.Operate},
		"GET /metrics/prometheus":       {access.Operate},

		"GET /v1/admin/debug/:part": {access.Operate},

		// in an unprotected ledger, anyone can create the first key
		"GET /v1/admin/keys":                 {access.Provision},
		"POST /v1/admin/keys":                {access.Provision},
		"DELETE /v1/admin/keys/:name":        {access.Provision},
		"POST /v1/admin/keys/:name/rotate":   {access.Provision},
		"GET /v1/admin/tenants":              {access.Provision}, // a provisioner reaches only its own tenants and their keys
		"POST /v1/admin/tenants":             {access.Provision},
		"GET /v1/admin/tenants/:name":        {access.Provision, access.ReadRetention},
		"POST /v1/admin/tenants/:name/close": {access.Provision},
		"POST /v1/admin/backup":              {access.BackUp}, // contains all stored values and the hashes of all secrets
		"POST /v1/admin/backup/complete":     {access.BackUp},
		"POST /cluster/failover":             {access.Administer},
		"GET /v1/admin/tail/:cluster":        {access.Administer},
		"GET /v1/admin/failback":             {access.Administer},
		"POST /v1/admin/failback":            {access.Administer},
		"GET /v1/admin/reconcile":            {access.Administer},
		"POST /v1/admin/reconcile":           {access.Administer},
		"POST /v1/admin/signing/rotate":      {access.Administer},

		"POST /v1/admin/tenants/:name/hold":      {access.Administer},
		"POST /v1/admin/tenants/:name/release":   {access.Administer},
		"POST /v1/admin/tenants/:name/retention": {access.Administer},
		"POST /v1/admin/expiry/resume":           {access.Administer},
		"POST /v1/admin/expiry":                  {access.Expire},

		"GET /v1/openapi.yaml":        {access.AnyKey},
		"GET /checkpoint/key":         {access.Nothing},
		"GET /checkpoint/key/changes": {access.Inspect},

		"GET /v1/whoami": {access.Nothing},

		"GET /health":   {access.Nothing}, // /health and /readyz show more detail to operators
		"GET /readyz":   {access.Nothing},
		"GET /livez":    {access.Nothing},
		"GET /":         {access.AnyKey},
		unroutedPattern: {access.AnyKey},
	}
}

// permissionsFor returns the permissions that a route requires.
func (a *API) permissionsFor(method, path string) []access.Permission {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	return a.needs[method+" "+path]
}
