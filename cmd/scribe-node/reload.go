package main

import (
	"errors"
	"os"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
)

// reloadSettings reopens the log file and reloads the log level, the master keys and the object store
// credentials. If the configuration is now invalid, none of them changes.
func (p *process) reloadSettings() {
	p.logs.reopen()
	c, err := config.Load(os.Args[1:], os.Environ(), config.ReadFile)
	p.recordReload("the configuration", err)
	if err != nil {
		p.logs.Error("reload: invalid configuration; no setting was changed", "error", err)
		return
	}
	p.logs.level.Set(c.Log.SlogLevel())
	effective := p.config
	effective.Log.Level = c.Log.Level
	effective.Tier.S3.AccessKeyID, effective.Tier.S3.SecretAccessKey = c.Tier.S3.AccessKeyID, c.Tier.S3.SecretAccessKey
	p.logs.recordSettings(effective)
	p.followStoreCredentials(c.Tier)
	p.reloadKeyStore(c)
	p.logs.Info("reloaded", "log_level", c.Log.Level, "was", p.config.Log.Level)
}

// recordReload records the outcome of a reload. A failure is reported immediately, because the node
// keeps values that its next start would not have. The cause may quote a secret, so only the log has it.
func (p *process) recordReload(what string, err error) {
	if err != nil {
		err = errors.New("the previous values stay in use; the log has the cause")
	}
	p.logs.jobs.RecordFinal(condition.Job{Goal: "reload " + what}, "", err)
}

// failingJobs reports the background work of the process that keeps failing. The node reports its own.
// It runs on the goroutines of requests, so it must not read p.tier, which changes. cold may be nil.
func (p *process) failingJobs(cold *coldTier) []condition.Report {
	out := p.logs.jobs.Reports()
	if p.logs.file != nil {
		out = append(out, p.logs.file.jobs.Reports()...)
	}
	if cold != nil && !cold.isClosed.Load() {
		out = slices.Concat(out, cold.jobs.Reports(), cold.cache.FailingJobs())
	}
	if p.access.audit != nil {
		out = append(out, p.access.audit.jobs.Reports()...)
	}
	return out
}

// followStoreCredentials gives the object store the credentials in t, and logs later changes to
// their files.
func (p *process) followStoreCredentials(t config.Tier) {
	if p.tier == nil {
		return
	}
	objopen.RenewCredentials(p.tier.store, t, func(secrets []string, err error) {
		p.recordReload("the object store credentials", err)
		if err != nil {
			p.logs.Error("cannot use the new object store credentials; keeping the current ones", "error", err)
			return
		}
		// Add the configured secrets again, so that frequent renewals do not push them out of the
		// list of secrets to redact.
		p.logs.recent.AddSecrets(append(secrets, p.config.Secrets(os.Environ(), diag.ReadSecrets)...))
		p.logs.Info("loaded object store credentials")
	})
}
