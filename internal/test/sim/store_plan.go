package sim

import (
	"math/rand/v2"
	"time"
)

// StorePlan holds the object store parameters of a seed, other than the fault rates in Plan.Rate.
type StorePlan struct {
	On bool

	// Node settings. In runs that corrupt objects at rest, every second node evicts nothing.
	MaxLocalBytes int64
	MinAge        time.Duration
	Interval      time.Duration
	DeleteAfter   time.Duration
	FetchReads    int

	// Store settings.
	PartBytes int64         // larger objects use multipart uploads
	Retention time.Duration // Object Lock retention; 0 for none
	Timeout   time.Duration // timeout of a stalled request
	Skew      float64       // maximum relative clock drift

	// Scrub intervals for each node's files and for the leader's scrub of all objects. Zero
	// disables the scrub.
	ScrubFiles, ScrubObjects time.Duration
}

// drawStore selects the store parameters from its own random source, so that seeds without a store
// are unaffected.
func drawStore(r *rand.Rand, p *Plan) {
	if r.IntN(2) == 0 {
		return
	}
	p.Store = StorePlan{On: true,
		MinAge:      pickMillis(r, 0, 0, 1000, 5000),
		Interval:    pickMillis(r, 1000, 2000, 5000),
		DeleteAfter: pick(r, time.Hour, time.Hour, 20*time.Second),
		FetchReads:  pick(r, -1, 5, 20),
		PartBytes:   pick(r, int64(8<<10), 64<<10, 8<<20),
		Timeout:     pickMillis(r, 500, 5000),
		Skew:        pick(r, 0, 0.001, 0.05),
	}
	s := &p.Store
	if r.IntN(5) > 0 {
		s.MaxLocalBytes = pick(r, int64(1), 1, 16<<10, 64<<10)
	}
	if r.IntN(4) == 0 {
		s.Retention = pick(r, 10*time.Minute, 40*time.Minute)
	}
	if r.IntN(2) == 0 {
		s.ScrubFiles = time.Duration(50+r.IntN(200)) * time.Second
	}
	often := func(c Class, probability, most float64) {
		if r.Float64() < probability {
			p.Rate[c] = most * (0.1 + 0.9*r.Float64())
		}
	}
	often(StoreOverload, 0.5, 0.2)
	often(StoreStall, 0.4, 0.05)
	often(StoreResponseLost, 0.5, 0.15)
	often(StoreSlow, 0.3, 0.1)
	often(StoreCut, 0.5, 0.15)
	often(StoreFlip, 0.5, 0.1)
	often(StoreDenied, 0.3, 0.05)
	often(StoreOutage, 0.5, 0.06)
	often(StorePartition, 0.4, 0.06)
	often(StoreCorruptUpload, 0.4, 0.3)
	often(Tiering, 0.5, 0.2)
	often(StoreRot, 0.4, 0.3)
	if p.Rate[StoreRot] > 0 {
		s.ScrubObjects = time.Duration(20+r.IntN(60)) * time.Second
	}
	if p.Nodes == 1 { // there is no other copy to repair from
		p.Rate[StoreRot] = 0
	}
}
