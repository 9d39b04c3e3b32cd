package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// Protected says whether a ledger takes a key with every request, as far as its node knows.
func Protected(b Backend) bool {
	keys, err := b.Access()
	return err != nil || keys.Protected()
}

// authorization holds the identity of a request's caller and checks its permissions.
type authorization struct {
	req     *requestInfo
	backend authBackend
	synced  *atomic.Pointer[authBackend] // shared by all requests; see hasSynced

	keys      *access.Table     // key table that authorized the request; nil if unprotected
	principal *access.Principal // nil if the ledger is unprotected or the route is public
	rechecked bool              // no further check is needed before the response is sent
	subject   string            // what the request changes, for the audit log
}

// authBackend is the part of Backend that authorization uses.
type authBackend interface {
	KeyManager
	StatusReporter
	Barrier(ctx context.Context) error
}

// hasSynced reports whether the backend has passed a read barrier since it started.
func (az *authorization) hasSynced() bool {
	b := az.synced.Load()
	return b != nil && *b == az.backend
}

// admit finds out who asks, and whether the route is for them.
func (az *authorization) authorizeRequest() error {
	if az.req.route.public {
		return nil
	}
	az.backend.AwaitLeader(az.req.Context())
	keys, err := az.keyTable(az.req.route.offline)
	if err != nil {
		return err
	}
	if keys == nil && az.req.route.operates && !az.req.route.mends && !az.req.route.offline && !az.hasSynced() {
		// A node that has just started may not know yet that the ledger is protected. Writes are judged once more when they are
		// applied, and reads before they are answered, but what an operator has done is done.
		wait, cancel := az.req.waitContext()
		defer cancel()
		if err := az.backend.Barrier(wait); err != nil {
			return err
		}
		b := az.backend
		az.synced.Store(&b)
		if keys, err = az.backend.Access(); err != nil {
			return err
		}
	}
	az.keys = keys
	az.principal, err = az.authorize(keys)
	return err
}

// access returns the keys to judge by. With offline, those that a node without a leader knew last are good enough.
func (az *authorization) keyTable(offline bool) (*access.Table, error) {
	keys, err := az.backend.Access()
	if node, ok := az.backend.(Failovers); err != nil && offline && ok && az.backend.Status().Leader == 0 {
		if last := node.LastAccess(); last.Protected() {
			return last, nil
		}
	}
	return keys, err
}

// judge says who asks, by these keys: nobody in an open ledger. The error says why the route is not for them.
func (az *authorization) authorize(keys *access.Table) (*access.Principal, error) {
	needs := az.req.route.needs
	if keys == nil && len(needs) > 0 {
		return nil, nil
	}
	if keys == nil {
		return nil, lacking(&access.Principal{}, needs)
	}
	who, err := authenticate(keys, az.req.Request, az.clusterTime())
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(needs, who.May) {
		return who, lacking(who, needs)
	}
	return who, nil
}

// lacking says which keys are enough for a route.
func lacking(who *access.Principal, needs []access.Need) *problem {
	var roles []string
	for _, role := range access.Roles() {
		if slices.ContainsFunc(needs, (&access.Principal{Role: role}).May) {
			roles = append(roles, string(role))
		}
	}
	switch {
	case roles == nil:
		return forbidden("this route is closed to all keys")
	case slices.Contains(roles, string(who.Role)):
		return forbidden("this tells about the whole ledger, and takes a key without prefixes")
	}
	return forbidden("this takes a key with the role " + strings.Join(roles, " or ") + "; yours has the role " + string(who.Role))
}

// review looks whether a read may still be answered, once all that it read is read: since it was let in, the ledger may have been
// protected or its key revoked, and the barrier has made visible what was written after that. What was changed is not reviewed: it is
// done, and who did it is told so.
func (az *authorization) recheckRead() error {
	if az.rechecked || az.req.route.public || az.req.Method != http.MethodGet && az.req.Method != http.MethodHead {
		return nil
	}
	az.rechecked = true
	return az.reauthorize()
}

// rejudge looks whether a request is still for who sent it, by the keys of now. What takes long is judged again when it has come: a
// body that is held back outlives neither the key that it came with nor the time in which the ledger was open.
func (az *authorization) reauthorize() error {
	if az.req.route.public {
		return nil
	}
	keys, err := az.keyTable(az.req.route.offline)
	if err != nil || keys == az.keys && (keys == nil || time.Since(az.req.start) < time.Second) { // else the key may have expired
		return err
	}
	who, err := az.authorize(keys)
	if err != nil {
		return err
	}
	if az.principal == nil || who.Role != az.principal.Role || !slices.Equal(who.Prefixes, az.principal.Prefixes) {
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady,
			detail: "what you may do has changed since this request began; ask again"}
	}
	return nil
}

// operator says whether who asks may know what only operators do. It is for routes that everybody may ask.
func (az *authorization) isOperator() bool {
	keys, err := az.keyTable(az.backend.Status().Fenced != nil)
	if err != nil || keys == nil {
		return err == nil
	}
	who, err := authenticate(keys, az.req.Request, az.clusterTime())
	return err == nil && who.May(access.Operate)
}

// covered says why a key of the ledger is not for who asks. It is asked before anything is looked up, so that the answer is the same
// whether there is such a key or not.
func (az *authorization) checkKey(key []byte) error {
	if az.principal == nil || az.principal.Covers(key) {
		return nil
	}
	return forbidden("the key lies below none of the prefixes that you may use")
}

// writable is covered for a write.
func (az *authorization) checkWritable(key []byte) error {
	if az.keys.Reserved(key) {
		return forbidden("only the ledger itself writes below " + az.keys.Prefix())
	}
	return az.checkKey(key)
}

// bounded says whether who asks sees a part of the ledger only.
func (az *authorization) hasPrefixes() bool {
	return az.principal != nil && az.principal.Prefixes != nil
}

// readsValues says whether lists may show values to who asks.
func (az *authorization) canReadValues() bool {
	return az.principal == nil || az.principal.May(access.Read)
}

// principal is the name of who asks; empty in an open ledger.
func (az *authorization) principalName() string {
	if az.principal == nil {
		return ""
	}
	return az.principal.Name
}
