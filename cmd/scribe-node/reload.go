package main

import (
	"os"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
)

// reloadSettings reopens the log file and reloads the log level, the master keys and the object store
// credentials. If the configuration is now invalid, none of them changes.
func (p *process) reloadSettings() {
	p.logs.reopen()
	c, err := config.Load(os.Args[1:], os.Environ(), config.ReadFile)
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

// followStoreCredentials gives the object store the credentials in t, and logs later changes to
// their files.
func (p *process) followStoreCredentials(t config.Tier) {
	if p.tier == nil {
		return
	}
	objopen.RenewCredentials(p.tier.store, t, func(secrets []string, err error) {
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
