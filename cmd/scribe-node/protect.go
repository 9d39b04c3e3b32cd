package main

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/internal/base/socket"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/security/readlog"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/vfs"
)

// protection holds the process's TLS, access key and audit state.
type protection struct {
	server  *certs.Server  // for the HTTP port; nil without TLS
	members *certs.Members // for the raft port; nil without TLS
	exposure
	firstKey *access.Secret  // from access.admin_key_file; may be nil
	ctx      context.Context // context of the watcher goroutines
	watches  *sync.WaitGroup
	audit    *auditFile      // may be nil
	reads    *readlog.Writer // may be nil
	stop     func()          // stops the watchers and closes the audit file and the read log
}

// serverOptions converts the TLS settings to certs.ServerOptions.
func serverOptions(c config.TLS) certs.ServerOptions {
	opt := certs.ServerOptions{Files: certs.Files{Cert: c.CertFile, Key: c.KeyFile, CA: c.ClientCAFile},
		Protocols: []string{"h2", "http/1.1"}}
	if c.MinVersion == "1.2" {
		opt.MinVersion = tls.VersionTLS12
	}
	return opt
}

// checkFiles validates the certificate and key files in the configuration.
func checkFiles(c config.Config) error {
	if c.TLS.On() {
		if _, err := certs.NewServer(serverOptions(c.TLS)); err != nil {
			return fileSettingError(err, "tls.cert_file", "tls.key_file", "tls.client_ca_file")
		}
	}
	if c.Cluster.TLS != "off" {
		if _, err := newMembers(c, nil); err != nil {
			return err
		}
	}
	if _, err := adminKey(c); err != nil {
		return err
	}
	if _, err := joinKey(c); err != nil {
		return err
	}
	policy, err := witnessPolicy(c)
	if err != nil {
		return err
	}
	signing, err := wiring.SigningOptions(vfs.NewOS(), c, nil, nil)
	if err != nil {
		return err
	}
	if err := checkPolicyOrigin(c, policy, signing.Keys); err != nil {
		return err
	}
	_, err = joinTLS(c)
	return err
}

// newMembers loads the certificate that this node presents to other members.
func newMembers(c config.Config, logger *slog.Logger) (*certs.Members, error) {
	files := certs.Files{Cert: c.Cluster.TLSCertFile, Key: c.Cluster.TLSKeyFile, CA: c.Cluster.TLSCAFile, Secret: c.Cluster.SecretFile}
	if c.Node.AnyID {
		c.Node.ID = 0
	}
	m, err := certs.NewMembers(certs.MembersOptions{ServerOptions: certs.ServerOptions{Files: files, Logger: logger}, ID: c.Node.ID,
		Name: c.Cluster.TLSServerName, Plain: c.Cluster.TLS == "accept", Secret: c.Cluster.Secret.Reveal(), Wrap: socket.Direct})
	if err != nil {
		return nil, fileSettingError(err, "cluster.tls_cert_file", "cluster.tls_key_file", "cluster.tls_ca_file")
	}
	return m, nil
}

// fileSettingError converts a *certs.Error to a configuration error for the setting that names the
// file.
func fileSettingError(err error, cert, key, ca string) error {
	var wrong *certs.Error
	if !errors.As(err, &wrong) {
		return err
	}
	setting := map[certs.Part]string{certs.Cert: cert, certs.Key: key, certs.CA: ca, certs.Secret: "cluster.secret_file",
		certs.SecretText: "cluster.secret"}[wrong.Part]
	return &config.Error{Source: "configuration", Key: setting, Problem: wrong.Error()}
}

