package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// sharedSettings lists the settings whose guarantee holds only if all members have the same value.
var sharedSettings = []struct {
	key     string
	urgency Urgency
	effect  string
}{
	{"access.read_log_file", Warning, "only some members keep a read log, so reads on the others are not recorded"},
	{"access.audit_file", Warning, "only some members keep an audit file, so requests to the others are not recorded"},
	{"idempotency.retention", Warning, "the time in which a retry is safe depends on the member that received the write"},
	{"regions.fence_after", Warning, "members differ in their lease, so two regions may accept writes after a failover"},
	{"tier.backend", Warning, "the archive depends on which member leads"},
	{"tier.s3.object_lock", Warning, "the lock on a segment depends on which member leads"},
	{"witness.policy_file", Warning, "checkpoints are cosigned only while certain members lead"},
	{"witness.required", Warning, "only some members withhold a checkpoint that lacks its cosignatures"},
	{"signing.holders", Warning, "a member may receive the signing key although another excludes it"},
	{"signing.wrap_key", Notice, "only some members wrap their signing key"},
	{"tier.s3.sse", Notice, "the encryption of a segment in the store depends on which member leads"},
	{"tls.client_ca_file", Notice, "only some members require a client certificate"},
	{"tls.close_expired_clients", Notice, "only some members close a connection when its client certificate expires"},
	{"regions.preferred", Notice, "members disagree about where the leader should run"},
}

// checkSettings compares the nodes' settings. A node that does not report a setting is left out.
func (d *diagnosis) checkSettings() {
	for _, s := range sharedSettings {
		nodesByValue := make(map[string][]uint64)
		for _, n := range d.nodes {
			if value, isKnown := n.Health.Settings[s.key]; isKnown {
				nodesByValue[value] = append(nodesByValue[value], n.Health.NodeID)
			}
		}
		if len(nodesByValue) < 2 {
			continue
		}
		for _, value := range slices.Sorted(maps.Keys(nodesByValue)) {
			evidence := fmt.Sprintf("%s: %s is %s", humanize.Nodes(nodesByValue[value]), s.key, value)
			d.addFinding(s.urgency, runbook.SettingsDiffer, s.effect, evidence,
				Step{"Configure " + s.key + " alike on every member, and restart those that you changed, one at a time", "systemctl restart scribe"})
		}
	}
}
