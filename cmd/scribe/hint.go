package main

import (
	"errors"
	"net"
	"net/http"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const storeAdvice = "; is the object store there, and SCRIBE_TIER_S3_ENDPOINT right?"

// advice is what to do about a failure, as far as that is known.
func (ep *exitPolicy) hintFor(err error) string {
	var unknown *client.OutcomeUnknownError
	var answer *client.Error
	var dial *net.OpError
	secure := tlsAdvice(err)
	switch {
	case errors.As(err, &unknown) && unknown.IdempotencyKey == "":
		return secure
	case errors.As(err, &unknown):
		return secure + "; repeat it with --idempotency-key " + unknown.IdempotencyKey
	case errors.As(err, new(*objstore.Error)) && (secure != "" || errors.As(err, &dial)), // the flags for nodes do not apply to it
		ep.offline && client.IsCode(err, client.CodeColdUnavailable):
		return storeAdvice
	case secure != "":
		return secure
	case errors.As(err, new(*client.LostTailError)):
		return ": move the file of --state aside"
	case errors.Is(err, archive.ErrNothingPublished):
		return "; name another bucket, or have scribe tier publish what is sealed"
	case errors.Is(err, objstore.ErrNoBucket):
		return "; name another bucket"
	case errors.As(err, new(*vfs.CorruptError)), ep.offline && client.IsCode(err, client.CodeCorrupt):
		return "; scribe fsck says what is damaged, and what to do"
	case errors.As(err, new(*net.DNSError)):
		return "; is the host's name right? name another with --endpoint or " + endpointEnv
	case errors.As(err, &answer) && answer.Code == "" && answer.Status == http.StatusRequestEntityTooLarge:
		return "; this is no answer of a node: raise the limit of the proxy in between, in nginx client_max_body_size"
	case errors.As(err, &dial) && dial.Op == "dial":
		return "; is the node running? name another with --endpoint or " + endpointEnv
	case client.IsCode(err, client.CodeUnauthenticated):
		return "; give a key that is valid with --key-from, " + keyEnv + " or scribe login"
	case client.IsCode(err, client.CodePreconditionFailed):
		return "; read the newest version and decide again"
	case client.IsCode(err, client.CodeVersionNotFound):
		return "; scribe history lists the versions"
	case client.IsCode(err, client.CodeOverloaded, client.CodeNoLeader, client.CodeNotReady, client.CodeRateLimited):
		if ep.writes {
			return "; nothing was written, try again"
		}
		return "; try again, or see scribe status"
	case client.IsCode(err, client.CodeColdUnavailable):
		return "; scribe tier status says how the object store is"
	case client.IsCode(err, client.CodeNoColdTier):
		return "; set tier.backend and start the node again"
	case client.IsCode(err, client.CodeCorrupt):
		return "; the node has read damaged data, see its log"
	}
	return ""
}