// setUpProtection loads the certificates and the first access key, starts watching the certificate
// files, and opens the audit file and the read log. raft is nil for a reader.
func (p *process) setUpProtection(http, raft net.Listener) (err error) {
	ctx, cancel := context.WithCancel(context.Background())
	watches := &sync.WaitGroup{}
	p.access.ctx, p.access.watches = ctx, watches
	p.access.stop = func() {
		cancel()
		watches.Wait()
		p.access.audit.close()
		if p.access.reads != nil {
			p.access.reads.Close()
		}
	}
	if p.access.firstKey, err = adminKey(p.config); err != nil {
		return err
	}
	if file := os.Getenv("SSL_CERT_FILE"); file != "" {
		if err := certs.CheckSystemBundle(file); err != nil {
			p.logs.Warn("not all CAs in SSL_CERT_FILE are trusted for the object store and witnesses", "error", err)
		}
	}
	if p.config.TLS.On() {
		opt := serverOptions(p.config.TLS)
		opt.Logger = p.logs.Logger
		server, err := certs.NewServer(opt)
		if err != nil {
			return fileSettingError(err, "tls.cert_file", "tls.key_file", "tls.client_ca_file")
		}
		p.access.server = server
	}
	if raft != nil && p.config.Cluster.TLS != "off" {
		members, err := newMembers(p.config, p.logs.Logger)
		if err != nil {
			return err
		}
		p.access.members = members
		watches.Go(func() { members.Watch(ctx, reload.Interval) })
	}
	if server := p.access.server; server != nil {
		watches.Go(func() { server.Watch(ctx, reload.Interval) })
	}
	p.access.exposure = exposure{http: http, raft: raft, encrypted: p.config.TLS.On(), clientCerts: p.config.TLS.ClientCAFile != "",
		clusterTLS: p.config.Cluster.TLS, isProtected: p.isProtected}
	p.registry.MustRegister(p.access.metrics()...)
	if p.access.audit, err = openAudit(p.config.Access.AuditFile, auditFileMB, p.logs.Logger, p.registry); err != nil {
		p.access.stop()
		return err
	}
	if p.access.reads, err = p.openReadLog(); err != nil {
		p.access.stop()
	}
	return err
}

// logExposure logs the unprotected ports and later changes to them. It is called once it is known
// whether the ledger has access keys.
func (p *process) logExposure() {
	if open := p.access.exposure.String(); open != "" {
		p.logs.Warn(open, "see", "docs/operations/security.md")
	}
	p.access.watches.Go(func() { p.watchProtection(p.access.ctx) })
}

func (a *protection) metrics() []prometheus.Collector {
	all := a.exposure.metrics()
	expires := func(name, help string, of *certs.Server) {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help},
			func() float64 { return float64(of.Expires().Unix()) }))
	}
	if a.server != nil {
		expires("scribe_tls_certificate_expires_timestamp_seconds",
			"Earliest expiry of the HTTP certificate, its chain and the client CAs, in Unix time.", a.server)
	}
	if a.members != nil && !a.members.SecretAlone() {
		expires("scribe_cluster_certificate_expires_timestamp_seconds",
			"Earliest expiry of the member certificate, its chain and the cluster CAs, in Unix time.", a.members.Server)
	}
	return all
}

// healthReport returns the access section of /health.
func (a *protection) healthReport() httpapi.Access {
	out := httpapi.Access{Open: a.exposure.String(), Audit: a.audit.healthMessage(), ReadLog: describeReadLogFault(a.reads)}
	if a.server != nil {
		out.Client = describeCertificate(a.server)
	}
	if a.members != nil && !a.members.SecretAlone() {
		out.Cluster = describeCertificate(a.members.Server)
	}
	return out
}

func describeCertificate(s *certs.Server) httpapi.Certificate {
	c := httpapi.Certificate{Expires: s.Expires(), Problem: s.Problem()}
	switch {
	case s.HasExpired():
		c.Code = condition.CertificateExpired
	case c.Problem != "":
		c.Code = condition.CertificateExpiring
	}
	return c
}

// apiURL returns the URL of the HTTP API at addr.
func (p *process) apiURL(addr string) string {
	if p.config.TLS.On() {
		return "https://" + addr
	}
	return "http://" + addr
}

// joinTLS returns the source of the TLS configuration for join requests, which is empty if no
// endpoint uses https. The node presents its own certificate on request. A join can wait for a long
// time, so the source rereads the files when they change.
func joinTLS(c config.Config) (source client.CredentialSource, err error) {
	if !slices.ContainsFunc(joinEndpoints(c), func(url string) bool { return strings.HasPrefix(url, "https://") }) {
		return source, nil
	}
	b, err := certs.ReadBundle(certs.Files{CA: c.Cluster.TLSCAFile, Cert: c.TLS.CertFile, Key: c.TLS.KeyFile})
	if err == nil {
		b.AnyUse = true
		var secure *reload.Value[certs.Bundle, *tls.Config]
		secure, err = reload.NewValue(b, b.Reread, certs.Bundle.Config, nil)
		source.TLS = secure.Get
	}
	return source, fileSettingError(err, "tls.cert_file", "tls.key_file", "cluster.tls_ca_file")
}
