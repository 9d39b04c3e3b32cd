package httpapi

import (
	"errors"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// tierHealthJSON is the cold tier's status in /health.
type tierHealthJSON struct {
	Store   string            `json:"store"`
	Usable  bool              `json:"usable"`
	Problem string            `json:"problem,omitempty"`
	Code    nodeapi.Condition `json:"code,omitempty"`
	Runbook string            `json:"runbook,omitempty"`
	// Lag is the age of the oldest write that the archive lacks. Only the leader reports it.
	Lag float64 `json:"archive_lag_seconds,omitempty"`
}

// tierHealthOf converts the tier status to JSON. It returns nil if the node has no cold tier. An
// object store problem does not make the node unhealthy, because local reads and writes still work.
func tierHealthOf(s nodeapi.TierStatus) *tierHealthJSON {
	if s.Store == "" {
		return nil
	}
	return &tierHealthJSON{s.Store, s.Usable, s.Problem, s.Code, runbook.ForTier(s.Code).LinkFor(s.Problem), s.Lag.Seconds()}
}

// tierStatusJSON is the response to GET /v1/admin/tier.
type tierStatusJSON struct {
	Store  string `json:"store"`
	Report string `json:"report"`
	Usable bool   `json:"usable"`
	// Problem explains why nothing is being uploaded or evicted.
	Problem           string  `json:"problem,omitempty"`
	Waiting           int     `json:"waiting"` // segments that are eligible but not uploaded yet
	WaitingBytes      uint64  `json:"waiting_bytes"`
	WaitingAgeSeconds float64 `json:"waiting_age_seconds"`
	LocalSegments     int     `json:"local_segments"`
	LocalBytes        uint64  `json:"local_bytes"`
	ColdSegments      int     `json:"cold_segments"`
	ColdBytes         uint64  `json:"cold_bytes"`
	Published         uint64  `json:"published"` // tree size of the latest published archive
	PublishedAt       string  `json:"published_at,omitempty"`
}

func tierStatusOf(s nodeapi.TierStatus) tierStatusJSON {
	out := tierStatusJSON{Store: s.Store, Report: s.Report, Usable: s.Usable, Problem: s.Problem, Waiting: s.Waiting,
		WaitingBytes: s.WaitingBytes, WaitingAgeSeconds: s.WaitingAge.Seconds(), LocalSegments: s.LocalSegments,
		LocalBytes: s.LocalBytes, ColdSegments: s.ColdSegments, ColdBytes: s.ColdBytes, Published: s.Published}
	if !s.PublishedAt.IsZero() {
		out.PublishedAt = string(jsonenc.AppendTime(nil, s.PublishedAt.UnixMicro()))
	}
	return out
}

// tierSummary returns nil if the node has no cold tier.
func tierSummary(s nodeapi.TierStatus) *tierStatusJSON {
	if s.Store == "" {
		return nil
	}
	out := tierStatusOf(s)
	return &out
}

// getTierStatus serves GET /v1/admin/tier from local state, without contacting the object store.
func (h adminHandler) getTierStatus(c *call) error {
	s := tierSummary(h.backend.Status.TierStatus())
	if s == nil {
		return noColdTier()
	}
	return c.resp.encodeJSON(http.StatusOK, s)
}

// runTiering serves POST /v1/admin/tier. It blocks until the uploads finish or the client
// disconnects.
func (h adminHandler) runTiering(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	evict, err := q.getBool("evict")
	if err != nil {
		return err
	}
	r, err := h.backend.Member.Storage.Tier(c.req.Context(), evict)
	if err != nil {
		return storeProblem(err)
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Uploaded      []string `json:"uploaded"`
		UploadedBytes uint64   `json:"uploaded_bytes"`
		Evicted       []string `json:"evicted"`
		EvictedBytes  uint64   `json:"evicted_bytes"`
		Published     uint64   `json:"published"`
		Waiting       int      `json:"waiting"`
	}{emptyIfNil(r.Uploaded), r.UploadedBytes, emptyIfNil(r.Evicted), r.EvictedBytes, r.Published, r.Waiting})
}

