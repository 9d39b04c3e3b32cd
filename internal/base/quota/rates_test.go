package quota

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// TestRate checks that a greedy caller stays within the limit and that the returned waits are
// exact.
func TestRate(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		perSecond := rapid.Float64Range(0.1, 1000).Draw(t, "perSecond")
		burst := time.Duration(rapid.Int64Range(0, int64(10*time.Second)).Draw(t, "burst"))
		r, now, admitted := NewRates(perSecond, burst, start), start, 0
		for range 300 {
			wait := r.Admit(now, 7)
			if wait == 0 {
				admitted++
				now = now.Add(time.Duration(rapid.Int64Range(0, int64(time.Second/10)).Draw(t, "pause")))
				continue
			}
			if r.Admit(now.Add(wait-1), 7) == 0 {
				t.Fatalf("admitted before the wait of %v was over", wait)
			}
			now = now.Add(wait)
			if again := r.Admit(now, 7); again > 0 {
				t.Fatalf("retry delay = %v, then %v more", wait, again)
			}
			admitted++
		}
		most := (now.Sub(start)+burst).Seconds()*perSecond + 1
		if float64(admitted) > most+0.001*float64(admitted) {
			t.Fatalf("%d in %v, with a bound of %f a second and a burst of %v", admitted, now.Sub(start), perSecond, burst)
		}
	})
}

// TestCrowd checks that, among many other callers, one within the limit is never rejected and one
// above it is still limited.
func TestCrowd(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	r, now := NewRates(10, time.Second, start), start
	const honest, greedy = Caller(1 << 40), Caller(2 << 40) // both in set 0, the most contended
	taken := 0
	for range 2000 {
		now = now.Add(100 * time.Millisecond)
		for range 200 {
			c := Caller(random.Uint64())
			if random.IntN(2) == 0 {
				c -= c % sets
			}
			r.Admit(now, c)
		}
		if wait := r.Admit(now, honest); wait > 0 {
			t.Fatalf("the honest one waits %v", wait)
		}
		for range 20 {
			if r.Admit(now, greedy) == 0 {
				taken++
			}
		}
	}
	if taken > 2100 { // ten a second for 200 seconds, and the burst
		t.Errorf("the greedy one got %d", taken)
	}
}

// TestLargeAmounts checks that a large amount is accepted without debt and that the resulting wait
// is bounded.
func TestLargeAmounts(t *testing.T) {
	r := NewRates(1000, time.Second, start)
	r.Take(start, 1, 6000)
	if wait := r.Wait(start, 1); wait != 5*time.Second {
		t.Errorf("after 6000: %v", wait)
	}
	if wait := r.Wait(start, 2); wait != 0 {
		t.Errorf("another caller: %v", wait)
	}
	for range 3 {
		r.Take(start, 1, 1<<62)
	}
	if wait := r.Wait(start, 1); wait != maxDebt-time.Second {
		t.Errorf("after very much: %v", wait)
	}
}

func TestOpen(t *testing.T) {
	o := NewOpen(2)
	for i, c := range []struct {
		who Caller
		may bool
	}{{1, true}, {1, true}, {1, false}, {2, true}} {
		if o.Enter(c.who) != c.may {
			t.Errorf("step %d: two each, and no more", i)
		}
	}
	o.Leave(1)
	if !o.Enter(1) {
		t.Error("one has left")
	}
	o.Leave(1)
	o.Leave(1)
	o.Leave(2)
	if len(o.counts) != 0 {
		t.Errorf("nothing is open, and %d are known", len(o.counts))
	}
}

func TestNoBound(t *testing.T) {
	r, o := NewRates(0, 0, start), NewOpen(0)
	r.Take(start, 1, 1<<62)
	for range 100 {
		if r.Admit(start, 1) != 0 || r.Wait(start, 1) != 0 || !o.Enter(1) {
			t.Fatal("request was rejected")
		}
	}
	o.Leave(1)
}

// TestCallers checks that all addresses available to one host, in any notation, map to one caller.
func TestCallers(t *testing.T) {
	c := NewCallers()
	at := func(s string) Caller { return c.At(netip.MustParseAddr(s)) }
	for _, same := range [][2]string{{"10.0.0.1", "::ffff:10.0.0.1"}, {"2001:db8::1", "2001:db8::ffff:0:0:1"}, {"fe80::1%eth0", "fe80::2"}} {
		if at(same[0]) != at(same[1]) {
			t.Errorf("%s and %s are two", same[0], same[1])
		}
	}
	for _, two := range [][2]string{{"10.0.0.1", "10.0.0.2"}, {"2001:db8::1", "2001:db8:0:1::1"}, {"::1", "127.0.0.1"}, {"0.0.0.0", "::"}} {
		if at(two[0]) == at(two[1]) {
			t.Errorf("%s and %s are one", two[0], two[1])
		}
	}
	if c.Named("a") == c.Named("b") || c.Named("a") == NewCallers().Named("a") {
		t.Error("names do not distinguish callers, or do not depend on the seed")
	}
}

func BenchmarkAdmit(b *testing.B) {
	r, c := NewRates(10, time.Second, start), NewCallers()
	for i := range b.N {
		r.Admit(start.Add(time.Duration(i)), c.At(netip.AddrFrom4([4]byte{byte(i >> 24), byte(i >> 16), byte(i >> 8), byte(i)})))
	}
}
