package httpapi

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// A lastKeysPolicy states when a route accepts the last known access keys, on a node that cannot
// know the current ones.
type lastKeysPolicy uint8

const (
	lastKeysNever         lastKeysPolicy = iota
	lastKeysAlways                       // monitoring, which reveals no entries and changes nothing
	lastKeysWithoutLeader                // failover and failback
	lastKeysIfFenced                     // unreplicated writes, which no other member has
)

// authorization holds the identity of a request's caller and checks its permissions.
type authorization struct {
	req     *requestInfo
	backend *Backend
	synced  *atomic.Pointer[Backend] // shared by all requests; see hasSynced

	keys      *access.Table     // key table that authorized the request; nil if unprotected
	principal *access.Principal // nil if the ledger is unprotected or the route is public
	rechecked bool              // no further check is needed before the response is sent
	subject   string            // what the request changes, for the audit log
	barrier   sharedBarrier     // for checkOpen, except in a stream
}

// hasSynced reports whether the backend has passed a read barrier since it started.
func (az *authorization) hasSynced() bool {
	return az.synced.Load() == az.backend
}

// authorizeRequest identifies the caller and checks that it is allowed to use the route.
func (az *authorization) authorizeRequest() error {
	if az.req.route.public {
		return nil
	}
	az.backend.Keys.AwaitLeader(az.req.Request.Context())
	rt := az.req.route
	keys, err := az.backend.Keys.Access()
	if err != nil {
		return az.authorizeWithLastKeys(err)
	}
	needsCurrentKeys := rt.administrative && !rt.repairs && rt.lastKeys == lastKeysNever
	isOpen := az.backend.Closed == nil // otherwise call.checkBackend rejects the request
	if keys == nil && needsCurrentKeys && isOpen && !az.hasSynced() {
		// A node that has just started may not know yet that the ledger is protected. Writes are
		// checked again when they are applied, and reads before the response is sent, but an
		// administrative operation cannot be undone. Catch up before authorizing one.
		wait, cancel := az.req.waitContext()
		defer cancel()
		if err := az.backend.Replica.Barrier(wait); err != nil {
			return err
		}
		az.synced.Store(az.backend)
		if keys, err = az.backend.Keys.Access(); err != nil {
			return err
		}
	}
	az.keys = keys
	az.principal, err = az.authorize(keys)
	if err != nil {
		return err
	}
	return az.admitApplication()
}

// admitApplication returns an error if the caller is an application that must wait after a restore.
func (az *authorization) admitApplication() error {
	gate := az.backend.Applications
	isApplication := az.principal != nil && az.principal.IsApplication()
	if !isApplication || gate == nil || !gate.MayBlockApplications() {
		return nil
	}

	wait, cancel := az.req.waitContext()
	defer cancel()
	if err := gate.AdmitApplications(wait); err != nil {
		return err
	}
	// The gate has caught up, and may have applied the revocation of this very key.
	return az.reauthorize()
}

// authorizeWithLastKeys authorizes a request on a node whose current access keys are unknown. The
// argument unknown is the reason why they are unknown. It is returned as the error unless the route
// accepts the last known keys.
func (az *authorization) authorizeWithLastKeys(unknown error) (err error) {
	policy := az.req.route.lastKeys
	if member := az.backend.Member; member != nil && (policy == lastKeysWithoutLeader || policy == lastKeysIfFenced) {
		if err := member.Keys.CheckAdmins(); err != nil {
			return err
		}
	}
	az.keys = az.lastKeys(policy)
	if az.keys == nil {
		return unknown
	}
	az.principal, err = az.authorize(az.keys)
	if az.principal == nil && policy == lastKeysAlways && az.req.Header["Authorization"] != nil {
		return unknown // the access key may be newer than this node's table
	}
	return err
}

