//go:build alerts

package e2e

import (
	"net/http"
	"path/filepath"
	"slices"
	"testing"
)

// TestDrillForgery changes a value on disk and keeps the checksums valid.
func TestDrillForgery(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{nodes: 1, env: append(smallFiles(), "SCRIBE_TIER_SCRUB_BYTES_PER_SECOND=0")})
	p := c.nodes[0]
	p.put("account", "100 euros")
	p.seal()
	restart := func(meanwhile func()) {
		p.stop()
		meanwhile()
		p.start()
		c.awaitReady(p)
	}
	var restore func()
	restart(func() { restore = forgeValue(t, p.dir, "account") })
	work := t.TempDir()
	d := newDrill(t, c, startAuditor(t, p, filepath.Join(work, "ledger.key")).addr)
	d.shell.work = work
	d.respond("ScribeHistoryDisputed", p, "DOES NOT HOLD", func() { restart(restore) })
}

func TestDrillKeyHolderDown(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{env: append(smallFiles(), "SCRIBE_SIGNING_HOLDERS=1")})
	c.leader().put("k", "signed")
	c.leader().awaitSigned()
	d := newDrill(t, c)
	c.nodes[slices.IndexFunc(c.nodes, (*peer).hasSigningKey)].kill()
	c.leader().put("k", "unsigned")
	d.respond("ScribeNotSigning", c.leader(), `"problem":"[^"]*key`, nil)
}

func TestDrillFewKeyHolders(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{env: append(smallFiles(), "SCRIBE_SIGNING_HOLDERS=1")})
	newDrill(t, c).respond("ScribeFewKeyHolders", c.nodes[1], `"has_key":false`, func() {
		for _, p := range c.nodes {
			p.stop()
			p.start("SCRIBE_SIGNING_HOLDERS=1,2,3")
			c.awaitReady(p)
		}
	})
}

func TestDrillWitness(t *testing.T) {
	t.Parallel()
	w := newCosigner(t)
	c := formCluster(t, clusterOptions{nodes: 1, env: append(smallFiles(), w.env, "SCRIBE_WITNESS_REQUIRED=true")})
	d, p := newDrill(t, c), c.nodes[0]
	d.provoke = func() { p.put("k", "v") }
	w.failStatus.Store(http.StatusNotFound)
	d.awaitAlert("ScribeNotSigning")
	d.respond("ScribeWitnessFailing", p, "does not know", func() { w.failStatus.Store(0) })
	w.failStatus.Store(http.StatusUnprocessableEntity)
	d.awaitAlert("ScribeHistoryDisputed")
}

func TestDrillCertificate(t *testing.T) {
	t.Parallel()
	certs := newCA(t)
	c := newCluster(t, clusterOptions{nodes: 1, env: smallFiles()})
	p := c.nodes[0]
	p.start(p.certify(certs, "13")...)
	d := newDrill(t, c)
	d.shell.work = filepath.Dir(certs)
	d.respond("ScribeCertificateExpiring", p, `"cluster_certificate":[^}]*"problem"`, nil)
}

func TestDrillAuditFile(t *testing.T) {
	t.Parallel()
	disk := mountSmallDisk(t, "1m")
	c := formCluster(t, clusterOptions{nodes: 1, env: append(smallFiles(), "SCRIBE_ACCESS_AUDIT_FILE="+disk.outside("audit.log"))})
	d, p := newDrill(t, c), c.nodes[0]
	disk.fill(t)
	p.seal()
	d.respond("ScribeAuditFileFailing", p, "no space left", func() { disk.free(t) })
}
