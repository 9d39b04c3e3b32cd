package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/reload"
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
	opt      ServerOptions
	used     atomic.Pointer[activeConfig]
	rejected atomic.Pointer[error] // the outcome of the last change of the files

	mu      sync.Mutex
	watcher reload.Watcher[contents] // guarded by mu
	warned  map[expiry]int           // warnings logged for the current files; guarded by mu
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
	opt.Logger = cmp.Or(opt.Logger, slog.New(slog.DiscardHandler))
	if opt.Now == nil {
		opt.Now = time.Now
	}
	s := &Server{opt: opt}
	s.watcher = reload.Watcher[contents]{Read: opt.Files.readAll, Install: s.installContents, Report: s.recordChange}
	c, err := opt.Files.readAll()
	if err != nil {
		return nil, err
	}
	if err := s.watcher.Start(c); err != nil {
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

// Expires returns the earliest expiry among the current certificate, its chain and the trusted CAs.
// It ignores an expired CA that another one has replaced.
func (s *Server) Expires() time.Time { return s.used.Load().nextExpiry(s.opt.Now()).at }

// String describes the current certificate's names, issuer and validity period.
func (s *Server) String() string {
	x := s.used.Load().certificate.Leaf
	names := slices.Clone(x.DNSNames)
	for _, ip := range x.IPAddresses {
		names = append(names, ip.String())
	}
	return fmt.Sprintf("for %s, from %s, valid from %s to %s", strings.Join(names, ", "), x.Issuer, formatTime(x.NotBefore), formatTime(x.NotAfter))
}

// Problem returns a warning if Expires is near or past, or if the files have become invalid.
// Otherwise it returns "". It names the CA if one is the cause.
func (s *Server) Problem() string {
	now := s.opt.Now()
	problem, _ := s.used.Load().nextExpiry(now).warning(now)
	if err := s.rejected.Load(); problem == "" && err != nil && *err != nil {
		return fmt.Sprintf("the certificate's files have become invalid, so the node cannot restart: %v", *err)
	}
	return problem
}

// HasExpired reports whether the certificate in use, or a CA that is needed, has expired.
func (s *Server) HasExpired() bool {
	now := s.opt.Now()
	return !now.Before(s.used.Load().nextExpiry(now).at)
}

// installContents validates c and makes it current.
func (s *Server) installContents(c contents) error {
	m, err := s.opt.Files.parseContents(c, x509.ExtKeyUsageServerAuth, s.opt.Now())
	if err != nil {
		return err
	}
	if s.opt.add != nil {
		if err := s.opt.add(m); err != nil {
			return err
		}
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
	s.warned = make(map[expiry]int)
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
	s.watcher.Reload()
}

func (s *Server) recordChange(err error) {
	s.rejected.Store(&err)
	if err != nil {
		s.opt.Logger.Error("cannot use the new certificate; keeping the current one", "error", err, "expires", formatTime(s.Expires()))
		return
	}
	s.opt.Logger.Info("loaded certificate", "file", s.opt.Files.Cert, "expires", formatTime(s.Expires()))
	s.warnOfExpiry()
}

// pollFiles reloads the files if they have changed, and logs the warnings that have become due.
func (s *Server) pollFiles() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watcher.Poll()
	s.warnOfExpiry()
}

// warnOfExpiry logs each expiry warning once.
func (s *Server) warnOfExpiry() {
	now := s.opt.Now()
	for _, e := range s.used.Load().expiries {
		problem, due := e.warning(now)
		if due <= s.warned[e] {
			continue
		}
		s.warned[e] = due
		level := slog.LevelWarn
		if due == len(warnings) && !e.spare {
			level = slog.LevelError
		}
		s.opt.Logger.Log(context.Background(), level, problem, "file", e.file, "expires", formatTime(e.at))
	}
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
