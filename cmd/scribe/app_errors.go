package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/admin/forward"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// Exit codes that replace exitFailure with --detailed-exit-codes. Without that flag, the status is
// 1 in all of these cases, which scripts rely on.
const (
	exitNotFound       = 3
	exitConflict       = 4
	exitUnavailable    = 6
	exitOutcomeUnknown = 7
	exitBehind         = 8
	exitClientTooOld   = 9
	exitEntriesLost    = 10
)

const detailedExitEnv = "SCRIBE_DETAILED_EXIT_CODES"

// exitPolicy maps a command's error to an exit status and a hint. Commands set its fields as they
// run.
type exitPolicy struct {
	started       bool // the command line was accepted, so errors are no longer usage errors
	offline       bool // the command reads an archive and contacts no server
	writes        bool // the command appends to the ledger
	hasTrustedKey bool // the command was given a verifier key to check against
	detailed      bool // set by --detailed-exit-codes

	usesKnownLedgers bool // the command checks against what scribe trust shows
}

// reportError prints the error that cmd returned and returns the exit status.
func (ep *exitPolicy) reportError(ctx context.Context, stderr io.Writer, cmd *cobra.Command, err error) int {
	text := access.Redact(oneLine(err.Error())) // errors quote arguments, which may be misplaced secrets
	text = optionsAsFlags.Replace(text)
	if ctx.Err() != nil { // only a signal cancels ctx
		text, ep.started = strings.ReplaceAll(text, context.Canceled.Error(), "interrupted"), true
	}
	if !ep.started || errors.As(err, new(*usageError)) || client.IsCode(err, client.CodeUnsafePrefix) {
		if hint := cmd.Annotations[usageHintKey]; hint != "" {
			text += "; " + hint
		}
		fmt.Fprintf(stderr, "scribe: %s; see %s --help\n", text, cmd.CommandPath())
		return exitUsage
	}
	err = withEndpointVerdict(err)
	fmt.Fprintf(stderr, "scribe: %s: %s%s\n", cmd.Name(), text, ep.hintFor(err))
	if status, ok := errors.AsType[*statusError](err); ok {
		return status.code
	}
	if ep.hasTrustedKey && client.Refused(err) {
		return exitCorrupt
	}
	if ep.detailed {
		return detailedExitCode(err)
	}
	return exitFailure
}

// withEndpointVerdict makes the error of a write that was never sent wrap the verdict on its endpoint's
// checkpoint, so that the command exits as a read would.
func withEndpointVerdict(err error) error {
	heldBack, ok := errors.AsType[*client.NoTrustedEndpointError](err)
	if !ok || errors.As(err, new(*client.OutcomeUnknownError)) {
		return err
	}
	return errors.Join(err, heldBack.Verdict)
}

// readEnv sets --detailed-exit-codes from its environment variable.
func (ep *exitPolicy) readEnv(getenv func(string) string) (err error) {
	if text := getenv(detailedExitEnv); text != "" {
		if ep.detailed, err = strconv.ParseBool(text); err != nil {
			return &usageError{detailedExitEnv + " must be 1 or 0, not " + strconv.Quote(text)}
		}
	}
	return nil
}

// detailedExitCode classifies err by how a script can react to it.
func detailedExitCode(err error) int {
	var response *client.Error
	switch {
	case errors.As(err, new(*client.OutcomeUnknownError)):
		return exitOutcomeUnknown
	case errors.As(err, new(*client.RollbackError)), errors.As(err, new(*client.StaleError)), errors.Is(err, client.ErrNotReached):
		return exitBehind
	case errors.As(err, new(*client.LostTailError)), errors.Is(err, audit.ErrEntriesLost), errors.Is(err, forward.ErrEntriesLost):
		return exitEntriesLost
	case errors.Is(err, client.ErrClientTooOld):
		return exitClientTooOld
	case client.Refused(err), tlsHint(err) != "", errors.Is(err, context.Canceled):
		return exitFailure
	case errors.Is(err, errNoKeys), errors.Is(err, errNoIndex), errors.Is(err, errNoAccounts), errors.Is(err, errExpiryReceipt),
		errors.Is(err, client.ErrHoldNotFound),
		client.IsCode(err, client.CodeKeyNotFound, client.CodeVersionNotFound, client.CodeAccessKeyNotFound, client.CodeTenantNotFound, "member_not_found",
			client.CodeIdempotencyKeyNotFound, client.CodeIndexNotFound, client.CodeErased, client.CodeSubjectNotFound):
		return exitNotFound
	case errors.Is(err, errNotTransferred), errors.Is(err, errUnbalanced), errors.Is(err, client.ErrHoldExceeded),
		errors.Is(err, errHeld), errors.Is(err, errTenantReadable), client.IsCode(err, client.CodeLegalHold, client.CodeSubjectRequired, client.CodeValueErased,
			client.CodePreconditionFailed, client.CodeIdempotencyMismatch, client.CodeAttemptCancelled, client.CodeSubjectAmbiguous,
			client.CodeBoundViolated, client.CodeIntegerOverflow, client.CodeNotAnInteger, client.CodeAddToSubject, client.CodeRuleViolated,
			client.CodeAccountFrozen, client.CodeAccountClosed,
			client.CodeAccessKeyConflict, client.CodeTenantConflict, client.CodeTenantExists,
			client.CodeSigningKeyConflict, "membership_conflict", client.CodeIndexConflict):
		return exitConflict
	case client.IsCode(err, client.CodeIndexBuilding):
		return exitUnavailable
	case errors.As(err, &response):
		switch response.Status {
		case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
			return exitUnavailable
		}
	case errors.As(err, new(*net.OpError)), errors.Is(err, context.DeadlineExceeded), errors.As(err, new(*url.Error)) && errors.Is(err, io.EOF):
		return exitUnavailable
	}
	return exitFailure
}

