package main

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"

	"github.com/scribe-ledger/scribe/client"
)

// Exit codes that take the place of exitFailure with --detailed-exit-codes. Scripts rely on 1 for all of them without it.
const (
	exitNotFound       = 3
	exitConflict       = 4
	exitUnavailable    = 6
	exitOutcomeUnknown = 7
)

const detailedExitEnv = "SCRIBE_DETAILED_EXIT_CODES"

// readDetailedExit takes --detailed-exit-codes from its variable.
func (a *app) readDetailedExit() (err error) {
	if text := a.getenv(detailedExitEnv); text != "" {
		if a.detailedExit, err = strconv.ParseBool(text); err != nil {
			return &usageError{detailedExitEnv + " takes 1 or 0, not " + strconv.Quote(text)}
		}
	}
	return nil
}

// detailedExit tells failures apart by what a script can do about them.
func detailedExit(err error) int {
	var answer *client.Error
	switch {
	case errors.As(err, new(*client.OutcomeUnknownError)):
		return exitOutcomeUnknown
	case client.Refused(err), tlsAdvice(err) != "", errors.Is(err, context.Canceled):
		return exitFailure
	case errors.Is(err, errNoKeys),
		client.IsCode(err, client.CodeKeyNotFound, client.CodeVersionNotFound, client.CodeAccessKeyNotFound, "member_not_found"):
		return exitNotFound
	case client.IsCode(err, client.CodePreconditionFailed, client.CodeIdempotencyMismatch, client.CodeAccessKeyConflict,
		client.CodeSigningKeyConflict, "membership_conflict"):
		return exitConflict
	case errors.As(err, &answer):
		switch answer.Status {
		case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
			return exitUnavailable
		}
	case errors.As(err, new(*net.OpError)), errors.Is(err, context.DeadlineExceeded), errors.As(err, new(*url.Error)) && errors.Is(err, io.EOF):
		return exitUnavailable
	}
	return exitFailure
}
