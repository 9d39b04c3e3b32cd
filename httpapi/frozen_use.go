package httpapi

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

const (
	// frozenUseTarget is the relayed request for a member's last uses. Clients cannot send it.
	frozenUseTarget = "/frozen-use"
	// frozenUseTimeout limits how long an unreachable member delays the list of access keys.
	frozenUseTimeout = 2 * time.Second
)

// frozenUse tracks which access keys have used the frozen routes since this node started. It is safe for
// concurrent use.
type frozenUse struct {
	api      *API
	requests prometheus.Counter

	mu   sync.Mutex
	last map[string]time.Time // by the name of the access key
}

func newFrozenUse(a *API) *frozenUse {
	return &frozenUse{api: a, last: make(map[string]time.Time), requests: prometheus.NewCounter(prometheus.CounterOpts{
		Name: "scribe_http_frozen_requests_total", Help: "Requests for live extracts, which only older clients send."})}
}

// recordUse counts a request to a frozen route, and logs each access key's first one in an hour.
func (u *frozenUse) recordUse(c *call) {
	u.requests.Inc()
	keys, err := c.backend.Access()
	if err != nil || c.auth.principal == nil {
		return
	}
	name, now := c.auth.principal.Name, c.req.start.UTC().Truncate(time.Second)
	u.mu.Lock()
	previous := u.last[name]
	if now.After(previous) {
		u.last[name] = now
	}
	if len(u.last) > 2*access.MaxKeys { // most have been revoked
		maps.DeleteFunc(u.last, func(name string, _ time.Time) bool { return keys.Key(name) == nil })
	}
	u.mu.Unlock()
	if previous.Before(now.Truncate(time.Hour)) {
		c.logger().Info("an older client uses a frozen route, so its reads append entries; upgrade the client")
	}
}

// encodeResponse returns the relay's response to frozenUseTarget.
func (u *frozenUse) encodeResponse() []byte {
	u.mu.Lock()
	defer u.mu.Unlock()
	body, err := json.Marshal(u.last)
	if err != nil {
		return nil
	}
	return append(binary.BigEndian.AppendUint16(nil, http.StatusOK), body...)
}

// queryMembers returns the last use of each access key on any member, and the members that did not report.
func (u *frozenUse) queryMembers(ctx context.Context, b Backend) (last map[string]time.Time, unreported []uint64) {
	ctx, cancel := context.WithTimeout(ctx, frozenUseTimeout)
	defer cancel()
	last = make(map[string]time.Time)
	var mu sync.Mutex
	var queries sync.WaitGroup
	for _, m := range b.Status().Members {
		queries.Go(func() {
			_, body, err := u.api.queryMember(ctx, b, m.NodeID, frozenUseTarget)
			mu.Lock()
			defer mu.Unlock()
			var uses map[string]time.Time
			if err != nil || json.Unmarshal(body, &uses) != nil {
				unreported = append(unreported, m.NodeID)
			}
			for name, at := range uses {
				if at.After(last[name]) {
					last[name] = at
				}
			}
		})
	}
	queries.Wait()
	slices.Sort(unreported)
	return last, unreported
}