const (
	nothingWrittenHint = "; nothing was written, so it is safe to try again"

	storeHint     = "; check that the object store is reachable and SCRIBE_TIER_S3_ENDPOINT is correct"
	accessKeyHint = "; provide an access key with --access-key-file FILE, " + keyEnv + " or scribe login"
	portHint      = "; if this persists, check that the endpoint is the node's HTTP port (8001 by default), not its Raft port (9001)"
)

// hintFor returns a remedy to append to the message for err, or "" if none is known.
func (ep *exitPolicy) hintFor(err error) string {
	if unknown, ok := errors.AsType[*client.OutcomeUnknownError](err); ok {
		return tlsHint(err) + raftPortHint(err) + repeatHint(unknown.IdempotencyKey, unknown.RepeatUntil)
	}

	// Only the commands that set ep.writes have --idempotency-key.
	response, isResponse := errors.AsType[*client.Error](err)
	hasKey := ep.writes && isResponse && response.IdempotencyKey != ""
	if !hasKey || response.Final || response.Code == client.CodeIdempotencyMismatch {
		return ep.causeHint(err)
	}

	// An attempt has got a 5xx, which a proxy that retries can pass on although another node has applied the write.
	cause := strings.TrimSuffix(ep.causeHint(err), nothingWrittenHint)
	return cause + "; nothing was written, unless a proxy has retried the request" +
		repeatHint(response.IdempotencyKey, response.RepeatUntil)
}

// repeatHint says how to repeat a write with an idempotency key, if it has one. until may be zero.
func repeatHint(key string, until time.Time) string {
	retry := "retry with --idempotency-key " + key
	switch {
	case key == "":
		return ""
	case until.IsZero():
		return "; " + retry
	case until.Before(time.Now()):
		return "; it is too late to " + retry
	}
	return "; until " + until.UTC().Format(time.RFC3339) + ", it is safe to " + retry
}

// causeHint is hintFor for an error whose outcome is known.
func (ep *exitPolicy) causeHint(err error) string {
	var response *client.Error
	var dial *net.OpError
	tls := tlsHint(err)
	switch {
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
		return "; provide a valid access key with --access-key-file, " + keyEnv + " or scribe login"
	case client.IsCode(err, client.CodePreconditionFailed):
		return "; read the newest version before retrying"
	case errors.Is(err, client.ErrNoReceipt):
		return "; run the command again once scribe doctor shows that the ledger signs"
	case client.IsCode(err, client.CodeVersionNotFound):
		return "; scribe history lists the versions"
	case client.IsCode(err, client.CodeOverloaded, client.CodeNoLeader, client.CodeNotReady, client.CodeRateLimited):
		if ep.writes {
			return nothingWrittenHint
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
	if errors.Is(err, io.EOF) || (errors.As(err, &op) && op.Op != "dial") || errors.As(err, new(x509.UnknownAuthorityError)) ||
		strings.Contains(request.Err.Error(), "malformed HTTP") { // net/http has no type for this error
		return portHint
	}
	return ""
}

// Environment variables for the TLS flags.
const (
	caFileEnv   = "SCRIBE_CA_FILE"
	certFileEnv = "SCRIBE_CERT_FILE"
	keyFileEnv  = "SCRIBE_KEY_FILE"
)

// tlsHint returns the remedy for a failed TLS connection, or "" for other errors.
func tlsHint(err error) string {
	var invalid x509.CertificateInvalidError
	var response *client.Error
	var remote *net.OpError
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "; specify the CA that issued the node's certificate with --ca-file or " + caFileEnv
	case errors.As(err, new(x509.HostnameError)):
		return "; use a host name that is in the certificate, or issue a certificate that includes this name"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "; install a new certificate on the node, or correct this machine's clock"
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return "; the node does not use TLS on this port: use http://, or set tls.cert_file on the node"
	case errors.As(err, &remote) && remote.Op == "remote error":
		if !isCertificateAlert(remote.Err) {
			return "; the server closed the TLS connection, see its log"
		}
		return "; the node requires a client certificate from its CA: provide one with --cert-file and --cert-key-file"
	case errors.As(err, &response) && response.Code == "" && response.Status == http.StatusBadRequest:
		return "; check the endpoint, and whether it uses http:// or https://"
	}
	return ""
}

// isCertificateAlert reports whether a TLS alert (RFC 8446 §6.2) means that the server rejected the
// client's certificate, or required one and received none. The standard library's alert type is
// unexported, but formats like tls.AlertError.
func isCertificateAlert(alert error) bool {
	return slices.ContainsFunc([]tls.AlertError{40, 42, 43, 44, 45, 46, 48, 49, 51, 116}, func(a tls.AlertError) bool { return a.Error() == alert.Error() })
}
