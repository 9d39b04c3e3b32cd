//go:build large

package large

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// The people of the growth jobs. All but the patient are subjects of the shop.
const (
	regular   = "regular"    // has regularEvents in both ledgers
	heavyUser = "heavy-user" // has ten times the events in the larger ledger
	patient   = "patient"    // of the clinic
)

const (
	regularEvents      = 3000
	maxHeavyUserEvents = 50_000
	longHistory        = "shop/config"
)

var customerEvent = &kind{tenant: "shop", value: eventValue,
	subject: func(number int64) string { return personName(number % 20) }}

func eventOf(tenant, person string) *kind {
	return &kind{tenant: tenant, value: eventValue, subject: func(int64) string { return person }}
}

func addressKey(person string) string { return "shop/addresses/" + person }

// A growthLedger is a ledger whose readers and commands pass through a meter. It has a single node,
// so that one counter sees every read.
type growthLedger struct {
	*ledger
	meter  *meter
	puts   int64
	erased []string // ids of the shop's erased subjects
}

// startGrowthLedger returns a ledger with the given tenths of -entries, besides the regular's events.
func startGrowthLedger(t *testing.T, tenths int) *growthLedger {
	g := &growthLedger{ledger: newLedger(t, e2e.NewProductionWithoutS3(t), &model{})}
	g.launch(1, g.NodeOptions(1))
	g.connect()
	addTenants(g.ledger)
	g.load(tenths)
	g.meter = startMeter(g.ledger)
	g.endpoints = []string{g.meter.endpoint}
	return g
}

// load spreads each kind of write over the whole ledger. Both ledgers are sealed at the same points.
func (g *growthLedger) load(tenths int) {
	const rounds, roundsPerSeal = 30, 10
	heavyUserEvents := min(*entries/6, maxHeavyUserEvents)
	historyVersions := *entries / 3
	customerEvents := *entries - heavyUserEvents - historyVersions
	perRound := func(total int) int { return total / 10 / rounds * tenths }

	g.putVersions(product, addressKey(regular), 1)
	g.putVersions(product, addressKey(heavyUser), 1)
	for round := 1; round <= rounds; round++ {
		g.putEvents(customerEvent, perRound(customerEvents))
		g.putEvents(eventOf("shop", heavyUser), perRound(heavyUserEvents))
		g.putEvents(eventOf("shop", regular), regularEvents/rounds)
		g.putEvents(eventOf("clinic", patient), 1)
		g.putVersions(product, longHistory, perRound(historyVersions))
		if round%roundsPerSeal == 0 {
			g.scribe("admin", "seal")
		}
	}
	g.scribe("admin", "compact") // so that no compaction changes the proofs during a job

	// These stay in the memtable. The addresses get a subject, which their first versions lack.
	g.putVersions(product, longHistory, 10)
	g.putVersions(eventOf("shop", regular), addressKey(regular), 1)
	g.putVersions(eventOf("shop", heavyUser), addressKey(heavyUser), 1)
}

func (g *growthLedger) putEvents(k *kind, count int) {
	g.put(k, count, func(number int64) string { return unorderedKey(k.tenant+"/events/", number) })
}

func (g *growthLedger) putVersions(k *kind, key string, count int) {
	g.put(k, count, func(int64) string { return key })
}

// put makes and records count writes. They bypass the meter.
func (g *growthLedger) put(k *kind, count int, keyOf func(number int64) string) {
	var writes []*write
	for range count {
		g.puts++
		writes = append(writes, &write{kind: k, op: client.OpPut, key: keyOf(g.puts), number: g.puts})
	}
	for batch := range slices.Chunk(writes, roundWrites) {
		g.check("write", g.sendBatch(g.writers[k.tenant], batch))
	}
	g.model.record(writes)
}
