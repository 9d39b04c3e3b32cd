package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

func readGCPercent() uint64 {
	samples := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()
}

func TestFirstCollectionRestoresPercent(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(120))

	postponeFirstCollection(func(string) string { return "" })
	for readGCPercent() != 120 { // The cleanup runs in a goroutine of its own.
		runtime.GC()
	}
}

func TestChosenGCPercentIsKept(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(120))

	postponeFirstCollection(func(name string) string { return map[string]string{"GOGC": "120"}[name] })
	if got := readGCPercent(); got != 120 {
		t.Errorf("with GOGC=120, the percentage is %d", got)
	}

	debug.SetGCPercent(gatewayGCPercent)
	restoreGCPercent(120)
	if got := readGCPercent(); got != gatewayGCPercent {
		t.Errorf("the gateway's percentage has become %d", got)
	}
}
