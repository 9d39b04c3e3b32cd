package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

// ReadRoutes returns the patterns of the declared routes that append nothing.
func ReadRoutes() (patterns []string) {
	for _, spec := range newAPI(Options{Backend: serving(newModel())}).declareRoutes() {
		if !spec.writes {
			patterns = append(patterns, spec.pattern)
		}
	}
	return patterns
}

// TakeColdShare uses up the share of cold reads of an access key, until release is called.
func (a *API) TakeColdShare(name string) (release func()) {
	origin := quota.Origin{Caller: a.callers.Named(name)}
	_ = a.coldReads.Acquire(context.Background(), origin, coldReadsPerCaller) // The context never ends.
	return func() { a.coldReads.Release(origin, coldReadsPerCaller) }
}

// IsWaitingForColdShare reports whether a request of an access key waits for its share of cold reads.
func (a *API) IsWaitingForColdShare(name string) bool {
	return a.coldReads.IsWaiting(a.callers.Named(name))
}

// InFlight returns the number of requests that are being served.
func (a *API) InFlight() int { return int(a.inFlight.Load()) }

// IsColdShareUnused reports whether no request of an access key holds any of its share of cold reads.
func (a *API) IsColdShareUnused(name string) bool {
	origin := quota.Origin{Caller: a.callers.Named(name)}
	if !a.coldReads.TryAcquire(origin, coldReadsPerCaller) {
		return false
	}
	a.coldReads.Release(origin, coldReadsPerCaller)
	return true
}

// TakeExpansionMemory uses up the memory for building requests, until release is called.
func (a *API) TakeExpansionMemory() (release func()) {
	within, beyond := a.budget.Expansion(0), a.budget.Expansion(0)
	within.Grow(context.Background(), a.opt.MaxInflightBytes/2)
	beyond.Grow(context.Background(), 1)
	return func() {
		within.Release()
		beyond.Release()
	}
}

// HeldMemory returns the bytes that requests have reserved.
func (a *API) HeldMemory() int64 { return a.budget.Held() }

// WriteRoutes returns the patterns of the declared routes that write keys of the caller's choice.
func WriteRoutes() (patterns []string) {
	for _, spec := range newAPI(Options{Backend: serving(newModel())}).declareRoutes() {
		isOperatorRoute := spec.audit != notAudited && !spec.batch
		if spec.writes && !isOperatorRoute {
			patterns = append(patterns, spec.pattern)
		}
	}
	return patterns
}

// IsCommonPath reports whether a request for path keeps its connection on the port's fast path.
func IsCommonPath(path string) bool {
	return New(Options{Backend: serving(newModel())}).isCommonPath(path)
}
