package sim

import (
	"math/rand/v2"
	"time"
)

// drawBad draws whether things go bad for good, from a source of its own: a sector of a member's disk or an object of the store,
// one at a time. All else must go on beside it, also when every other fault has ended (badend.go). Bits do not rot there, so that
// it is known what an error may be about.
func drawBad(r *rand.Rand, p *Plan) {
	if p.Nodes < 3 || p.Founding.Strikes > 0 || r.IntN(5) > 1 {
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

// goesBad says whether anything goes bad for good in this run.
func (p *Plan) goesBad() bool { return p.Rate[BadSector]+p.Rate[BadObject] > 0 }
