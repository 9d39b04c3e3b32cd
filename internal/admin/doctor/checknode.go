package doctor

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// checkDetails reports the problems that nodes report about their own ability to serve.
func (d *diagnosis) checkDetails() {
	for _, n := range d.nodes {
		h := n.Health
		// first, because certificates and store request signatures depend on the clock
		if h.Clock.Problem != "" {
			d.reportNode(Warning, runbook.WrongClock, n, h.Clock.Problem)
		}
		if c := h.ClusterCertificate; c.Code == condition.CertificateExpired {
			d.explained[h.NodeID] = true
			d.reportNode(d.outageUrgency(), runbook.Certificate, n, "between members, "+c.Problem)
		}
		heading, urgency := runbook.For(h.condition()), Warning
		switch {
		case h.Status == "ok", heading == runbook.MajorityLost, h.Detail == "" && d.waitsForLeader(n):
			continue
		case heading == runbook.WrongClock && h.Clock.Problem != "", h.repeatsSection():
			continue
		case d.reportFailover(n):
			d.explained[h.NodeID] = true
			continue
		case heading == runbook.TwoClusters:
			urgency = Critical
		case h.Status != "degraded":
			urgency = d.outageUrgency()
		case h.WritesRejected, heading == runbook.StalledDisk && d.areWritesStalled():
			urgency = Critical
		}
		d.explained[h.NodeID] = true
		if h.Detail == "" {
			d.addFinding(urgency, runbook.CannotAsk, "a node is unhealthy and does not give this caller the reason", n.name()+" is "+h.Status,
				Step{"Read its log, on its machine", logCommand})
			continue
		}
		d.reportNode(urgency, heading, n, h.Detail)
	}
}

// checkSections reports the rest of /health, except for the effects of earlier findings.
func (d *diagnosis) checkSections() {
	writable := d.leader != 0 && !d.hasFinding(Critical, runbook.FullDisk) && !d.hasFinding(Critical, runbook.StalledDisk)
	for _, n := range d.nodes {
		h := n.Health
		tell := func(u Urgency, heading runbook.Heading, prefix, problem string) {
			if problem != "" {
				d.reportNode(u, heading, n, prefix+problem)
			}
		}
		for _, bad := range h.Damaged {
			if bad.Code == condition.SegmentHidden {
				d.reportHidden(n, bad.Segment, bad.Remedy)
			} else if (bad.What != "upload" || h.Tier.Problem == "") && !h.hasSameCause(bad.Code) {
				tell(Warning, runbook.ForCopy(bad.What, bad.Code), bad.What+" of segment "+bad.Segment+": ", bad.Problem)
			}
		}
		if h.Tier.Code == condition.StoreIsPrivate { // a cluster does not need an object store
			d.addFinding(Notice, runbook.StoreAway, "the cluster has no object store", n.name()+": "+h.Tier.Problem,
				Step{"For a cold tier, copy that directory to a store that all members can reach, and configure it on each", "scribe tier copy " + d.dirArg(h.NodeID) + "/cold NEW_STORE"})
		} else if !h.hasSameCause(h.Tier.Code) && !isFenced(n) { // a fenced node does not use the store
			tell(Warning, runbook.ForTier(h.Tier.Code), "", h.Tier.Problem)
		}
		for _, c := range h.Conditions { // these have no section, and another condition may hide them
			heading := runbook.For(c.Code)
			switch {
			case c.Code == condition.SigningKeyNotWrapped:
				tell(Notice, heading, "", c.Problem)
			case h.Status == "degraded" && (slices.Contains(keyHeadings, heading) || heading == runbook.CompactionStuck):
				tell(Warning, heading, "", c.Problem)
			}
		}
		// A member that lacks its master key may be unable to sign, and a new signing key would not help.
		awaitsMasterKey := h.hasCondition(condition.MasterKeyUnavailable) || h.hasCondition(condition.SigningKeyLocked)
		if h.condition() != condition.FewKeyHolders && !awaitsMasterKey { // another condition hides it
			tell(Warning, runbook.FewKeyHolders, "", h.Signing.Holders.Problem)
		}
		if writable && (h.Status == "ok" || h.repeatsSection() || h.condition() == condition.FewKeyHolders) {
			tell(Warning, runbook.NotSigned, "", h.Signing.Problem)
		}
		if writable && (h.Status == "ok" || h.Status == "degraded") {
			for _, w := range h.Signing.Witnesses {
				tell(Notice, runbook.NotSigned, "witness "+w.Name+": ", w.Problem)
			}
		}
		tell(Warning, runbook.Certificate, "for clients, ", h.Certificate.Problem)
		tell(Warning, runbook.Certificate, "between members, ", h.ClusterCertificate.Problem)
		if n.FreeBytes < 2*n.ReserveBytes && h.condition() != condition.DiskFull {
			d.reportNode(Notice, runbook.FullDisk, n, shortOfSpace(n.FreeBytes, n.ReserveBytes))
		}
		tell(Notice, runbook.OpenPort, "", h.Open)
	}
}

