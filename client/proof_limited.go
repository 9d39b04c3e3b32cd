package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/tlog"
)

// An access key with prefixes may not fetch proofs that reveal neighboring keys. If the server has no
// extracts, its reads are proven by inclusion only. A 403 cannot justify that downgrade, because any proxy
// can send one. Instead, the client requires a proof of the entry that defines its own access key.

// limitLifetime is how long the client relies on a proven limit before it requests the stronger
// proofs again.
const limitLifetime = time.Minute

// A checkpointAcceptor verifies checkpoints and maintains the pin.
type checkpointAcceptor interface {
	Pin() tlog.Checkpoint
	acceptCosigned(ctx context.Context, note string) (tlog.Checkpoint, error)
}

// accessLimit is the client's knowledge of whether its access key is limited to inclusion proofs.
type accessLimit struct {
	d            *dispatcher
	checkpoints  checkpointAcceptor
	own          *ownWrites
	usesExtracts func() bool

	mu       sync.Mutex // guards the fields below
	provenAt time.Time  // when the limit was last proven; zero if it does not apply
	// allowedAt is a ledger size at which the access key obtained a stronger proof. A definition of
	// the access key from before that size is outdated.
	allowedAt uint64
	key       *ownKey // the last one that was proven; may be nil
}

// An ownKey is the proven definition of the client's access key.
type ownKey struct {
	access.Key
	seq      uint64
	provenAt time.Time
}

func (l *accessLimit) isProven(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.provenAt.IsZero() && now.Sub(l.provenAt).Abs() < limitLifetime
}

func (l *accessLimit) recordAllowed(size uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.provenAt, l.allowedAt = time.Time{}, size
}

// recordProven records that the entry at seq limits the access key. It reports false if that entry
// is outdated.
func (l *accessLimit) recordProven(seq uint64, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if seq < l.allowedAt {
		return false
	}
	l.provenAt = now
	return true
}

// unlessLimited calls strong, which fetches a proof that reveals neighboring keys, and returns its
// error. If the ledger proves that this client's access key may not fetch such proofs, it returns
// true for limited, and no error. Any other 403 becomes ErrUnprovable.
func (l *accessLimit) unlessLimited(ctx context.Context, strong func() error) (limited bool, _ error) {
	if l.isProven(l.d.opts.Now()) {
		return true, nil
	}
	size := l.checkpoints.Pin().Size
	forbidden := strong()
	if forbidden == nil && !l.usesExtracts() { // during an upgrade, the next member may have no extracts
		l.recordAllowed(size)
	}
	if !IsCode(forbidden, CodeForbidden) || isVerdict(forbidden) || errors.As(forbidden, new(*scopeError)) {
		return false, forbidden
	}
	err := l.proveLimit(ctx)
	if errors.Is(err, errNotLimited) {
		return false, fmt.Errorf("%w: %w; %w", ErrUnprovable, forbidden, err)
	}
	return err == nil, proofRequestError("proving that the access key is limited to inclusion proofs", err)
}

var errNotLimited = errors.New("the server did not prove that the access key is limited to inclusion proofs")

// proveLimit returns errNotLimited unless the client's access key has prefixes, and has neither proofs
// with neighbors nor extracts.
func (l *accessLimit) proveLimit(ctx context.Context) error {
	key, err := l.ownKey(ctx, true)
	if err != nil {
		return err
	}
	if len(key.Prefixes) == 0 || key.NeighborProofs || key.Extracts || !l.recordProven(key.seq, l.d.opts.Now()) {
		return errNotLimited
	}
	return l.own.checkPrincipal(key.Name, true)
}

// ownKey returns the definition of the client's access key, or errNotLimited if the server proves none.
// Unless refresh is set, a recent result is used again.
func (l *accessLimit) ownKey(ctx context.Context, refresh bool) (key *ownKey, err error) {
	l.mu.Lock()
	key = l.key
	l.mu.Unlock()
	if !refresh && key != nil && l.d.opts.Now().Sub(key.provenAt).Abs() < limitLifetime && l.d.authenticatesAs(&key.Key) {
		return key, nil
	}
	if key, err = l.fetchOwnKey(ctx); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.key = key
	return key, nil
}

