package main

import (
	"context"
	"log/slog"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/doctor"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/lifecycle"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/console"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/vfs"
)

// nodeOptions returns the options of a node at the given addresses.
func nodeOptions(c config.Config, a *addresses, logger *slog.Logger, registry prometheus.Registerer) node.Options {
	opts := wiring.NodeOptions(vfs.NewOS(), c)
	opts.RaftAddr, opts.HTTPAddr, opts.Logger, opts.Registerer = a.advertiseRaft, a.advertiseHTTP, logger, registry
	return opts
}

// apiOptions returns the options of the process's HTTP API.
func (p *process) apiOptions() httpapi.Options {
	opts := wiring.APIOptions(p.config)
	opts.Backend, opts.Access = p.slot.backend, p.access.healthReport
	opts.SharedSettings = sharedSettings(p.config)
	cold := p.tier
	opts.FailingJobs = func() []condition.Report { return p.failingJobs(cold) }
	opts.Logger, opts.Registerer, opts.Gatherer = p.logs.Logger, p.registry, p.registry
	opts.Console, opts.Diagnose = console.Lookup, p.diagnose
	if p.keyStore != nil {
		opts.KeyService = p.keyStore.Source
	}
	if p.access.reads != nil {
		opts.ReadLog = p.access.reads
	}
	if p.access.audit != nil {
		opts.Audit = p.access.audit.recordEvent
	}
	if p.tracer != nil {
		opts.Trace = p.tracer.Sample
	}
	return opts
}

// diagnose implements httpapi.Options.Diagnose with the checks of scribe doctor.
func (p *process) diagnose(ctx context.Context, relay httpapi.Relay, self uint64) any {
	scheme, _, _ := strings.Cut(p.apiURL(""), "://")
	return doctor.Diagnose(doctor.AskMembers(ctx, relay, self, scheme))
}

// explainOpenError adds a one-line explanation and remedy to an error from opening the data
// directory.
func explainOpenError(c config.Config, err error) error {
	return lifecycle.ExplainOpenError(c.Node.DataDir, err)
}
