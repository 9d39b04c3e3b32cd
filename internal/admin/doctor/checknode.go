package doctor

import (
	"cmp"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/base/runbook"
)

// checkDetails reports what keeps nodes from serving, or from serving well, by their own word.
func (d *diagnosis) checkDetails() {
	for _, n := range d.nodes {
		h := n.Health
		if h.Clock.Problem != "" { // first, because certificates and the store's signatures go by the clock
			d.report(Warning, runbook.WrongClock, n, h.Clock.Problem)
		}
		if c := h.ClusterCertificate; c.condition() == condition.CertificateExpired {
			d.explained[h.NodeID] = true
			d.report(d.outage(), runbook.Certificate, n, "between members, "+c.Problem)
		}
		heading, urgency := runbook.For(h.condition()), Warning
		switch {
		case h.Status == "ok", heading == runbook.MajorityLost, h.Detail == "" && d.waitsForLeader(n):
			continue
		case heading == runbook.WrongClock && h.Clock.Problem != "":
			continue
		case d.reportFailover(n):
			d.explained[h.NodeID] = true
			continue
		case heading == runbook.TwoClusters:
			urgency = Critical
		case h.Status != "degraded":
			urgency = d.outage()
		case h.rejectsWrites():
			urgency = Critical
		}
		if d.explained[h.NodeID] = true; h.Detail == "" {
			d.add(urgency, runbook.CannotAsk, "a node is not well, and does not tell this caller why", n.name()+" is "+h.Status,
				Step{"Read its log, on its machine", logCommand})
			continue
		}
		d.report(urgency, heading, n, h.Detail)
	}
}

// checkSections reports the rest of /health, but for what follows from an earlier finding.
func (d *diagnosis) checkSections() {
	writable := d.leader != 0 && !d.found(Critical, runbook.FullDisk)
	for _, n := range d.nodes {
		h := n.Health
		tell := func(u Urgency, heading runbook.Heading, prefix, problem string) {
			if problem != "" {
				d.report(u, heading, n, prefix+problem)
			}
		}
		for _, bad := range h.Damaged {
			if (bad.What != "upload" || h.Tier.Problem == "") && !h.explains(bad.Section) {
				tell(Warning, runbook.ForCopy(bad.What, bad.condition()), bad.What+" of segment "+bad.Segment+": ", bad.Problem)
			}
		}
		if h.Tier.condition() == condition.StoreIsPrivate { // a cluster need not have one
			d.add(Notice, runbook.StoreAway, "the cluster has no object store", n.name()+": "+h.Tier.Problem,
				Step{"For a cold tier, copy that folder to a store that all members reach, and name it on each", "scribe tier copy " + d.dir(h.NodeID) + "/cold NEW_STORE"})
		} else if !h.explains(h.Tier.Section) {
			tell(Warning, runbook.ForTier(h.Tier.condition()), "", h.Tier.Problem)
		}
		if writable && h.Status == "ok" {
			tell(Warning, runbook.NotSigned, "", h.Signing.Problem)
			for _, w := range h.Signing.Witnesses {
				tell(Notice, runbook.NotSigned, "witness "+w.Name+": ", w.Problem)
			}
		}
		tell(Warning, runbook.Certificate, "for clients, ", h.Certificate.Problem)
		tell(Warning, runbook.Certificate, "between members, ", h.ClusterCertificate.Problem)
		if n.FreeBytes < 2*n.ReserveBytes && h.condition() != condition.DiskFull {
			d.report(Notice, runbook.FullDisk, n, shortOfSpace(n.FreeBytes, n.ReserveBytes))
		}
		tell(Notice, runbook.OpenPort, "", h.Open)
	}
}

// explains reports whether a section's problem is the same shortage that the node already reports.
func (h *Health) explains(s Section) bool {
	code := s.condition()
	return code == h.condition() && (code == condition.DiskFull || code == condition.TooManyOpenFiles)
}