// findingJSON is a problem found by a scrub.
type findingJSON struct {
	Segment  string `json:"segment"`
	File     string `json:"file"` // a file path or an object name
	Offset   int64  `json:"offset"`
	Reason   string `json:"reason"`
	Repaired bool   `json:"repaired"`
	From     string `json:"from,omitempty"` // source of the repair
}

// runScrub serves POST /v1/admin/scrub. It responds after all of this node's copies have been
// verified.
func (h adminHandler) runScrub(c *call) error {
	r, err := h.backend.Member.Storage.Scrub(c.req.Context())
	if err != nil {
		return storeProblem(err)
	}
	findings := make([]findingJSON, 0, len(r.Findings))
	for _, f := range r.Findings {
		findings = append(findings, findingJSON{Segment: f.Segment, File: f.File, Offset: f.Offset, Reason: f.Reason,
			Repaired: f.Repaired, From: f.From})
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Segments int           `json:"segments"`
		Objects  int           `json:"objects"`
		Bytes    uint64        `json:"bytes"`
		Findings []findingJSON `json:"findings"`
		Skipped  int           `json:"skipped_objects,omitempty"`
	}{r.Segments, r.Objects, r.Bytes, findings, r.SkippedObjects})
}

// emptyIfNil returns ids, or an empty slice if ids is nil, so that it is never encoded as null.
func emptyIfNil(ids []string) []string {
	if ids == nil {
		return []string{}
	}
	return ids
}

func noColdTier() *problem {
	return &problem{status: http.StatusConflict, code: codeNoColdTier,
		detail: "this node has no cold tier; set tier.backend, and point tier.dir or tier.s3 at a store that all " +
			"members can reach"}
}

// coldProblem converts a failed read from the object store to a problem. It returns nil for any
// other error. The problem does not indicate whether the key exists.
func coldProblem(err error) *problem {
	var unavailable *objstore.UnavailableError
	p := &problem{status: http.StatusBadGateway, code: codeCold, cause: err,
		detail: "the requested data is in the object store, which is unavailable; local data is still served"}
	switch {
	case errors.Is(err, objstore.ErrQueued):
		return overloaded("this node has too many reads of the object store in flight, and this one has waited too long; try again")
	case errors.As(err, &unavailable):
		p.retryAfter = unavailable.RetryAfter
		if unavailable.Timeout {
			p.status = http.StatusGatewayTimeout
			p.detail = "the requested data is in the object store, which timed out; local data is still served"
		}
	case errors.Is(err, objstore.ErrUnavailable), errors.As(err, new(*ledger.ColdError)):
	default:
		return nil
	}
	return p
}

// storeProblem converts an object store error to a problem for operators, which includes the
// store's message and a remedy.
func storeProblem(err error) error {
	switch {
	case errors.Is(err, ledger.ErrNoCold):
		return noColdTier()
	case !errors.As(err, new(*nodeapi.TierError)) && !errors.As(err, new(*objstore.Error)):
		return err
	}
	after, _ := objstore.Temporary(err)
	return &problem{status: http.StatusBadGateway, code: codeCold, cause: err, retryAfter: after,
		detail: err.Error() + objstore.Advice(err)}
}

// retrySeconds converts d to a Retry-After value (RFC 9110 §10.2.3): whole seconds, rounded up.
func retrySeconds(d time.Duration) uint64 {
	return uint64((d + time.Second - 1) / time.Second)
}

// takeStores serves POST /v1/admin/stores/take.
func (h adminHandler) takeStores(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	discardFormer, err := q.getBool("discard_former")
	if err != nil {
		return err
	}
	return serveStores(c, func() (out nodeapi.StoreInspection, err error) {
		out.Stores, err = h.backend.Member.Recovery.TakeStores(c.req.Context(), discardFormer)
		return out, err
	})
}

// inspectStores serves GET /v1/admin/stores.
func (h adminHandler) inspectStores(c *call) error {
	return serveStores(c, func() (nodeapi.StoreInspection, error) {
		return h.backend.Member.Recovery.InspectStores(c.req.Context())
	})
}

// serveStores responds with the result of run.
func serveStores(c *call, run func() (nodeapi.StoreInspection, error)) error {
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	out, err := run()
	if err != nil {
		return storeProblem(err)
	}
	out.Stores = append([]nodeapi.StoreOwner{}, out.Stores...) // never null
	return c.resp.encodeJSON(http.StatusOK, out)
}
