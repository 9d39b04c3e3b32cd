package main

import (
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/tracing"
)

// readTracingSettings returns nil if tracing is off, and a *config.Error for a malformed variable.
func readTracingSettings(c config.Config) (*tracing.Settings, error) {
	if !c.Tracing.Enabled {
		// Platforms inject OTEL_* variables into every pod, with values that are meant for other programs.
		return nil, nil
	}
	return tracing.ReadSettings()
}

// startTracing sets p.tracer if tracing is on.
func (p *process) startTracing() error {
	settings, err := readTracingSettings(p.config)
	if err != nil {
		return err
	}
	if settings == nil {
		if p.config.Tracing.Enabled {
			p.logs.Warn("tracing.enabled is set, but OTEL_SDK_DISABLED or OTEL_TRACES_EXPORTER turns tracing off")
		}
		return nil
	}

	p.tracer = tracing.Start(settings, tracing.Options{Version: version(), Logger: p.logs.Logger, Registerer: p.registry})
	p.tracer.SetNodeID(p.config.Node.ID)
	return nil
}
