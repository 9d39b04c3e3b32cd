package main

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

// sharedSettings returns the settings that scribe doctor compares between members. Paths may differ,
// so only their presence is shown. The values are compared across releases, so their form must not change.
func sharedSettings(c config.Config) map[string]string {
	presence := func(value string) string {
		if value == "" {
			return "unset"
		}
		return "set"
	}
	out := map[string]string{
		"access.read_log_file":      presence(c.Access.ReadLogFile),
		"access.audit_file":         presence(c.Access.AuditFile),
		"tls.client_ca_file":        presence(c.TLS.ClientCAFile),
		"tls.close_expired_clients": fmt.Sprint(c.TLS.CloseExpiredClients),
	}
	if c.Archive.ReadOnly {
		return out
	}
	out["idempotency.retention"] = c.Idempotency.Retention.String()
	out["regions.fence_after"] = c.Regions.FenceAfter.String()
	out["regions.preferred"] = fmt.Sprint(c.Regions.Preferred)
	out["signing.holders"] = fmt.Sprint(slices.Sorted(slices.Values(c.Signing.Holders)))
	out["signing.wrap_key"] = fmt.Sprint(c.Signing.WrapKey)
	out["witness.policy_file"] = presence(c.Witness.PolicyFile)
	out["witness.required"] = fmt.Sprint(c.Witness.Required)
	out["tier.backend"] = c.Tier.Backend
	if c.Tier.Private() {
		out["tier.backend"] = "none" // No other member can read that folder.
	}
	if s3 := c.Tier.S3; c.Tier.Backend == "s3" {
		out["tier.s3.sse"] = presence(s3.SSE)
		out["tier.s3.object_lock"] = "false"
		if s3.ObjectLock {
			out["tier.s3.object_lock"] = fmt.Sprintf("true (%s, %s)", s3.ObjectLockMode, s3.ObjectLockRetention)
		}
	}
	return out
}
