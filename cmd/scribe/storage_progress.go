package main

import (
	"context"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/doctor"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// pollGauge describes the progress of one long request by a gauge of the node, for the status line. It
// gives no description while the gauge is zero or unavailable.
func pollGauge(c *client.Client, series string, describe func(value uint64) string) func(context.Context) string {
	isForbidden := false
	return func(ctx context.Context) string {
		if isForbidden {
			return "" // each further attempt would add a rejection to the node's log
		}
		metrics, err := c.Document(ctx, "/metrics/prometheus")
		isForbidden = client.IsCode(err, client.CodeForbidden)
		value := doctor.ParseGauge(metrics, series)
		if value == 0 {
			return ""
		}
		return describe(value)
	}
}

func pollTiering(c *client.Client) func(context.Context) string {
	return pollGauge(c, `scribe_ledger_tier_bytes{tier="local"}`, func(bytes uint64) string {
		return humanize.Size(bytes) + " left to upload"
	})
}

func pollCompaction(c *client.Client) func(context.Context) string {
	return pollGauge(c, "scribe_ledger_segments", func(segments uint64) string {
		return "the ledger has " + humanize.Count(int(segments), "segment", "segments")
	})
}

func pollScrub(c *client.Client) func(context.Context) string {
	return pollGauge(c, "scribe_scrub_pass_bytes", func(bytes uint64) string { return "read " + humanize.Size(bytes) })
}
