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

// ServerOptions say what a Server serves with. Zero values mean the defaults named here.
type ServerOptions struct {
	// Files have a certificate and its key. With a CA, only clients are let in that have a certificate of it.
	Files Files
	// MinVersion is tls.VersionTLS13, the default, or tls.VersionTLS12.
	MinVersion uint16
	// Protocols are offered by ALPN, the best one first; default none.
	Protocols []string
	Logger    *slog.Logger     // default: discards
	Now       func() time.Time // default: time.Now

	check func(*material) (problem string) // of the certificate, beside what holds for all; may be nil
	add   func(*material) error            // what the files do not have; may be nil
}

// Server has the certificate of a server, and takes a new one when the files change. It is safe for concurrent use.
type Server struct {
	opt  ServerOptions
	used atomic.Pointer[served]

	mu     sync.Mutex
	last   [sha256.Size]byte // contents at the last look; guarded by mu
	tried  [sha256.Size]byte // contents that were taken or refused; guarded by mu
	failed bool              // they were refused; guarded by mu
	warned int               // how many of the warnings of the certificate in use were given; guarded by mu
}

// served is what new connections get.
type served struct {
	*material
	config *tls.Config
}

// NewServer reads the files. Its error is an *Error.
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
	c, err := opt.Files.read()
	if err != nil {
		return nil, err
	}
	if err := s.take(&c); err != nil {
		return nil, err
	}
	s.remind()
	return s, nil
}

// Config is for a listener. Each connection gets the certificate that is in use when it begins.
func (s *Server) Config() *tls.Config {
	return &tls.Config{MinVersion: s.opt.MinVersion, NextProtos: s.opt.Protocols,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.used.Load().config, nil }}
}

// Expires says when the certificate in use, or one that is sent with it, is no longer valid.
func (s *Server) Expires() time.Time { return s.used.Load().expires }

// String tells what clients see of the certificate in use: for whom it is, from whom, and when.
func (s *Server) String() string {
	x := s.used.Load().certificate.Leaf
	names := slices.Clone(x.DNSNames)
	for _, ip := range x.IPAddresses {
		names = append(names, ip.String())
	}
	return fmt.Sprintf("for %s, from %s, valid from %s to %s", strings.Join(names, ", "), x.Issuer, moment(x.NotBefore), moment(x.NotAfter))
}

// Problem says that the certificate in use expires soon, or has expired; else "".
func (s *Server) Problem() string {
	problem, _ := s.problem()
	return problem
}

// HasExpired reports whether the certificate in use has expired.
func (s *Server) HasExpired() bool { return !s.opt.Now().Before(s.Expires()) }

// warnings are the times before the end at which the log warns.
var warnings = [...]time.Duration{30 * 24 * time.Hour, 7 * 24 * time.Hour, 0}

func (s *Server) problem() (text string, due int) {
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
		return "the certificate expired on " + moment(s.Expires()) + ", and clients refuse it", due
	case left < 48*time.Hour:
		return fmt.Sprintf("the certificate expires in %d hours", left/time.Hour), due
	}
	return fmt.Sprintf("the certificate expires in %d days", left/(24*time.Hour)), due
}

// take puts contents to use, if they are good.
func (s *Server) take(c *contents) error {
	s.tried = c.sum()
	s.last = s.tried
	m, err := s.opt.Files.parse(c, x509.ExtKeyUsageServerAuth, s.opt.Now())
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
		// A session that is resumed would outlive the certificates of both sides, and the keys of tickets forward secrecy.
		SessionTicketsDisabled: true}
	if m.cas != nil {
		config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, m.cas
	}
	s.used.Store(&served{m, config})
	s.warned = 0
	return nil
}

// suites12 are those of TLS 1.2 with forward secrecy and authenticated encryption. TLS 1.3 has no others.
func suites12() []uint16 {
	return []uint16{
		tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
		tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
		tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
	}
}

// Reload reads the files now. When they are not good, the certificate in use stays, and the log says why.
func (s *Server) Reload() {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, err := s.opt.Files.read()
	s.replace(&c, err)
}

func (s *Server) replace(c *contents, err error) {
	if err == nil {
		err = s.take(c)
	}
	s.failed = err != nil
	if err != nil {
		s.opt.Logger.Error("the new certificate is not used, and the one before it stays", "error", err, "expires", moment(s.Expires()))
		return
	}
	s.opt.Logger.Info("the certificate was read", "file", s.opt.Files.Cert, "expires", moment(s.Expires()))
	s.remind()
}

// look takes files that have changed. They must be the same at two looks, as a certificate and its key are seldom replaced at one
// moment.
func (s *Server) look() {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.remind()
	c, err := s.opt.Files.read()
	sum := c.sum()
	if err != nil {
		sum = sha256.Sum256([]byte(err.Error()))
	}
	settled := sum == s.last
	s.last = sum
	switch {
	case !settled:
	case sum != s.tried:
		s.replace(&c, err)
		s.tried, s.last = sum, sum
	case s.failed && err == nil && s.take(&c) == nil: // it was not valid yet
		s.replace(&c, nil)
	}
}

// remind logs that the certificate expires, once for each of the warnings.
func (s *Server) remind() {
	problem, due := s.problem()
	if due <= s.warned {
		return
	}
	s.warned = due
	level := slog.LevelWarn
	if due == len(warnings) {
		level = slog.LevelError
	}
	s.opt.Logger.Log(context.Background(), level, problem, "file", s.opt.Files.Cert, "expires", moment(s.Expires()))
}

// Watch looks at the files every interval until ctx ends.
func (s *Server) Watch(ctx context.Context, interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.look()
		}
	}
}

// ClientConfig is for a client. Without a CA it trusts those of the system; without a certificate it has none to show.
func ClientConfig(f Files) (*tls.Config, error) {
	c, err := f.read()
	if err != nil {
		return nil, err
	}
	m, err := f.parse(&c, x509.ExtKeyUsageClientAuth, time.Now())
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
