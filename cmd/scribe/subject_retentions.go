package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// A savedLine is a line of scribe subject list --json.
type savedLine struct {
	client.SubjectStatus
	Retentions []client.SavedRetention `json:"retentions,omitempty"`
	IsPartial  bool                    `json:"partial,omitempty"`
}

// writeSavedList writes everything that scribe erase --replay repeats.
func writeSavedList(ctx context.Context, c *client.Client, to io.Writer, isFile bool) error {
	// A tenant gets no retentions, and its request would repeat a search.
	isTenant := whoAmI(ctx, c).Tenant != ""
	var retentions []client.SavedRetention
	if !isTenant {
		var err error
		retentions, err = c.Retentions(ctx)
		if err != nil {
			return err
		}
	}

	list := c.Subjects(ctx)
	// Without any status, the retentions and the ledger's id need a line of their own, which older versions
	// replay without effect. The piped list of a ledger that makes no use of expiry stays empty.
	usesExpiry := slices.ContainsFunc(retentions, func(r client.SavedRetention) bool { return r.Months > 0 })
	if usesExpiry || isFile {
		list = withMarkerIfEmpty(ctx, c, list)
	}
	return subjectListFormat{isJSON: true, isPartial: isTenant, retentions: retentions}.write(to, list)
}

// withMarkerIfEmpty returns the statuses of list or, if it has none, the marker that carries the retentions
// and the ledger's id.
func withMarkerIfEmpty(ctx context.Context, c *client.Client, list iter.Seq2[client.SubjectStatus, error]) iter.Seq2[client.SubjectStatus, error] {
	return func(yield func(client.SubjectStatus, error) bool) {
		isEmpty := true
		for s, err := range list {
			isEmpty = false
			if !yield(s, err) {
				return
			}
		}
		if isEmpty {
			ledgerID, err := fetchLedgerID(ctx, c)
			yield(client.SubjectStatus{ID: erasure.SavedRetentionsMarker.String(), Marker: "retentions", LedgerID: ledgerID}, err)
		}
	}
}

// fetchLedgerID returns the id with which the ledger marks its lists.
func fetchLedgerID(ctx context.Context, c *client.Client) (string, error) {
	body, err := c.Document(ctx, "/v1/admin/subjects?limit=1")
	if err != nil {
		return "", err
	}
	var page struct {
		LedgerID string `json:"ledger_id"`
	}
	err = json.Unmarshal(body, &page)
	return page.LedgerID, err
}

// parseSavedRetention rejects an item without months, which would otherwise remove a retention.
func parseSavedRetention(item json.RawMessage) (client.SavedRetention, error) {
	saved := client.SavedRetention{Months: -1}
	if err := json.Unmarshal(item, &saved); err != nil {
		return saved, err
	}
	hasMonths := saved.Months >= 0 && saved.Months <= access.MaxRetentionMonths
	isNextValid := saved.NextMonths == 0 || (saved.NextMonths > 0 && saved.NextMonths < saved.Months)
	if !hasMonths || !isNextValid {
		return saved, errors.New("the months of a retention are missing or out of range")
	}
	return saved, access.CheckTenant(saved.Tenant)
}

// replayRetentions restores the longer retentions, and names each tenant whose retention differs.
func (r *replayer) replayRetentions(ctx context.Context, list []client.SavedRetention) error {
	if len(list) == 0 {
		return nil
	}
	current := make(map[string]client.SavedRetention)
	for t, err := range r.client.Tenants(ctx) {
		if err != nil {
			return fmt.Errorf("listing the ledger's retentions: %w", err)
		}
		current[t.Name] = retentionOf(t)
	}
	for _, saved := range list {
		before, exists := current[saved.Tenant]
		if !exists && saved.Months > 0 {
			fmt.Fprintf(r.stderr, "scribe: the ledger lacks the tenant %s, for which the list has %s\n", saved.Tenant, describeSaved(saved))
		}
		if !exists || before == saved {
			continue
		}
		after, err := r.replayRetention(ctx, before, saved)
		if err != nil {
			return fmt.Errorf("restoring %s for the tenant %s: %w", describeSaved(saved), saved.Tenant, err)
		}
		if after == before {
			fmt.Fprintf(r.stderr, "scribe: the tenant %s keeps %s, because a replay never shortens one; the list has %s\n",
				saved.Tenant, describeSaved(before), describeSaved(saved))
			continue
		}
		fmt.Fprintf(r.stderr, "scribe: the tenant %s now has %s, and had %s\n", saved.Tenant, describeSaved(after), describeSaved(before))
		current[saved.Tenant] = after
		r.lengthened = append(r.lengthened, after)
	}
	return nil
}

// replayRetention returns a tenant's retention after the replay.
func (r *replayer) replayRetention(ctx context.Context, before, saved client.SavedRetention) (client.SavedRetention, error) {
	if before.Months == 0 {
		return before, nil // Nothing is longer.
	}
	t, err := r.client.ReplayRetention(ctx, saved)
	return retentionOf(t), err
}

func retentionOf(t client.Tenant) client.SavedRetention {
	if t.Retention == nil {
		return client.SavedRetention{Tenant: t.Name}
	}
	return client.SavedRetention{Tenant: t.Name, Months: t.Retention.Months, NextMonths: t.Retention.NextMonths}
}

func describeSaved(r client.SavedRetention) string {
	switch {
	case r.Months == 0:
		return "no retention"
	case r.NextMonths > 0:
		return fmt.Sprintf("a retention of %s (shortening to %d)", describeMonths(r.Months), r.NextMonths)
	}
	return "a retention of " + describeMonths(r.Months)
}
