package regional

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/doctor"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// resumeOwnership follows scribe doctor until the surviving cluster owns its stores and publishes. That
// needs a command only if a second environment has run while production was absent, or if a lost
// region has published entries that the cluster lacks.
func (o *operator) resumeOwnership() {
	was := o.bucket.latest()
	root, err := o.awaitLeader().Ledger().RootAt(was.TreeSize)
	hasFormer := len(o.failovers) > 0 || o.recoveredFrom != ""
	hasDiverged := hasFormer && was.TreeSize > 0 && (err != nil || root != was.Root)
	hasStaging := len(o.staging.machines) > 0
	// A recovered cluster only reads the stores if it has seen the old members renew their lease.
	mayAdvise := hasDiverged || o.recoveredFrom != "" || hasStaging && o.staging.wasAbsent.Load()
	if hasStaging && !mayAdvise {
		o.count(keptStores)
	}
	if mayAdvise && !hasFormer && o.rand.IntN(4) == 0 {
		o.discardRehearsal()
		was = o.bucket.latest()
	}
	o.failovers, o.recoveredFrom = nil, ""
	isResumed := func() bool {
		if o.now%o.heartbeat != 0 || o.leader() == nil {
			return false
		}
		now := o.bucket.latest()
		return !slices.ContainsFunc(o.members(), (*process).lacksStore) &&
			(o.bucket == nil || now.Manifest != was.Manifest && now.Owner.Allows(o.cluster))
	}
	for range 10 {
		if o.followDoctor(false) {
			if was = o.bucket.latest(); !mayAdvise {
				o.must(errors.New("the doctor asks for a command, although no other cluster has had the stores"))
			}
		}
		if o.runAtMost(2*ownerLease, isResumed) {
			return
		}
	}
	o.must(errors.New("the surviving cluster does not own its stores and publish"))
}

func (p *process) lacksStore() bool {
	return slices.ContainsFunc(p.Status().Stores, func(s nodeapi.StoreOwner) bool { return !s.Owned })
}

// diagnose runs scribe doctor against the leader.
func (o *operator) diagnose() (report doctor.Report) {
	endpoints, done := []string{"http://" + o.awaitLeader().httpAddr}, make(chan struct{})
	o.clients.Go(func() {
		defer close(done)
		report = doctor.Diagnose(doctor.Facts{Nodes: doctor.Ask(o.ctx, endpoints,
			doctor.Options{Timeout: 5 * time.Second, Client: client.Options{HTTPClient: &http.Client{Transport: o.shell}}})})
	})
	o.runUntil("scribe doctor", func() bool { return isClosed(done) })
	return report
}

// followDoctor runs the first command of the doctor's report that changes a store, and reports whether
// there was one. The operator checks nothing, and knows only whether the former cluster is lost.
func (o *operator) followDoctor(isFormerLost bool) bool {
	report := o.diagnose()
	if strings.Contains(report.String(), "--discard-former") {
		o.takeStores(true)
		return true
	}
	for _, finding := range report.Findings {
		for _, step := range finding.Steps {
			var from uint64
			_, saving, _ := strings.Cut(step.Do, "scribe entries --from ")
			switch _, err := fmt.Sscanf(saving, "%d", &from); {
			case strings.HasPrefix(step.Command, "scribe disaster declare-lost") && finding.Heading == runbook.OtherOwner:
				o.declareOriginalLost(step.Command)
			case strings.HasPrefix(step.Command, "scribe store take") && finding.Heading == runbook.OtherOwner:
				o.takeStores(false)
			case strings.HasPrefix(step.Command, "scribe-node --restore-from") && err == nil && isFormerLost:
				o.restoreNewerArchive(from)
			case strings.HasPrefix(step.Command, "scribe tier copy") && strings.HasSuffix(step.Command, "--segments-only"):
				o.leaveArchive()
			default:
				continue
			}
			o.logf("as the doctor advised: %s", step.Command)
			return true
		}
	}
	return false
}

// declareOriginalLost runs scribe disaster declare-lost. After a failure, the doctor asks for it again.
func (o *operator) declareOriginalLost(command string) {
	_, endpoint, _ := strings.Cut(command, " --endpoint ")
	endpoints, done := []string{endpoint}, make(chan struct{})
	c, err := client.New(endpoints, client.Options{HTTPClient: &http.Client{Transport: o.shell}})
	o.must(err)
	o.clients.Go(func() {
		defer close(done)
		defer c.Close()
		_, err = c.MarkChecklist(o.ctx, checklist.OriginalLost)
	})
	o.runUntil("scribe disaster declare-lost", func() bool { return isClosed(done) })
	o.logf("the original is declared lost: %v", err)
}

// takeStores runs scribe store take. It adds --discard-former if the command says that this drops no entry.
func (o *operator) takeStores(discardFormer bool) {
	leader := o.awaitLeader()
	_, err := leader.TakeStores(context.Background(), discardFormer)
	if o.logf("%v takes the stores: %v", leader, err); isRejection(err) && strings.Contains(err.Error(), "drops no entry") {
		_, err = leader.TakeStores(context.Background(), true)
	}
	if leader.woken = true; !isRejection(err) { // after a rejection, the operator asks the doctor again
		o.must(err)
		o.count(handedOver)
	}
}

// discardRehearsal deliberately drops what a second environment has published.
func (o *operator) discardRehearsal() {
	o.staging.isDiscarding = true
	defer func() { o.staging.isDiscarding = false }()
	o.takeStores(true)
	o.count(discardedFormer)
}

// leaveArchive gives the cluster an archive of its own, and restarts its members.
func (o *operator) leaveArchive() {
	o.count(leftArchive)
	o.bucket = o.bucket.copyWith(archive.CopyOptions{SegmentsOnly: true})
	members := o.members()
	stop(members...)
	for _, p := range members {
		p.bucket, p.restore = o.bucket, false
		p.start()
	}
	o.awaitLeader()
	o.awaitConvergence()
}

// restoreNewerArchive saves the writes of a restored ledger from a seq on, and restores the archive instead.
func (o *operator) restoreNewerArchive(savedFrom uint64) {
	o.count(restoredNewer)
	p := o.awaitLeader()
	for x, seq := range o.load.readWrites(p) {
		if seq >= savedFrom {
			x.excusedAt = o.now
		}
	}
	o.wipe(p)
	p.restore = true
	p.start()
	o.cluster = p.ClusterID()
}

// restoreOlderBackup restores a backup on a machine with the usual settings, whose archive has survived
// and is newer. Only the doctor can tell the operator.
func (o *operator) restoreOlderBackup(p *process, backup *bucket) {
	p.retired = false
	o.must(o.restoreBackup(p, backup))
	p.start()
	interim := p.ClusterID()
	o.cluster = interim
	for range 5 {
		if o.runFor(time.Second); o.followDoctor(true) && o.cluster != interim {
			return
		}
	}
	o.must(errors.New("the doctor does not offer the entries of the newer archive"))
}

// restoreBackup fills a machine's disk as scribe restore does, and gives it production's settings.
func (o *operator) restoreBackup(p *process, backup *bucket) error {
	p.restore, p.bucket, backup.readOnly = true, backup, true
	if err := p.tryStart(); err != nil {
		return err
	}
	o.must(p.Ledger().FetchAll(context.Background(), 1, nil))
	stop(p)
	p.restore, p.bucket = false, o.bucket
	return nil
}
