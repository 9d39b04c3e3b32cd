package sim

import (
	"math/rand/v2"
	"time"
)

// drawBadMedia decides, from its own random source, whether the run has persistent faults: one bad
// disk sector or bad object at a time. All other work must continue despite the fault, even after
// the other faults have stopped (badmedia_check.go). Such runs have no bit rot, so every error can
// be attributed.
func drawBadMedia(r *rand.Rand, p *Plan) {
	if p.Nodes < 3 || p.Bootstrap.Faults > 0 || r.IntN(5) > 1 {
		return
	}
	p.Rate[Rot], p.Rate[StoreRot] = 0, 0
	if !p.Store.On || r.IntN(2) == 0 {
		p.Rate[BadSector] = 0.02 + 0.2*r.Float64()
	}
	if p.Store.On && (p.Rate[BadSector] == 0 || r.IntN(2) == 0) {
		p.Rate[BadObject] = 0.1 + 0.2*r.Float64()
		p.Store.ScrubObjects = time.Duration(20+r.IntN(60)) * time.Second
	}
}

// hasBadMedia reports whether the run injects bad sectors or bad objects.
func (p *Plan) hasBadMedia() bool { return p.Rate[BadSector]+p.Rate[BadObject] > 0 }
