package httpapi

import (
	"context"
	"time"
)

// A KeyService is the source of a node's master keys. Its failures appear in the Backend's status.
type KeyService interface {
	// CanProbe reports whether Probe has anything to check.
	CanProbe() bool
	// Probe checks that the service still delivers the keys, and reports whether the check has
	// finished before ctx. It limits the rate of the checks itself.
	Probe(ctx context.Context) (isFinished bool)
}

// keyProbeWait limits the wait for a probe, so that a relayed response arrives within relayTimeout.
const keyProbeWait = 2 * time.Second

// probeKeys probes the key service if the request asks for that, and returns the field key_probe of
// /health. It must be called only for an operator, because a probe may run a command.
func (h healthHandler) probeKeys(c *call) (state string) {
	service := h.opt.KeyService
	if service == nil || !service.CanProbe() {
		return ""
	}
	if !isKeyProbeRequested(c) {
		return "available"
	}
	c.req.liftHeaderDeadline()
	ctx, cancel := context.WithTimeout(c.req.Context(), keyProbeWait)
	defer cancel()
	if service.Probe(ctx) {
		return "finished"
	}
	return "running"
}

// isKeyProbeRequested reports whether probe_keys is set. An invalid query never fails a health check.
func isKeyProbeRequested(c *call) bool {
	q, err := c.req.parseQuery()
	if err != nil {
		return false
	}
	isSet, err := q.getBool("probe_keys")
	return err == nil && isSet
}
