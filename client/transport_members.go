package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/route"
)

// memberChoice holds the state for choosing among the endpoints of a ledger without regions.
type memberChoice struct {
	on atomic.Bool // one of several endpoints has reported a role

	mu      sync.Mutex
	members *route.Members
}

// keyReadPaths are the beginnings of the paths whose linearizable reads go to the fastest member. Lists and
// queries stay at one endpoint, because their latencies are not comparable and they profit from its caches.
var keyReadPaths = []string{"/v1/proof/answer", "/v1/kv/", getPath, "/v1/proof/state", "/v1/proof/latest/", "/verify/"}

// isKeyRead reports whether r is a linearizable read of single keys.
func (r *call) isKeyRead() bool {
	hasPath := slices.ContainsFunc(keyReadPaths, func(path string) bool { return strings.HasPrefix(r.target, path) })
	return hasPath && !r.isWrite() && !r.isList && !r.unread && !strings.Contains(r.target, "consistency=stale")
}

// isDataWrite reports whether r is a write that a follower would forward, and that can be sent again if the
// leader has just failed.
func (r *call) isDataWrite() bool {
	isData := strings.HasPrefix(r.target, "/v1/") && !strings.HasPrefix(r.target, "/v1/admin/")
	return isData && r.isWrite() && (r.upload == nil || r.upload.section != nil)
}

// chooseMember returns the endpoint that a call tries before home and the others, or route.NoEndpoint. It
// starts the probes of a search if one is due, and does not wait for them.
func (d *dispatcher) chooseMember(ctx context.Context, r *call, home uint32) int {
	c := &d.choice
	if !c.on.Load() || d.routing.on.Load() {
		return route.NoEndpoint
	}
	isWrite := r.isDataWrite()
	if !isWrite && !r.isKeyRead() {
		return route.NoEndpoint
	}

	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, at := range c.members.StartSearch(int(home), now) {
		d.probeRole(ctx, at, now)
	}
	if isWrite {
		return c.members.ChooseLeader(int(home))
	}
	return c.members.ChooseReader(int(home), now)
}

// probeRole starts a request whose response reports an endpoint's role.
func (d *dispatcher) probeRole(ctx context.Context, at int, now time.Time) {
	endpoint := d.endpoints[at]
	d.probes.joinOrStart(ctx, "role of "+endpoint, now, func(ctx context.Context) (route.Vitals, error) {
		r := &call{method: http.MethodGet, target: "/livez", limit: maxSmallResponse, probe: true}
		_, err := d.attempt(ctx, endpoint, nil, r)
		return route.Vitals{}, err
	})
}

// observeRole records the role that a response reports.
func (d *dispatcher) observeRole(endpoint string, h http.Header) {
	role := route.Unknown
	switch h.Get("X-Scribe-Role") {
	case "leader":
		role = route.Leader
		if h.Get("X-Scribe-Busy") != "" {
			role = route.BusyLeader
		}
	case "follower":
		role = route.Follower
	}
	if role != route.Unknown {
		d.choice.on.Store(true)
	}
	d.recordRole(slices.Index(d.endpoints, endpoint), role, h.Get("X-Scribe-Cluster"))
}

func (d *dispatcher) recordRole(at int, role route.Role, cluster string) {
	if c := &d.choice; c.on.Load() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.members.RecordRole(at, role, cluster)
	}
}

// recordMember records the outcome of an attempt that began at the given time.
func (d *dispatcher) recordMember(at uint32, r *call, began time.Time, err error) {
	c := &d.choice
	if !c.on.Load() {
		return
	}

	rejection, hasResponded := errors.AsType[*Error](err)
	// A member's rate limit rejects quickly, which must not attract more calls.
	isAnswer := hasResponded && !rejection.isServerFailure() && rejection.Status != http.StatusTooManyRequests
	switch {
	case err != nil && !isAnswer:
		d.recordRole(int(at), route.Unknown, "")
	case r.isKeyRead():
		now := time.Now()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.members.RecordRead(int(at), now.Sub(began), now)
	}
}
