package s3store

import (
	"context"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

const (
	// renewalLead is how long before their expiry credentials are first renewed, at most.
	renewalLead = 10 * time.Minute
	// minRenewalDelay separates the last attempts before the expiry.
	minRenewalDelay = time.Second
	// maxIdleRenewal ends the renewals of a store that was dropped without Close.
	maxIdleRenewal = 24 * time.Hour
)

// renewingCredentials renews temporary credentials in the background before they expire. It is safe
// for concurrent use.
//
// The SDK's cache renews only what it regards as expired, makes every request wait for that, and fails
// them all if the renewal fails. A renewal therefore fills a new cache, which replaces the current one
// only if it has credentials that last longer. If none succeeds in time, the current cache expires,
// and the next request asks for credentials itself.
type renewingCredentials struct {
	load func() aws.CredentialsProvider // returns an empty cache, whose attempts have a timeout

	mu      sync.Mutex
	current aws.CredentialsProvider
	usedAt  time.Time
	expires time.Time          // of the newest credentials
	cancel  context.CancelFunc // ends the goroutine that renews; nil if there is none
}

func newRenewingCredentials(load func() aws.CredentialsProvider) *renewingCredentials {
	return &renewingCredentials{load: load, current: load()}
}

// Retrieve returns the current credentials. It waits only if there are no valid ones.
func (c *renewingCredentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	c.mu.Lock()
	current := c.current
	c.mu.Unlock()
	v, err := current.Retrieve(ctx)
	if err != nil || !v.CanExpire {
		return v, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.usedAt = time.Now()
	if current == c.current {
		c.expires = v.Expires
	}
	if c.cancel == nil && !v.Expired() {
		var renewing context.Context
		renewing, c.cancel = context.WithCancel(context.Background())
		go c.renewLoop(renewing)
	}
	return v, nil
}

// stop ends the renewals until the next call of Retrieve.
func (c *renewingCredentials) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopLocked()
}

func (c *renewingCredentials) stopLocked() {
	if c.cancel != nil {
		c.cancel()
		c.cancel = nil
	}
}

func (c *renewingCredentials) renewLoop(ctx context.Context) {
	for {
		delay, isWanted := c.planRenewal(ctx)
		if !isWanted {
			return
		}
		select {
		case <-time.After(delay):
			c.renew(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// planRenewal returns the time until the next attempt, or stops the renewals. Within renewalLead, each
// attempt comes after half of the remaining time.
func (c *renewingCredentials) planRenewal(ctx context.Context) (delay time.Duration, isWanted bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() != nil {
		return 0, false
	}
	remaining := time.Until(c.expires)
	if remaining <= 0 || time.Since(c.usedAt) > maxIdleRenewal {
		c.stopLocked()
		return 0, false
	}
	return max(remaining-renewalLead, remaining/2, minRenewalDelay), true
}

// renew makes one attempt. If failures last until the expiry, requests report their cause.
func (c *renewingCredentials) renew(ctx context.Context) {
	next := c.load()
	v, err := next.Retrieve(ctx)
	if err != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !v.CanExpire:
		// The chain now finds permanent credentials, so nothing remains to be renewed.
		c.current, c.expires = next, time.Time{}
	case v.Expires.After(c.expires):
		c.current, c.expires = next, v.Expires
	}
}
