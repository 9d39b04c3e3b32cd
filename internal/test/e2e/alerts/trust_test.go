//go:build alerts

package alerts

import (
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestDrillForgery changes a value on disk and keeps the checksums valid.
func TestDrillForgery(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.SmallFiles(), "SCRIBE_TIER_SCRUB_BYTES_PER_SECOND=0")})
	p := c.Nodes[0]
	p.Put("account", "100 euros")
	p.Seal()
	restart := func(meanwhile func()) {
		p.Stop()
		meanwhile()
		p.Start()
		c.AwaitReady(p)
	}
	var restore func()
	restart(func() { restore = e2e.ForgeValue(t, p.Dir, "account") })
	work := t.TempDir()
	d := newDrill(t, c, otherJob{"scribe-audit", startAuditor(t, p, filepath.Join(work, "ledger.pub")).Addr})
	d.shell.Work = work
	d.respond("ScribeHistoryDisputed", p, "DOES NOT HOLD", func() { restart(restore) })
}

// TestDrillAuditorFailing gives the auditor an answer log that was cut off.
func TestDrillAuditorFailing(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	p, work := c.Nodes[0], t.TempDir()
	p.Put("account", "100 euros")
	log := filepath.Join(work, "answers.log.gz")
	e2e.SaveText(t, log, "\x1f\x8b")
	d := newDrill(t, c, otherJob{"scribe-audit", startAuditor(t, p, filepath.Join(work, "ledger.pub"), "--answers", log).Addr})
	d.shell.Work = work
	d.respond("ScribeAuditorFailing", p, "all holds", func() { e2e.SaveText(t, log, "") })
}

func TestDrillAuditorStopped(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	p, work := c.Nodes[0], t.TempDir()
	p.Put("account", "100 euros")
	auditor := startAuditor(t, p, filepath.Join(work, "ledger.pub"))
	d := newDrill(t, c, otherJob{"scribe-audit", auditor.Addr})
	d.shell.Work = work

	auditor.Kill()
	d.respond("ScribeAuditorFailing", p, "all holds", func() { restartAuxiliary(t, auditor) })
	d.wantOnly("ScribeAuditorFailing", "scribe-audit")
}

// TestDrillForwarder stops the forwarder, and then its receiver.
func TestDrillForwarder(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	p := c.Nodes[0]
	p.Put("account", "100 euros")
	var isReceiverDown atomic.Bool
	forwarder := startForwarder(t, p, func(w http.ResponseWriter, _ *http.Request) {
		if isReceiverDown.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	d := newDrill(t, c, otherJob{"scribe-forward", forwarder.Addr})

	forwarder.Kill()
	d.respond("ScribeForwarderFailing", p, "leader", func() { restartAuxiliary(t, forwarder) })

	isReceiverDown.Store(true)
	p.Put("account", "90 euros")
	d.respond("ScribeForwarderFailing", p, "leader", func() { isReceiverDown.Store(false) })
	d.wantOnly("ScribeForwarderFailing", "scribe-forward")
}

func TestDrillKeyHolderDown(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(e2e.SmallFiles(), "SCRIBE_SIGNING_HOLDERS=1")})
	c.Leader().Put("k", "signed")
	c.Leader().AwaitSigned()
	d := newDrill(t, c)
	c.Nodes[slices.IndexFunc(c.Nodes, (*e2e.Peer).HasSigningKey)].Kill()
	c.Leader().Put("k", "unsigned")
	d.respond("ScribeNotSigning", c.Leader(), `"problem":"[^"]*key`, nil)
}

func TestDrillFewKeyHolders(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(e2e.SmallFiles(), "SCRIBE_SIGNING_HOLDERS=1")})
	newDrill(t, c).respond("ScribeFewKeyHolders", c.Nodes[1], `"has_key":false`, func() {
		for _, p := range c.Nodes {
			p.Stop()
			p.Start("SCRIBE_SIGNING_HOLDERS=1,2,3")
			c.AwaitReady(p)
		}
	})
}

func TestDrillWitness(t *testing.T) {
	t.Parallel()
	w := e2e.NewCosigner(t)
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.SmallFiles(), w.Env, "SCRIBE_WITNESS_REQUIRED=true")})
	d, p := newDrill(t, c), c.Nodes[0]
	d.provoke = func() { p.Put("k", "v") }
	w.FailStatus.Store(http.StatusNotFound)
	d.awaitAlert("ScribeNotSigning")
	d.respond("ScribeWitnessFailing", p, "does not know", func() { w.FailStatus.Store(0) })
	w.FailStatus.Store(http.StatusUnprocessableEntity)
	d.awaitAlert("ScribeHistoryDisputed")
}

func TestDrillCertificate(t *testing.T) {
	t.Parallel()
	certs := e2e.NewCA(t)
	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	p := c.Nodes[0]
	p.Start(certify(p, certs, "13")...)
	d := newDrill(t, c)
	d.shell.Work = filepath.Dir(certs)
	d.respond("ScribeCertificateExpiring", p, `"cluster_certificate":[^}]*"problem"`, nil)
}

func TestDrillHealthProblem(t *testing.T) {
	t.Parallel()
	certs := e2e.NewCA(t)
	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	p := c.Nodes[0]
	p.Start(certify(p, certs, "13")...)
	newDrill(t, c).respond("ScribeHealthProblem", p, `"conditions":\[\{"code":"certificate_expiring"`, func() {
		e2e.IssueCert(t, certs, "node", "node1", "127.0.0.1", "--ledger", "payments", "--node-id", "1", "--overwrite")
	})
}

func TestDrillAuditFile(t *testing.T) {
	t.Parallel()
	disk := e2e.MountSmallDisk(t, "1m")
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.SmallFiles(), "SCRIBE_ACCESS_AUDIT_FILE="+disk.Outside("audit.log"))})
	d, p := newDrill(t, c), c.Nodes[0]
	disk.Fill(t)
	p.Seal()
	d.respond("ScribeAuditFileFailing", p, "no space left", func() { disk.Free(t) })
}