// lastKeys returns the last known access keys if policy allows their use, and otherwise nil.
func (az *authorization) lastKeys(policy lastKeysPolicy) *access.Table {
	switch {
	case policy == lastKeysAlways,
		policy == lastKeysWithoutLeader && az.backend.Status.Status().Leader == 0,
		policy == lastKeysIfFenced && az.backend.Status.Status().Fenced != nil:
		return az.backend.Keys.LastAccess()
	}
	return nil
}

// keyTable returns the current access keys or, if policy allows it, the last known ones.
func (az *authorization) keyTable(policy lastKeysPolicy) (*access.Table, error) {
	keys, err := az.backend.Keys.Access()
	if err != nil {
		if last := az.lastKeys(policy); last != nil {
			return last, nil
		}
	}
	return keys, err
}

// authorize authenticates the request against keys and returns its principal, or nil if the ledger
// is unprotected. It returns an error if authentication fails or the principal is not allowed to
// use the route.
func (az *authorization) authorize(keys *access.Table) (*access.Principal, error) {
	var now time.Time
	if keys != nil {
		now = az.clusterTime()
	}
	return az.authorizeAt(keys, now)
}

// authorizeAt is like authorize at the given cluster time.
func (az *authorization) authorizeAt(keys *access.Table, now time.Time) (*access.Principal, error) {
	needs := az.req.route.needs
	if keys == nil && len(needs) > 0 {
		return nil, nil
	}
	if keys == nil {
		return nil, missingPermission(&access.Principal{}, needs)
	}
	who, err := authenticate(keys, az.req.Request, now)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(needs, who.May) {
		return who, missingPermission(who, needs)
	}
	return who, nil
}

// missingPermission returns a 403 problem that describes which access keys satisfy needs.
func missingPermission(who *access.Principal, needs []access.Permission) *problem {
	var roles []string
	for _, role := range access.Roles() {
		if slices.ContainsFunc(needs, (&access.Principal{Role: role}).May) {
			roles = append(roles, string(role))
		}
	}
	switch {
	case roles == nil:
		return forbidden("no access key is allowed to use this route")
	case who.Tenant != "" && slices.Contains(needs, access.ManageSubjects):
		return forbidden("this route requires an access key with manage_subjects (--manage-subjects), or with the role admin")
	case slices.Contains(roles, string(who.Role)) && slices.Contains(needs, access.InspectNeighbors):
		return forbidden("this route reveals neighboring keys and requires an access key without prefixes, or with neighbor_proofs")
	case slices.Contains(roles, string(who.Role)):
		return forbidden("this route covers the whole ledger and requires an access key without prefixes")
	}
	return forbidden("this route requires an access key with the role " + strings.Join(roles,
		" or ") + "; yours has the role " + string(who.Role))
}

// recheckRead authorizes a read again, after its data has been read and before the response is
// sent. Since the request was admitted, the ledger may have become protected or the access key may
// have been revoked, and the read barrier may have exposed entries written after that. Writes are
// not rechecked: they have taken effect, so the caller gets the result.
func (az *authorization) recheckRead() error {
	if az.rechecked || az.req.route.public || az.req.route.writes {
		return nil
	}
	az.rechecked = true
	if class := az.req.route.class; az.req.Method != http.MethodGet && az.req.Method != http.MethodHead && class != classGetMany && class != classStateProof {
		return az.req.lease.err()
	}
	return az.reauthorize()
}

// reauthorize checks the request against the current access keys. The lease bounds how long a
// request outlives its access. Handlers call reauthorize where no delay is acceptable: before they
// act on a body, and before they send entries that may be newer than a revocation.
func (az *authorization) reauthorize() error {
	if err := az.req.lease.err(); err != nil || az.req.route.public {
		return err
	}
	keys, err := az.keyTable(az.req.route.lastKeys)
	// after a second, the access key may have expired
	if err != nil || (keys == az.keys && (keys == nil || time.Since(az.req.start) < time.Second)) {
		return err
	}
	return az.checkSameRights(keys, az.clusterTime())
}

