package main

import (
	"os"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
)

// reloadSettings reopens the log file and reloads the log level and the object store credentials.
// If the configuration is now invalid, neither changes.
func (p *process) reloadSettings() {
	p.logs.reopen()
	c, err := config.Load(os.Args[1:], os.Environ(), os.ReadFile)
	if err != nil {
		p.logs.Error("reload: invalid configuration; no setting was changed", "error", err)
		return
	}
	p.logs.level.Set(c.Log.SlogLevel())
	effective := p.config
	effective.Log.Level = c.Log.Level
	effective.Tier.S3.AccessKeyID, effective.Tier.S3.SecretAccessKey = c.Tier.S3.AccessKeyID, c.Tier.S3.SecretAccessKey
	p.logs.recordSettings(effective)
	if p.tier != nil {
		objopen.RenewCredentials(p.tier.store, c.Tier)
	}
	p.logs.Info("reloaded", "log_level", c.Log.Level, "was", p.config.Log.Level)
}