// areWritesStalled reports whether the leader's disk has stalled, or too few other disks work.
func (d *diagnosis) areWritesStalled() bool {
	leader := d.nodeByID(d.leader)
	if leader == nil || leader.Health.condition() == condition.DiskStalled {
		return true
	}
	voters, healthy := 0, 0
	for _, m := range d.members {
		if m.Voter {
			voters++
		}
		if m.Voter && m.Healthy {
			healthy++
		}
	}
	return 2*healthy <= voters
}

// keyHeadings are the headings of the conditions that concern the key store and the keys at rest.
var keyHeadings = []runbook.Heading{
	runbook.KeyStore, runbook.KeysMissing, runbook.KeyStoreSettings, runbook.KeyService, runbook.KeyWrapping,
}

// hasCondition reports whether code is among the node's conditions.
func (h *Health) hasCondition(code condition.Code) bool {
	for _, c := range h.Conditions {
		if c.Code == code {
			return true
		}
	}
	return false
}

// repeatsSection reports whether the node is degraded by the problem of one of its sections, which
// checkSections reports.
func (h *Health) repeatsSection() bool {
	if h.Status != "degraded" || h.Detail == "" || h.hasSameCause(h.condition()) {
		return false
	}
	problems := []string{h.Tier.Problem, h.Signing.Problem, h.Certificate.Problem, h.ClusterCertificate.Problem}
	for _, bad := range h.Damaged {
		problems = append(problems, bad.What+" of segment "+bad.Segment+": "+bad.Problem)
	}
	return slices.Contains(problems, h.Detail)
}

// hasSameCause reports whether a section's problem is the same shortage that the node already
// reports.
func (h *Health) hasSameCause(code condition.Code) bool {
	return code == h.condition() && (code == condition.DiskFull || code == condition.TooManyOpenFiles)
}

func shortOfSpace(free, reserve uint64) string {
	return fmt.Sprintf("%d MiB are free; the disk is considered full below %d MiB", free>>20, reserve>>20)
}

// reportNode adds a node's message, with the advice for its heading.
func (d *diagnosis) reportNode(u Urgency, h runbook.Heading, n *Node, message string) {
	if d.reportOwner(u, h, n, message) {
		return
	}
	problem, steps := d.adviceFor(h, n.Health.NodeID, n.URL)
	d.addFinding(u, h, problem, n.name()+": "+message, steps...)
}

const largerDisksPage = "docs/runbook.md#move-to-larger-disks"

