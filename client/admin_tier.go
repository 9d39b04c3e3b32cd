package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// TierResult is the result of [Client.Tier].
type TierResult struct {
	Uploaded      []string `json:"uploaded"` // segment IDs
	UploadedBytes uint64   `json:"uploaded_bytes"`
	Evicted       []string `json:"evicted"`
	EvictedBytes  uint64   `json:"evicted_bytes"`
	Published     uint64   `json:"published"` // size of the ledger in the archive; 0 if none
	Waiting       int      `json:"waiting"`   // segments that are not uploaded yet
}

// Tier runs a tiering pass immediately and waits for it. The leader uploads every segment that is
// not in the object store. If evict is set, the responding node also deletes every local segment
// file that it can. Tier is idempotent.
func (c *Client) Tier(ctx context.Context, evict bool) (TierResult, error) {
	target := "/v1/admin/tier"
	if evict {
		target += "?evict=1"
	}
	var out TierResult
	err := c.doJSON(ctx, &call{method: http.MethodPost, target: target}, &out)
	return out, err
}

// TierStatus is the state of a node's cold tier.
type TierStatus struct {
	Store             string  `json:"store"`             // such as s3://bucket/prefix
	Report            string  `json:"report"`            // one-line summary of the store's capabilities
	Usable            bool    `json:"usable"`            // the store is fit to hold segments
	Problem           string  `json:"problem,omitempty"` // why uploads and evictions are paused
	Waiting           int     `json:"waiting"`           // segments that are due for upload
	WaitingBytes      uint64  `json:"waiting_bytes"`
	WaitingAgeSeconds float64 `json:"waiting_age_seconds"` // age of the oldest of them
	LocalSegments     int     `json:"local_segments"`
	LocalBytes        uint64  `json:"local_bytes"`
	ColdSegments      int     `json:"cold_segments"`
	ColdBytes         uint64  `json:"cold_bytes"`
	Published         uint64  `json:"published"` // size of the ledger in the archive
	PublishedAt       string  `json:"published_at,omitempty"`
}

// WaitingAge returns how long the oldest segment that is due for upload has waited.
func (s TierStatus) WaitingAge() time.Duration {
	return time.Duration(s.WaitingAgeSeconds * float64(time.Second))
}

// TierStatus returns the state of the cold tier of any one endpoint. If the node has no cold tier,
// the error has CodeNoColdTier.
func (c *Client) TierStatus(ctx context.Context) (TierStatus, error) {
	var out TierStatus
	err := c.doJSON(ctx, &call{method: http.MethodGet, target: "/v1/admin/tier"}, &out)
	return out, err
}

// ScrubResult is the result of [Client.Scrub].
type ScrubResult struct {
	Segments int            `json:"segments"` // files read
	Objects  int            `json:"objects"`  // objects read
	Bytes    uint64         `json:"bytes"`
	Findings []ScrubFinding `json:"findings"`
	// SkippedObjects counts objects that were not checked. Only the leader reads objects, and only
	// in its own cluster's archive.
	SkippedObjects int `json:"skipped_objects,omitempty"`
}

// A ScrubFinding is one corrupt copy of a segment or, if Segment is empty, a problem with the keys of
// subjects.
type ScrubFinding struct {
	Segment  string `json:"segment"`
	File     string `json:"file"` // file path or object name
	Offset   int64  `json:"offset"`
	Reason   string `json:"reason"`
	Repaired bool   `json:"repaired"`
	From     string `json:"from,omitempty"` // source of the good copy
}

// ErrNotRepaired indicates that a scrub has finished, and that some of its findings remain.
var ErrNotRepaired = errors.New("not repaired")

// Scrub makes the responding node verify every copy of its segments, locally and in the object
// store, and repair what it can. It returns when the scrub has finished. If it could not repair a
// finding, it returns the result with ErrNotRepaired.
func (c *Client) Scrub(ctx context.Context) (ScrubResult, error) {
	var out ScrubResult
	err := c.doJSON(ctx, &call{method: http.MethodPost, target: "/v1/admin/scrub"}, &out)
	if err != nil {
		return out, err
	}
	return out, out.checkRepaired()
}

func (r *ScrubResult) checkRepaired() error {
	var left []ScrubFinding
	for _, f := range r.Findings {
		if !f.Repaired {
			left = append(left, f)
		}
	}

	switch {
	case len(left) == 0:
		return nil
	case len(left) == 1 && left[0].Segment == "":
		return fmt.Errorf("values that have a subject may be unreadable; see the finding about the key store, which was %w", ErrNotRepaired)
	}
	return fmt.Errorf("%s corrupt, missing or unreadable, and %w", humanize.Count(len(left), "copy is", "copies are"), ErrNotRepaired)
}

// StoreOwner describes who owns one of a node's stores.
type StoreOwner struct {
	Kind    string `json:"kind"` // "archive" or "keys"
	Store   string `json:"store"`
	Cluster string `json:"cluster,omitempty"` // the owner's ID, if the store has a readable owner
	Owned   bool   `json:"owned"`             // the node may change the store
	Problem string `json:"problem,omitempty"` // why it may not
	// IsReader indicates that the cause is another owner or history, and not a failure or a wait.
	IsReader bool `json:"reader,omitempty"`
	// KeepsFormer indicates that objects that a former owner may need are not deleted before KeptUntil.
	KeepsFormer bool      `json:"keeps_former,omitempty"`
	KeptUntil   time.Time `json:"kept_until,omitzero"`
	// SurplusEntries is the number of entries that the archive has and the node's ledger lacks. The
	// first of them has the seq SurplusFrom.
	SurplusEntries uint64 `json:"surplus_entries,omitempty"`
	SurplusFrom    uint64 `json:"surplus_from,omitempty"`
}

// StoreInspection is the result of [Client.InspectStores].
type StoreInspection struct {
	Stores []StoreOwner `json:"stores"`
	// ForeignErasures has the IDs of up to 10,000 subjects whose erasure another owner of the key store
	// has ordered, and this ledger lacks. Taking the store withdraws them.
	ForeignErasures []string `json:"foreign_erasures,omitempty"`
}

// InspectStores returns the owners of the node's stores. Unlike [Client.Status], it compares the
// stores with the ledger first, so the result is what [Client.TakeStores] would drop now.
func (c *Client) InspectStores(ctx context.Context) (out StoreInspection, err error) {
	err = c.doJSON(ctx, &call{method: http.MethodGet, target: "/v1/admin/stores"}, &out)
	return out, err
}

// TakeStores makes the cluster the owner of its archive and its key store, even if their owner is
// running. With discardFormer, what only former owners need is no longer kept: their segments are
// swept, erasures destroy their keys, and their publications that contradict this ledger are
// dropped.
func (c *Client) TakeStores(ctx context.Context, discardFormer bool) ([]StoreOwner, error) {
	target := "/v1/admin/stores/take"
	if discardFormer {
		target += "?discard_former=1"
	}
	var out StoreInspection
	err := c.doJSON(ctx, &call{method: http.MethodPost, target: target}, &out)
	return out.Stores, err
}
