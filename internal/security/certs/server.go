package certs

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// ServerOptions configures a Server. Zero values select the defaults.
type ServerOptions struct {
	// Files must include a certificate and its key. With a CA, clients must present a certificate
	// that it issued.
	Files Files
	// MinVersion is tls.VersionTLS13, the default, or tls.VersionTLS12.
	MinVersion uint16
	// Protocols are offered through ALPN, in order of preference.
	Protocols []string
	Logger    *slog.Logger     // default: discards
	Now       func() time.Time // default: time.Now

	check func(*material) (problem string) // additional certificate validation; may be nil
	add   func(*material) error            // adds material that is not in the files; may be nil
}

// A Server holds a server certificate and reloads it when the files change. It is safe for
// concurrent use.
type Server struct {
	opt  ServerOptions
	used atomic.Pointer[activeConfig]

	mu     sync.Mutex
	last   [sha256.Size]byte // hash of the files at the last poll; guarded by mu
	tried  [sha256.Size]byte // hash of the last files accepted or rejected; guarded by mu
	failed bool              // those files were rejected; guarded by mu
	warned int               // expiry warnings logged for the current certificate; guarded by mu
}

// activeConfig is the material that new connections use.
type activeConfig struct {
	*material
	config *tls.Config
}

// NewServer loads the files. Errors are of type *Error.
func NewServer(opt ServerOptions) (*Server, error) {
	if opt.MinVersion == 0 {
		opt.MinVersion = tls.VersionTLS13
	}
	if opt.Logger == nil {
		opt.Logger = slog.New(slog.DiscardHandler)
	}
	if opt.Now == nil {
		opt.Now = time.Now
	}
	s := &Server{opt: opt}
	c, err := opt.Files.readAll()
	if err != nil {
		return nil, err
	}
	if err := s.installContents(&c); err != nil {
		return nil, err
	}
	s.warnOfExpiry()
	return s, nil
}

// Config returns the configuration for a listener. Each connection uses the certificate that is
// current when it starts.
func (s *Server) Config() *tls.Config {
	return &tls.Config{MinVersion: s.opt.MinVersion, NextProtos: s.opt.Protocols,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.used.Load().config, nil }}
}

// Expires returns the earliest expiry in the current certificate chain.
func (s *Server) Expires() time.Time { return s.used.Load().expires }

// String describes the current certificate's names, issuer and validity period.
func (s *Server) String() string {
	x := s.used.Load().certificate.Leaf
	names := slices.Clone(x.DNSNames)
	for _, ip := range x.IPAddresses {
		names = append(names, ip.String())
	}
	return fmt.Sprintf("for %s, from %s, valid from %s to %s", strings.Join(names, ", "), x.Issuer, formatTime(x.NotBefore), formatTime(x.NotAfter))
}

// Problem returns a warning if the current certificate has expired or expires soon, or "".
func (s *Server) Problem() string {
	problem, _ := s.expiryWarning()
	return problem
}

// HasExpired reports whether the certificate in use has expired.
func (s *Server) HasExpired() bool { return !s.opt.Now().Before(s.Expires()) }

// warnings are the times before expiry at which a warning is logged.
var warnings = [...]time.Duration{30 * 24 * time.Hour, 7 * 24 * time.Hour, 0}

func (s *Server) expiryWarning() (text string, due int) {
	left := s.Expires().Sub(s.opt.Now())
	for _, before := range warnings {
		if left <= before {
			due++
		}
	}
	switch {
	case due == 0:
		return "", 0
	case due == len(warnings):
		return "the certificate expired on " + formatTime(s.Expires()) + ", and clients reject it", due
	case left < 48*time.Hour:
		return fmt.Sprintf("the certificate expires in %d hours", left/time.Hour), due
	}
	return fmt.Sprintf("the certificate expires in %d days", left/(24*time.Hour)), due
}

// installContents validates c and makes it current.
func (s *Server) installContents(c *contents) error {
	s.tried = c.sum()
	s.last = s.tried
	m, err := s.opt.Files.parseContents(c, x509.ExtKeyUsageServerAuth, s.opt.Now())
	if err == nil && s.opt.add != nil {
		err = s.opt.add(m)
	}
	if err != nil {
		return err
	}
	if s.opt.check != nil {
		if problem := s.opt.check(m); problem != "" {
			return &Error{Part: Cert, File: s.opt.Files.Cert, Problem: problem}
		}
	}
	config := &tls.Config{MinVersion: s.opt.MinVersion, NextProtos: s.opt.Protocols, CipherSuites: suites12(),
		Certificates: []tls.Certificate{m.certificate}, Time: s.opt.Now,
		// A resumed session would outlive both sides' certificates, and ticket keys would weaken
		// forward secrecy.
		SessionTicketsDisabled: true}
	if m.cas != nil {
		config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, m.cas
	}
	s.used.Store(&activeConfig{m, config})
	s.warned = 0
	return nil
}

// suites12 returns the TLS 1.2 suites with forward secrecy and authenticated encryption. All TLS
// 1.3 suites have both.
func suites12() []uint16 {
	return []uint16{
		tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
		tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
	}
}

// Reload loads the files immediately. If they are invalid, it logs the reason and keeps the current
// certificate.
func (s *Server) Reload() {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, err := s.opt.Files.readAll()
	s.installAndLog(&c, err)
}

func (s *Server) installAndLog(c *contents, err error) {
	if err == nil {
		err = s.installContents(c)
	}
	s.failed = err != nil
	if err != nil {
		s.opt.Logger.Error("cannot use the new certificate; keeping the current one", "error", err, "expires", formatTime(s.Expires()))
		return
	}
	s.opt.Logger.Info("loaded certificate", "file", s.opt.Files.Cert, "expires", formatTime(s.Expires()))
	s.warnOfExpiry()
}

// pollFiles reloads the files after they change. It waits until two consecutive polls see the same
// contents, because a certificate and its key are rarely replaced at the same moment.
func (s *Server) pollFiles() {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.warnOfExpiry()
	c, err := s.opt.Files.readAll()
	sum := c.sum()
	if err != nil {
		sum = sha256.Sum256([]byte(err.Error()))
	}
	settled := sum == s.last
	s.last = sum
	switch {
	case !settled:
	case sum != s.tried:
		s.installAndLog(&c, err)
		s.tried, s.last = sum, sum
	case s.failed && err == nil && s.installContents(&c) == nil: // it was not yet valid earlier
		s.installAndLog(&c, nil)
	}
}

// warnOfExpiry logs each expiry warning once.
func (s *Server) warnOfExpiry() {
	problem, due := s.expiryWarning()
	if due <= s.warned {
		return
	}
	s.warned = due
	level := slog.LevelWarn
	if due == len(warnings) {
		level = slog.LevelError
	}
	s.opt.Logger.Log(context.Background(), level, problem, "file", s.opt.Files.Cert, "expires", formatTime(s.Expires()))
}

// Watch polls the files every interval until ctx is done.
func (s *Server) Watch(ctx context.Context, interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.pollFiles()
		}
	}
}

// ClientConfig returns a client configuration. Without a CA it trusts the system roots; without a
// certificate it does not authenticate itself.
func ClientConfig(f Files) (*tls.Config, error) {
	c, err := f.readAll()
	if err != nil {
		return nil, err
	}
	m, err := f.parseContents(&c, x509.ExtKeyUsageClientAuth, time.Now())
	if err != nil {
		return nil, err
	}
	return f.clientConfig(m), nil
}

func (f Files) clientConfig(m *material) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: m.cas}
	if f.Cert != "" {
		config.Certificates = []tls.Certificate{m.certificate}
	}
	return config
}
