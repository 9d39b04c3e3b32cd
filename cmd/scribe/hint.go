package main

import (
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	storeHint     = "; check that the object store is reachable and SCRIBE_TIER_S3_ENDPOINT is correct"
	accessKeyHint = "; provide an access key with --key-from FILE, " + keyEnv + " or scribe login"
	portHint      = "; check that the endpoint is the node's HTTP port (8001 by default), not its Raft port (9001)"
)

// hintFor returns a remedy to append to the message for err, or "" if none is known.
func (ep *exitPolicy) hintFor(err error) string {
	var unknown *client.OutcomeUnknownError
	var response *client.Error
	var dial *net.OpError
	tls := tlsHint(err)
	switch {
	case errors.As(err, &unknown) && unknown.IdempotencyKey == "":
		return tls + raftPortHint(err)
	case errors.As(err, &unknown):
		return tls + raftPortHint(err) + "; retry with --idempotency-key " + unknown.IdempotencyKey
	// the TLS flags apply to nodes, not to the object store
	case errors.As(err, new(*objstore.Error)) && (tls != "" || errors.As(err, &dial)),
		ep.offline && client.IsCode(err, client.CodeColdUnavailable):
		return storeHint
	case tls != "":
		return tls + raftPortHint(err)
	case ep.usesKnownLedgers && (errors.As(err, new(*client.ForkError)) || errors.As(err, new(*client.RollbackError))):
		return "; scribe trust shows the remembered checkpoint, and scribe trust forget accepts the change"
	case errors.Is(err, archive.ErrNothingPublished):
		return "; specify another bucket, or run scribe tier to publish the sealed segments"
	case errors.Is(err, objstore.ErrNoBucket):
		return "; specify another bucket or folder"
	case errors.As(err, new(*vfs.CorruptError)), ep.offline && client.IsCode(err, client.CodeCorrupt):
		return "; run scribe fsck to see what is corrupt and how to repair it"
	case errors.As(err, new(*net.DNSError)):
		return "; check the host name, or specify another node with --endpoint or " + endpointEnv
	case errors.As(err, &response) && response.Code == "" && response.Status == http.StatusRequestEntityTooLarge:
		return "; this response came from a proxy, not a node: raise the proxy's body size limit " +
			"(client_max_body_size in nginx)"
	case errors.As(err, &dial) && dial.Op == "dial":
		return "; is the node running? Specify another with --endpoint or " + endpointEnv
	case client.IsCode(err, client.CodeUnauthenticated):
		return "; provide a valid access key with --key-from, " + keyEnv + " or scribe login"
	case client.IsCode(err, client.CodePreconditionFailed):
		return "; read the newest version before retrying"
	case errors.Is(err, client.ErrNoReceipt):
		return "; run the command again once scribe doctor shows that the ledger signs"
	case client.IsCode(err, client.CodeVersionNotFound):
		return "; scribe history lists the versions"
	case client.IsCode(err, client.CodeOverloaded, client.CodeNoLeader, client.CodeNotReady, client.CodeRateLimited):
		if ep.writes {
			return "; nothing was written, so it is safe to try again"
		}
		return "; try again, or see scribe status"
	case client.IsCode(err, client.CodeNoSigner):
		return "; proofs are unavailable until the ledger signs again: see scribe doctor"
	case client.IsCode(err, client.CodeColdUnavailable):
		return "; run scribe tier status to check the object store"
	case client.IsCode(err, client.CodeNoColdTier):
		return "; set tier.backend and restart the node"
	case client.IsCode(err, client.CodeCorrupt):
		return "; the node read corrupt data, see its log"
	}
	return raftPortHint(err)
}

// raftPortHint returns portHint if a node's Raft port could have caused err. That port closes the
// connection of an HTTP client. With TLS, it sends an alert first, and may have another CA.
func raftPortHint(err error) string {
	var request *url.Error
	var op *net.OpError
	if !errors.As(err, &request) || request.Timeout() || errors.As(err, new(*objstore.Error)) {
		return ""
	}
	if errors.Is(err, io.EOF) || errors.As(err, &op) && op.Op != "dial" || errors.As(err, new(x509.UnknownAuthorityError)) ||
		strings.Contains(request.Err.Error(), "malformed HTTP") { // net/http has no type for this error
		return portHint
	}
	return ""
}
