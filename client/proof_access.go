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
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// An access key with prefixes may not fetch proofs that reveal other keys, and gets signed answers. These
// prove less, so no response can make a client use them. The client requires a proof of the entry that
// defines its own access key, or its caller's consent.

// An accessPath determines the proofs that a client asks for with one credential.
type accessPath struct {
	credential    credential
	prefixes      stateproof.Scope // proven, in any order; nil for all keys
	usesAnswers   bool
	seesNeighbors bool
}

// An accessProver learns and remembers the client's accessPath.
type accessProver struct {
	c          *Client
	known      atomic.Pointer[accessPath]
	hasConsent atomic.Bool // Options.SignedAnswers
}

// AcceptSignedAnswers turns on Options.SignedAnswers.
func (c *Client) AcceptSignedAnswers() {
	c.access.hasConsent.Store(true)
	c.access.forget()
}

// path returns the path of the client's current credential.
func (ap *accessProver) path(ctx context.Context) (*accessPath, error) {
	for c := ap.c; c.verifiesReads(); {
		current := c.currentCredential()
		if p := ap.known.Load(); p != nil && p.credential == current {
			return p, nil
		}
		if err := c.shared.do(ctx, "access", func() error {
			key, err := c.fetchOwnKey(ctx)
			if errors.Is(err, errRetiredSigner) {
				key, err = c.fetchOwnKey(ctx)
			}
			if err != nil {
				return proofRequestError("proving the access key", err)
			}
			p := &accessPath{credential: current, usesAnswers: ap.hasConsent.Load(), seesNeighbors: true}
			if key != nil && len(key.Prefixes) > 0 {
				p = &accessPath{current, key.Prefixes, true, key.NeighborProofs}
			}
			if !p.usesAnswers && !hasAnswerConsent(ctx) {
				c.answers.log.Load().warnIfEmpty(reasonUnlimited)
			}
			ap.known.Store(p)
			return nil
		}); err != nil {
			return nil, err
		}
	}
	return new(accessPath), nil
}

// forget makes the next call of path ask the ledger, because the credential's rights may have changed.
func (ap *accessProver) forget() { ap.known.Store(nil) }

// checkPrefixes returns an error unless the prefixes of a response suffice for the client's path.
func (ap *accessProver) checkPrefixes(ctx context.Context, suffice func(*accessPath) bool) error {
	was, err := ap.path(ctx)
	if err != nil || suffice(was) {
		return err
	}
	ap.forget()
	if now, err := ap.path(ctx); err != nil || suffice(now) {
		return err
	} else if now.prefixes == nil || !slices.Equal(now.prefixes, was.prefixes) {
		return fmt.Errorf("%w: the response is for other prefixes than the ledger proves for this client's access key", ErrUnprovable)
	}
	return invalidProof("document", "the response is not for the prefixes of the access key")
}

// fetchOwnKey returns the proven definition of the client's access key, or nil if the server proves none.
func (c *Client) fetchOwnKey(ctx context.Context) (*access.Key, error) {
	if len(c.sentSecrets()) == 0 && c.certificateName() == "" {
		return nil, nil
	}
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/v1/proof/access?if_limited=1&consistency=stale", limit: 3 * maxProofBytes})
	if IsCode(err, CodeNoRoute, CodeForbidden) || (err == nil && a.status == http.StatusNoContent) {
		return nil, nil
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
	own, err := c.acceptPortable(ctx, w.Proof)
	if err == nil {
		err = own.CheckValue(w.Value)
	}
	if err != nil {
		return nil, err
	}
	first, err := c.acceptPortable(ctx, w.First)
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
	if !c.authenticatesAs(&key) {
		return nil, nil
	}
	return &key, nil
}

// acceptPortable verifies a portable proof and accepts its checkpoint.
func (c *Client) acceptPortable(ctx context.Context, text string) (*Evidence, error) {
	p, _, err := parsePortable(text)
	if err != nil {
		return nil, err
	}
	e, err := p.Check(Claim{Key: p.Key})
	if err != nil {
		return nil, err
	}
	e.Checkpoint, err = c.acceptCosigned(ctx, p.Ledger.Checkpoint)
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