// adviceFor returns the problem and the steps for a heading, for node id at url.
func (d *diagnosis) adviceFor(h runbook.Heading, id uint64, url string) (problem string, steps []Step) {
	at := " --endpoint " + humanize.ShellWord(cmp.Or(url, "URL"))
	switch h {
	case runbook.FullDisk:
		steps = []Step{{"Enlarge the disk or remove unrelated files; never delete from wal/ or segments/", "df -h " + d.dirArg(id)}}
		if n := d.nodeByID(id); n != nil && n.Health.Tier.Usable {
			steps = append(steps, Step{"If the object store is on another disk, move the segments of " + n.name() + " there, unless tier.policy.pins keeps them",
				"scribe tier evict --endpoint " + humanize.ShellWord(n.URL)})
		}
		isVoter := slices.ContainsFunc(d.members, func(m client.Member) bool { return m.NodeID == id && m.Voter })
		if isVoter {
			steps = append(steps, Step{"If the disks cannot grow, replace the voters one at a time (" + largerDisksPage +
				"). Start by joining a node with a larger disk", "scribe-node --join ADDR"})
		}
		return "a disk is short of space", steps
	case runbook.StalledDisk:
		return "a disk does not complete writes", []Step{{"Find the device, on its machine", "findmnt --target " + d.dirArg(id)},
			{"Check the device and its connection. The node continues by itself once the disk responds", "dmesg --level=err,warn"}}
	case runbook.WrongClock:
		return "a clock is or was wrong", []Step{{"Check the clocks of these machines", "date -u"}, {"Set those that are wrong", "timedatectl set-ntp true"}}
	case runbook.DamagedDisk:
		if n := d.nodeByID(id); n != nil && n.Health.condition() == condition.DiskError {
			steps = []Step{{"If the node cannot write files, give its user write access, or mount the disk for writing; it retries by itself",
				"ls -ld " + d.dirArg(id) + "/segments"}}
		}
		return "data is corrupt, or a disk is failing", append(steps, Step{"Check for disk errors on its machine", "dmesg --level=err"},
			Step{fmt.Sprintf("Once node %d is serving, have it repair the corrupt data", id), "scribe scrub" + at})
	case runbook.StoreAway:
		if n := d.nodeByID(id); n != nil && n.Health.Role == "none" && n.Health.condition() == condition.StoreUnavailable {
			return "a node cannot start without its object store", []Step{{"Repair the store or correct its settings, and watch the node", "scribe status" + at}}
		}
		return "the object store is not working properly", []Step{{"Check the store's response and the upload backlog", "scribe tier status" + at},
			{"Once the store is back or its settings are fixed, upload the backlog", "scribe tier" + at}}
	case runbook.ArchiveGaps:
		return "the archive lacks segments, so it may not be restorable", []Step{
			{"Keep the previous store, start all members, and upload the segments that they have", "scribe tier" + at},
			{"Copy any others from the previous store or a backup", "scribe tier copy OLD_STORE NEW_STORE --segments-only"}}
	case runbook.ArchiveUnreadable:
		return "the archive has unreadable segments, so it cannot be restored", []Step{
			{"Remove any lifecycle rule that moves objects to an archival storage class, and bring them back to a readable class; " +
				"or correct the permissions. Delete no object, and evict nothing. Then check", "scribe scrub" + at}}
	case runbook.JobFailing:
		return "a background job keeps failing", []Step{{"Remove the cause. The notice ends when the job next succeeds; see its log, on its machine", logCommand}}
	case runbook.SweepHeld:
		return "the object store keeps growing, because absent members may need its old objects",
			[]Step{{"See which members are absent, and bring them back; never delete objects by hand", "scribe status" + at}}
	case runbook.Restore:
		return "the ledger was restored, and has no store to write to",
			[]Step{{"Copy the archive, configure the copy in tier.dir or tier.s3, and restart", "scribe tier copy BACKUP NEW_STORE"}}
	case runbook.DisksEmpty:
		if d.best != nil { // a restore would lose what that member has not published
			return "a node is empty, and does not reach the members of its ledger", []Step{{"Do not restore: a member still has the ledger. " +
				"Correct this node's seeds, or start it with --join and the address of a member", "scribe status --endpoint " + humanize.ShellWord(d.best.URL)}}
		}
		return "the data directories are empty, but the object store holds a ledger", []Step{
			{"If a member may still have its data, check that its disk is mounted, and start it", "df -h " + d.dirArg(id)},
			{"Only if all members have lost their data: check what the store or a backup has, because later writes are lost", "scribe fsck --bucket STORE"},
			{"Then restore the one with more entries, by adding this flag to the settings of every node (" + totalLossPage + ")",
				"scribe-node --restore-from STORE"}}
	case runbook.NotReady:
		return "a node is not serving yet", []Step{{"Start any nodes that it is waiting for, and watch it", "scribe status" + at}}
	case runbook.Refused:
		return "the cluster rejects a node with this data directory",
			[]Step{{"Check that the node has its own directory and that the disk is mounted; otherwise see " +
				"the runbook on rejoining", "df -h " + d.dirArg(id)}}
	case runbook.TwoClusters:
		if n := d.nodeByID(id); n != nil && n.Health.condition() == condition.OtherLedger {
			return "another ledger lists these nodes as members, so they may have lost their data",
				[]Step{{"Send no client to these nodes, and examine the member that the message names", "scribe doctor --endpoint URL"}}
		}
		return "two ledgers have the same cluster.name", []Step{{"List this ledger's members before you stop or rename the other ledger", "scribe status" + at}}
	case runbook.Upgrade:
		return d.upgradeAdvice(at)
	case runbook.IndexStalled:
		return "an index cannot be built", []Step{{"Remove the cause, and watch the progress", "scribe index list" + at}}
	case runbook.CompactionStuck:
		return "a compaction is stuck, so segments may accumulate and slow down reads", []Step{
			{"If it lacks space, enlarge the disk or remove unrelated files", "df -h " + d.dirArg(id)},
			{"If an upgrade is not confirmed yet, confirm it, so that the leader can abandon the compaction", "scribe upgrade" + at}}
	case runbook.OpenFiles:
		return "a node has no file descriptors left", []Step{{"Raise its limit now, and LimitNOFILE for later starts", "prlimit --pid PID --nofile=1048576"}}
	case runbook.NotSigned:
		return "checkpoints lack a signature", []Step{{"Bring back the member with the key, or the witness, and check", "scribe checkpoint" + at}}
	case runbook.FewKeyHolders:
		return "too few members hold the signing key", []Step{{"Start the members that are down. Add a key that you supplied to signing.key_file " +
			"on every voter, and have each node reload it", "systemctl kill -s HUP scribe"},
			{"Or replace it with a generated key, which every voter in signing.holders receives", "scribe signing rotate" + at}}
	case runbook.Certificate:
		return "a certificate is about to expire or has expired, or its replacement is invalid",
			[]Step{{"Replace it, which needs no restart; with the ledger's own CA", "scribe certs node NAME HOST --ledger LEDGER --node-id ID --overwrite"},
				{"If a CA is named, rotate it as docs/operations/security.md describes, starting with", "scribe certs ca --dir NEW"}}
	case runbook.OpenPort:
		return "ports are open to anyone who can reach them", []Step{
			{"Protect them, and then remove network.allow_unprotected. Follow docs/operations/security.md, which starts with", "scribe certs ca"}}
	case runbook.KeyStore: // a restart would drop the keys that the node still has
		return "values with a subject may be unavailable, and erasures may be incomplete",
			[]Step{{"Restore access to the key store. If you changed the master key file, have the node reload it", "systemctl kill -s HUP scribe"}}
	case runbook.KeyService: // a restart would drop the keys that the node still has
		return "the key service has not delivered the master key",
			[]Step{{"Restore access to the key service, and restart no member meanwhile. The node retries by itself; check", "scribe doctor" + at}}
	case runbook.KeyWrapping:
		if n := d.nodeByID(id); n != nil && !n.Health.hasCondition(condition.SigningKeyLocked) {
			return "a signing key is still stored in plaintext", []Step{{"The node retries by itself. On its machine, check why it fails", logCommand}}
		}
		return "a node cannot unwrap its signing key", []Step{{"Give the node the master key that wrapped it, and have the node reload it; " +
			"if that key is lost, follow the runbook", "systemctl kill -s HUP scribe"}}
	case runbook.KeyStoreSettings:
		return "the key store of subjects is not shared by all members, or would be lost with a disk",
			[]Step{{"Save the keys, if there are any", "scribe subject backup keys.ndjson" + at},
				{"Give every member the same master key, and the same erasure.dir or erasure.s3 off its disk; restart each", "systemctl restart scribe"},
				{"If the store is new, copy the keys to it", "scribe subject restore keys.ndjson" + at}}
	case runbook.KeysMissing:
		return "values cannot be read, because their subject keys are missing",
			[]Step{{"Restore the newest backup of the key store", "scribe subject restore FILE" + at},
				{"Only if no backup has the keys, give up their values", "scribe subject record-loss" + at}}
	case runbook.ReadLog:
		return "reads of values are rejected", []Step{{"Make access.read_log_file writable, or free space on its disk; the node resumes by itself", "df -h"}}
	case runbook.AuditGaps:
		return "requests are not recorded", []Step{{"Make access.audit_file writable, and have the node reopen it", "systemctl kill -s HUP scribe"}}
	}
	return "a node reports a fault", []Step{{"Save the evidence", "scribe debug" + at}, {"Restart the node, on its machine", "systemctl restart scribe"}}
}