func (l *accessLimit) fetchOwnKey(ctx context.Context) (*ownKey, error) {
	a, err := l.d.do(ctx, &call{method: http.MethodGet, target: "/v1/proof/access", limit: 3 * maxProofBytes})
	if IsCode(err, CodeNoRoute, CodeForbidden) {
		return nil, fmt.Errorf("%w; upgrade the server, or ask for inclusion only", errNotLimited)
	}
	if err != nil {
		return nil, err
	}
	var w struct {
		Value []byte `json:"value_b64"`
		Proof string `json:"proof"`
		First string `json:"first_proof"`
	}
	var key access.Key
	if err := json.Unmarshal(a.body, &w); err != nil || json.Unmarshal(w.Value, &key) != nil || key.Validate() != nil {
		return nil, invalidProof("document", "invalid definition of the access key")
	}
	own, err := l.acceptPortable(ctx, w.Proof)
	if err == nil {
		err = own.CheckValue(w.Value)
	}
	if err != nil {
		return nil, err
	}
	first, err := l.acceptPortable(ctx, w.First)
	if err != nil {
		return nil, err
	}
	// Any writer can store an entry that looks like an access key outside the reserved prefix. A
	// protected ledger accepts no anonymous write, so the anonymous entry of the first access key
	// identifies that prefix.
	folder, named := strings.CutSuffix(string(own.Record.Key), key.Name)
	if !named || !strings.HasSuffix(folder, "/keys/") || !strings.HasPrefix(string(first.Record.Key), folder) ||
		first.Record.Principal != "" || first.Record.Seq >= own.Record.Seq {
		return nil, invalidProof("record", "entry %d does not define an access key", own.Record.Seq)
	}
	if !l.d.authenticatesAs(&key) {
		return nil, errNotLimited
	}
	return &ownKey{key, own.Record.Seq, l.d.opts.Now()}, nil
}

// acceptPortable verifies a portable proof and accepts its checkpoint.
func (l *accessLimit) acceptPortable(ctx context.Context, text string) (*Evidence, error) {
	p, _, err := parsePortable(text)
	if err != nil {
		return nil, err
	}
	e, err := p.Check(Claim{Key: p.Key})
	if err != nil {
		return nil, err
	}
	e.Checkpoint, err = l.checkpoints.acceptCosigned(ctx, p.Ledger.Checkpoint)
	return e, err
}

// authenticatesAs reports whether the credential that the client sends belongs to key. As on the
// server, a secret takes precedence over a certificate.
func (d *dispatcher) authenticatesAs(key *access.Key) bool {
	secrets := d.sentSecrets()
	if len(secrets) == 0 {
		return key.Certificate && d.certificateName() == key.Name
	}
	return slices.ContainsFunc(secrets, func(secret string) bool {
		hash, err := access.HashSecret(secret)
		return err == nil && slices.ContainsFunc(key.Secrets, func(s access.Secret) bool { return s.SHA256 == hash })
	})
}

// sentSecrets returns the parts of the Authorization header that can hold the secret.
func (d *dispatcher) sentSecrets() []string {
	if key := d.accessKey(); key != "" {
		return []string{key}
	}
	if name, password, ok := (&http.Request{Header: d.opts.Header}).BasicAuth(); ok {
		return []string{name, password}
	}
	return strings.Fields(d.opts.Header.Get("Authorization"))
}

// certificateName returns the common name of the client's certificate, or "" if it is not known.
func (d *dispatcher) certificateName() string {
	transport, ok := d.opts.HTTPClient.Transport.(*http.Transport)
	if renewing := d.renewal.transport; renewing != nil {
		transport, ok = renewing.currentTransport(false).Transport, true
	}
	if !ok || transport.TLSClientConfig == nil {
		return ""
	}
	var certificate *tls.Certificate
	if config := transport.TLSClientConfig; config.GetClientCertificate != nil {
		certificate, _ = config.GetClientCertificate(&tls.CertificateRequestInfo{Version: tls.VersionTLS13})
	} else if len(config.Certificates) == 1 {
		certificate = &config.Certificates[0]
	}
	if certificate == nil || len(certificate.Certificate) == 0 {
		return ""
	}
	leaf, err := x509.ParseCertificate(certificate.Certificate[0])
	if err != nil {
		return ""
	}
	return leaf.Subject.CommonName
}