// checkSameRights returns an error unless keys give the caller the rights that it was admitted
// with. It reads only fields that are constant after admission, so any goroutine can call it.
func (az *authorization) checkSameRights(keys *access.Table, now time.Time) error {
	who, err := az.authorizeAt(keys, now)
	if err != nil || who == az.principal {
		return err
	}
	if who == nil || az.principal == nil || who.Name != az.principal.Name || !who.HasSameRights(az.principal) {
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady,
			detail: "your permissions changed while the request was in progress; retry it"}
	}
	return nil
}

// hasPermission reports whether the caller of a public route has a permission.
func (az *authorization) hasPermission(need access.Permission) bool {
	if az.req.route.relayed {
		return true // The member that relays the request has required access.Operate.
	}

	keys, err := az.keyTable(lastKeysAlways)
	if err != nil || keys == nil {
		return err == nil
	}
	who, err := authenticate(keys, az.req.Request, az.clusterTime())
	return err == nil && who.May(need)
}

// checkKey returns an error if key is outside the caller's prefixes. It must be called before any
// lookup, so that the response does not reveal whether the key exists.
func (az *authorization) checkKey(key []byte) error {
	if az.principal == nil || az.principal.Covers(key) {
		return nil
	}
	return forbidden("the key is outside the prefixes that your access key allows")
}

// checkSpan is like checkKey for all keys in [start, end). A nil end is unbounded.
func (az *authorization) checkSpan(start, end []byte) error {
	if az.principal == nil || az.principal.CoversSpan(access.Span{Start: start, End: end}) {
		return nil
	}
	return forbidden("the range extends beyond the prefixes that your access key allows")
}

// checkWritable is like checkKey, but also rejects keys under the reserved prefixes.
func (az *authorization) checkWritable(key []byte) error {
	if az.keys.Reserved(key) {
		return forbidden("only the ledger itself can write under the reserved prefix " + az.keys.Prefix())
	}
	if az.isIndexKey(key) {
		return forbidden("the keys that start with 12 bytes 0xFF are reserved for indexes and subjects")
	}
	return az.checkKey(key)
}

// isIndexKey reports whether key is that of a system entry. No prefix of an access key covers such
// a key, because prefixes are UTF-8. The check also covers the entries of subjects, because the
// first subject creates the table of indexes too.
func (az *authorization) isIndexKey(key []byte) bool {
	return system.IsKey(key) && az.backend.Reads.Indexes() != nil
}

// clientEnd returns the end of a key range, lowered to exclude index entries. The caller must
// choose its read point before it calls clientEnd.
func (az *authorization) clientEnd(end []byte) []byte {
	if (end == nil || system.IsKey(end)) && az.backend.Reads.Indexes() != nil {
		return []byte(system.Root)
	}
	return end
}

// hasPrefixes reports whether the caller is restricted to certain key prefixes.
func (az *authorization) hasPrefixes() bool {
	return az.principal != nil && az.principal.Prefixes != nil
}

// visibleSpans returns the parts of [start, end) that the caller is allowed to see.
func (az *authorization) visibleSpans(start, end []byte) []access.Span {
	if az.hasPrefixes() {
		return az.principal.Spans(access.Span{Start: start, End: end})
	}
	return []access.Span{{Start: start, End: end}}
}

// canReadValues reports whether the caller is allowed to see values, at least as they are stored.
func (az *authorization) canReadValues() bool {
	return az.principal == nil || az.principal.May(access.ReadStored)
}

// canDecrypt reports whether the caller is allowed to see the plaintext of encrypted values.
func (az *authorization) canDecrypt() bool {
	return az.principal == nil || az.principal.May(access.Read)
}

// principalName returns the caller's name, or "" if the ledger is unprotected.
func (az *authorization) principalName() string {
	if az.principal == nil {
		return ""
	}
	return az.principal.Name
}

// scope returns the keys that the caller may see.
func (az *authorization) scope() stateproof.Scope {
	if !az.hasPrefixes() {
		return nil
	}
	return az.principal.Prefixes
}
