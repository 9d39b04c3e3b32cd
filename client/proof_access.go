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

// A provenAccess is what the ledger has proven about the access key of one credential.
type provenAccess struct {
	credential        credential
	resets            uint64           // of the history; a loss can include the entry that defines the access key
	prefixes          stateproof.Scope // in any order; nil for all keys
	hasNeighborProofs bool
	reservedPrefix    string // set only with prefixes
}

func (a *provenAccess) scope() accessScope {
	return accessScope{hasPrefixes: a.prefixes != nil, hasNeighborProofs: a.hasNeighborProofs}
}

// An accessProver proves the limits of the client's access key, and remembers them.
type accessProver struct {
	checkpoints *checkpointAcceptor
	shared      *flightGroup

	known atomic.Pointer[provenAccess]
}

// prove returns the limits of the client's current credential. An access key whose limits the server
// does not prove counts as unlimited, because that selects the strongest proofs.
func (ap *accessProver) prove(ctx context.Context, via sender) (*provenAccess, error) {
	for ap.checkpoints.verifiesReads() {
		current := via.d.currentCredential()
		known := ap.known.Load()
		if known != nil && known.credential == current && known.resets == ap.checkpoints.history.resets.Load() {
			return known, nil
		}
		// A concurrent call may be proving another credential, so the loop checks the result.
		if err := ap.shared.do(ctx, "access", func() error { return ap.learn(ctx, via, current) }); err != nil {
			return nil, err
		}
	}
	return new(provenAccess), nil
}

// learn proves the limits of a credential, and remembers them.
func (ap *accessProver) learn(ctx context.Context, via sender, current credential) error {
	key, err := ap.fetchOwnKey(ctx, via)
	if errors.Is(err, errRetiredSigner) {
		key, err = ap.fetchOwnKey(ctx, via)
	}
	if err != nil {
		return proofRequestError("proving the access key", err)
	}
	proven := &provenAccess{credential: current, resets: ap.checkpoints.history.resets.Load()}
	if key != nil && len(key.Prefixes) > 0 {
		proven.prefixes = key.Prefixes
		proven.hasNeighborProofs = key.NeighborProofs
		proven.reservedPrefix = key.reservedPrefix
	}
	ap.known.Store(proven)
	return nil
}

// forget makes the next call of prove ask the ledger, because the credential's rights may have changed.
func (ap *accessProver) forget() { ap.known.Store(nil) }

// checkPrefixes returns an error unless the prefixes of a response suffice for the client's access key.
func (ap *accessProver) checkPrefixes(ctx context.Context, via sender, suffice func(*provenAccess) bool) error {
	was, err := ap.prove(ctx, via)
	if err != nil || suffice(was) {
		return err
	}
	// The access key may have been redefined since it was proven.
	ap.forget()
	now, err := ap.prove(ctx, via)
	if err != nil || suffice(now) {
		return err
	}
	if now.prefixes == nil || !slices.Equal(now.prefixes, was.prefixes) {
		// A gateway may have added another access key, or the definition is changing. That is no lie.
		return fmt.Errorf("%w: the response is for other prefixes than the ledger proves for this client's access key", ErrUnprovable)
	}
	return invalidProof("document", "the response is not for the prefixes of the access key")
}

// A provenKey is the definition of an access key, and the reserved prefix under which it is stored.
type provenKey struct {
	access.Key
	reservedPrefix string
}

// fetchOwnKey returns the proven definition of the client's access key, or nil if the server proves none.
// It follows "Access keys with prefixes" in docs/reference/proofs.md.
func (ap *accessProver) fetchOwnKey(ctx context.Context, via sender) (*provenKey, error) {
	if len(via.d.sentSecrets()) == 0 && via.d.certificateName() == "" {
		return nil, nil
	}

	a, err := via.do(ctx, &call{
		method: http.MethodGet,
		target: "/v1/proof/access?if_limited=1&consistency=stale",
		limit:  3 * maxProofBytes,
	})
	isUnlimited := err == nil && a.status == http.StatusNoContent
	if isUnlimited || IsCode(err, CodeNoRoute, CodeForbidden) {
		// These responses need no proof. A false one only makes the client require stronger proofs.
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

	// The definition must be the value of an entry, or a server could invent prefixes.
	own, err := ap.acceptPortable(ctx, via, w.Proof)
	if err != nil {
		return nil, err
	}
	if err := own.CheckValue(w.Value); err != nil {
		return nil, err
	}

	// Any writer can store an entry that looks like an access key outside the reserved prefix. A
	// protected ledger accepts no anonymous write, so the anonymous entry of the first access key
	// identifies that prefix. This does not expose an imitation in a "/keys/" folder that already
	// had an entry before the ledger was protected.
	first, err := ap.acceptPortable(ctx, via, w.First)
	if err != nil {
		return nil, err
	}
	folder, hasName := strings.CutSuffix(string(own.Record.Key), key.Name)
	isInKeyFolder := hasName && strings.HasSuffix(folder, "/keys/")
	followsFirstKey := strings.HasPrefix(string(first.Record.Key), folder) &&
		first.Record.Principal == "" && first.Record.Seq < own.Record.Seq
	if !isInKeyFolder || !followsFirstKey {
		return nil, invalidProof("record", "entry %d does not define an access key", own.Record.Seq)
	}

	// The genuine definition of another access key must not make this client accept signed answers.
	// It is no lie either, because a gateway may have replaced the credential.
	if !via.d.authenticatesAs(&key) {
		return nil, nil
	}
	return &provenKey{Key: key, reservedPrefix: strings.TrimSuffix(folder, access.KeysSubprefix)}, nil
}

// acceptPortable verifies a portable proof and accepts its checkpoint.
func (ap *accessProver) acceptPortable(ctx context.Context, via sender, text string) (*Evidence, error) {
	p, _, err := parsePortable(text)
	if err != nil {
		return nil, err
	}
	e, err := p.Check(Claim{Key: p.Key})
	if err != nil {
		return nil, err
	}
	e.Checkpoint, err = ap.checkpoints.acceptCosigned(ctx, via, p.Ledger.Checkpoint)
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
	transport, ok := d.standardTransport().(*http.Transport)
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
