package httpapi

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// Protected says whether a ledger takes a key with every request, as far as its node knows.
func Protected(b Backend) bool {
	keys, err := b.Access()
	return err != nil || keys.Protected()
}

// admit finds out who asks, and whether the route is for them.
func (c *call) admit() error {
	if c.route.public {
		return nil
	}
	c.backend.AwaitLeader(c.r.Context())
	keys, err := c.access(c.route.offline)
	if err != nil {
		return err
	}
	if keys == nil && c.route.operates && !c.route.mends && !c.route.offline && !c.api.heard(c.backend) {
		// A node that has just started may not know yet that the ledger is protected. Writes are judged once more when they are
		// applied, and reads before they are answered, but what an operator has done is done.
		wait, cancel := c.patience()
		defer cancel()
		if err := c.backend.Barrier(wait); err != nil {
			return err
		}
		b := c.backend
		c.api.heardBy.Store(&b)
		if keys, err = c.backend.Access(); err != nil {
			return err
		}
	}
	c.keys = keys
	c.who, err = c.judge(keys)
	return err
}

// access returns the keys to judge by. With offline, those that a node without a leader knew last are good enough.
func (c *call) access(offline bool) (*access.Table, error) {
	keys, err := c.backend.Access()
	if node, ok := c.backend.(Failovers); err != nil && offline && ok && c.backend.Status().Leader == 0 {
		if last := node.LastAccess(); last.Protected() {
			return last, nil
		}
	}
	return keys, err
}

// heard says whether a node has known the newest state of the ledger since it was started.
func (a *API) heard(b Backend) bool {
	by := a.heardBy.Load()
	return by != nil && *by == b
}

// judge says who asks, by these keys: nobody in an open ledger. The error says why the route is not for them.
func (c *call) judge(keys *access.Table) (*access.Principal, error) {
	needs := c.route.needs
	if keys == nil && len(needs) > 0 {
		return nil, nil
	}
	if keys == nil {
		return nil, lacking(&access.Principal{}, needs)
	}
	who, err := authenticate(keys, c.r, c.timeOfDay())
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
func (c *call) review() error {
	if c.reviewed || c.route.public || c.r.Method != http.MethodGet && c.r.Method != http.MethodHead {
		return nil
	}
	c.reviewed = true
	return c.rejudge()
}

// rejudge looks whether a request is still for who sent it, by the keys of now. What takes long is judged again when it has come: a
// body that is held back outlives neither the key that it came with nor the time in which the ledger was open.
func (c *call) rejudge() error {
	if c.route.public {
		return nil
	}
	keys, err := c.access(c.route.offline)
	if err != nil || keys == c.keys && (keys == nil || time.Since(c.start) < time.Second) { // else the key may have expired
		return err
	}
	who, err := c.judge(keys)
	if err != nil {
		return err
	}
	if c.who == nil || who.Role != c.who.Role || !slices.Equal(who.Prefixes, c.who.Prefixes) {
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady,
			detail: "what you may do has changed since this request began; ask again"}
	}
	return nil
}

// operator says whether who asks may know what only operators do. It is for routes that everybody may ask.
func (c *call) operator() bool {
	keys, err := c.access(c.backend.Status().Fenced != nil)
	if err != nil || keys == nil {
		return err == nil
	}
	who, err := authenticate(keys, c.r, c.timeOfDay())
	return err == nil && who.May(access.Operate)
}

// covered says why a key of the ledger is not for who asks. It is asked before anything is looked up, so that the answer is the same
// whether there is such a key or not.
func (c *call) covered(key []byte) error {
	if c.who == nil || c.who.Covers(key) {
		return nil
	}
	return forbidden("the key lies below none of the prefixes that you may use")
}

// writable is covered for a write.
func (c *call) writable(key []byte) error {
	if c.keys.Reserved(key) {
		return forbidden("only the ledger itself writes below " + c.keys.Prefix())
	}
	return c.covered(key)
}

// bounded says whether who asks sees a part of the ledger only.
func (c *call) bounded() bool { return c.who != nil && c.who.Prefixes != nil }

// readsValues says whether lists may show values to who asks.
func (c *call) readsValues() bool { return c.who == nil || c.who.May(access.Read) }

// principal is the name of who asks; empty in an open ledger.
func (c *call) principal() string {
	if c.who == nil {
		return ""
	}
	return c.who.Name
}