func shortOfSpace(free, reserve uint64) string {
	return fmt.Sprintf("%d MiB are free, and the disk counts as full below %d MiB", free>>20, reserve>>20)
}

// report adds a message of a node, with the advice for its heading.
func (d *diagnosis) report(u Urgency, h runbook.Heading, n *Node, message string) {
	problem, steps := d.advice(h, n.Health.NodeID, n.URL)
	d.add(u, h, problem, n.name()+": "+message, steps...)
}

// advice returns the problem that a heading stands for, and what to do for the node with this id, which is asked at url.
func (d *diagnosis) advice(h runbook.Heading, id uint64, url string) (problem string, steps []Step) {
	at := " --endpoint " + word(cmp.Or(url, "URL"))
	switch h {
	case runbook.FullDisk:
		steps = []Step{{"Enlarge the disk, or remove what is not the ledger's; never delete from wal/ or segments/", "df -h " + d.dir(id)}}
		if n := d.node(id); n != nil && n.Health.Tier.Usable {
			steps = append(steps, Step{"If the object store is on another disk, move the segments of " + n.name() + " there",
				"scribe tier evict --endpoint " + word(n.URL)})
		}
		return "a disk is short of space", steps
	case runbook.WrongClock:
		return "a clock is wrong, or was", []Step{{"Look at the clocks of these machines", "date -u"}, {"Set those that are wrong", "timedatectl set-ntp true"}}
	case runbook.DamagedDisk:
		return "data is damaged, or a disk fails", []Step{{"Look for errors of the disk, on its machine", "dmesg --level=err"},
			{fmt.Sprintf("Once node %d serves, have it replace what is bad", id), "scribe scrub" + at}}
	case runbook.StoreAway:
		return "the object store cannot be used as it should", []Step{{"See what the store answers, and how much waits", "scribe tier status" + at},
			{"When the store is back, or its settings are right, upload what waits", "scribe tier" + at}}
	case runbook.Restore:
		return "the ledger was restored, and has no store to write to",
			[]Step{{"Copy the archive, name the copy in tier.dir or tier.s3, and restart", "scribe tier copy BACKUP NEW_STORE"}}
	case runbook.NotReady:
		return "a node does not serve yet", []Step{{"Start whom it waits for, if anybody, and watch it", "scribe status" + at}}
	case runbook.Refused:
		return "the cluster does not take a node with this data directory",
			[]Step{{"See that the node has its own directory, and that the disk is mounted; else the runbook says how it joins anew", "df -h " + d.dir(id)}}
	case runbook.TwoClusters:
		return "two ledgers have the same cluster.name", []Step{{"See who belongs to this one, before you stop or rename the other", "scribe status" + at}}
	case runbook.Upgrade:
		return "a member runs an older program", []Step{{"Install the newer one there, and restart it", "systemctl restart scribe"}}
	case runbook.OpenFiles:
		return "a node has no file descriptors left", []Step{{"Raise its limit now, and LimitNOFILE for later starts", "prlimit --pid PID --nofile=1048576"}}
	case runbook.NotSigned:
		return "checkpoints lack a signature", []Step{{"Bring back the member with the key, or the witness, and check", "scribe checkpoint" + at}}
	case runbook.Certificate:
		return "a certificate expires, or has expired",
			[]Step{{"Put a new one in its place, which needs no restart; with the ledger's own CA", "scribe certs node NAME HOST --ledger LEDGER --node-id ID"}}
	case runbook.OpenPort:
		return "ports are open to everybody who reaches them", []Step{{"Follow docs/operations/security.md, which begins with", "scribe certs ca"}}
	case runbook.AuditGaps:
		return "requests are not recorded", []Step{{"Make access.audit_file writable, and have the node open it again", "systemctl kill -s HUP scribe"}}
	}
	return "a node reports a fault", []Step{{"Save the evidence", "scribe debug" + at}, {"Restart the node, on its machine", "systemctl restart scribe"}}
}
