package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/security/access"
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
	var usage *usageError
	text := access.Redact(oneLine(err.Error())) // errors quote arguments, which may be misplaced secrets
	if ctx.Err() != nil {                       // only a signal cancels ctx
		text, ep.started = strings.ReplaceAll(text, context.Canceled.Error(), "interrupted"), true
	}
	if !ep.started || errors.As(err, &usage) {
		fmt.Fprintf(stderr, "scribe: %s; see %s --help\n", text, cmd.CommandPath())
		return exitUsage
	}
	fmt.Fprintf(stderr, "scribe: %s: %s%s\n", cmd.Name(), text, ep.hintFor(err))
	var status *statusError
	if errors.As(err, &status) {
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
	case errors.As(err, new(*client.RollbackError)), errors.As(err, new(*client.StaleError)):
		return exitBehind
	case errors.As(err, new(*client.LostTailError)), errors.Is(err, audit.ErrEntriesLost):
		return exitEntriesLost
	case errors.Is(err, client.ErrClientTooOld):
		return exitClientTooOld
	case client.Refused(err), tlsHint(err) != "", errors.Is(err, context.Canceled):
		return exitFailure
	case errors.Is(err, errNoKeys), errors.Is(err, errNoIndex),
		client.IsCode(err, client.CodeKeyNotFound, client.CodeVersionNotFound, client.CodeAccessKeyNotFound, "member_not_found",
			client.CodeIdempotencyKeyNotFound, client.CodeIndexNotFound, client.CodeErased, client.CodeSubjectNotFound):
		return exitNotFound
	case errors.Is(err, errHeld), client.IsCode(err, client.CodeLegalHold, client.CodeSubjectRequired, client.CodeValueErased,
		client.CodePreconditionFailed, client.CodeIdempotencyMismatch,
		client.CodeBoundViolated, client.CodeIntegerOverflow, client.CodeNotAnInteger, client.CodeAddToSubject,
		client.CodeAccessKeyConflict, client.CodeSigningKeyConflict, "membership_conflict", client.CodeIndexConflict):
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
