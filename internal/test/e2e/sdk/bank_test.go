//go:build sdk

package sdk

import (
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

const (
	bankAccounts     = 4
	transfersInRound = 24
	bankRounds       = 3
)

// An sdkTransfer is a transfer in a request to a driver.
type sdkTransfer struct {
	Key    string `json:"key"`
	From   string `json:"from"` // has a minimum of 0
	To     string `json:"to"`
	Amount int64  `json:"amount"`
	Data   string `json:"data"` // JSON, which each driver decodes, so that its client encodes it again

	Subject   string `json:"subject,omitempty"`
	Unbounded bool   `json:"unbounded,omitempty"` // From has no minimum
	IfExists  bool   `json:"if_exists,omitempty"` // To must exist
}

// A delivery is the result that one call has reported for a transfer.
type delivery struct {
	sdkTransfer
	worker  string
	outcome client.TransferOutcome
}

// A bank collects the deliveries of all workers.
type bank struct {
	mu         sync.Mutex
	deliveries map[string][]delivery // by the transfer's key
}

// sdkBank delivers every transfer several times to a worker in each language, with top-ups, leader
// kills and expired idempotency keys. Each id must have one outcome, which the balances reflect.
func sdkBank(t *testing.T) {
	cluster := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_IDEMPOTENCY_RETENTION=1s"}})
	var endpoints []string
	for _, node := range cluster.Nodes {
		endpoints = append(endpoints, node.URL(""))
	}
	verify := []string{cluster.Nodes[0].VerifierKey()}
	e2e.AwaitSigningKey(t, cluster.Nodes...)
	admin := newLedgerReader(t, client.Options{Rounds: 20}, endpoints...).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	ledger := newLedgerReader(t, client.Options{Key: admin, Rounds: 20}, endpoints...)
	for _, node := range cluster.Nodes {
		node.Key.Store(&admin)
	}

	var workers []*driver
	for _, l := range languages {
		secret := ledger.addKey(t, client.AccessKey{Name: l.name, Tenant: "bank", AppendOnly: true, AllowAdds: true})
		worker := l.newDriver(t)
		// With few attempts, calls fail during an election, and are repeated like those of a queue.
		worker.open(sdkRequest{"verify": verify, "access_key": secret, "attempts": 2}, endpoints...)
		workers = append(workers, worker)
	}

	b := &bank{deliveries: map[string][]delivery{}}
	random := rand.New(rand.NewPCG(1, 2))
	var transfers []sdkTransfer
	deposited := int64(0)
	for round := range bankRounds {
		deposited += topUpAccounts(t, ledger)
		transfers = append(transfers, newBankTransfers(random, round)...)
		leader := cluster.Leader()
		b.deliverAll(workers, transfers, random, leader.Kill)
		leader.Start()
		cluster.AwaitReady(leader)
		if round == 0 {
			expireIdempotencyKeys(t, ledger)
		}
	}
	b.checkOutcomes(t, ledger, deposited)
}

func bankAccount(i int) string { return "bank/accounts/" + strconv.Itoa(i) }

// topUpAccounts pays the same amount into each account, and returns it.
func topUpAccounts(t *testing.T, ledger *ledgerReader) (cents int64) {
	const amount = 40
	for i := range bankAccounts {
		if _, _, err := ledger.Add(t.Context(), bankAccount(i), big.NewInt(amount), client.AddOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	return amount
}

// newBankTransfers returns transfers of which many exceed the payer's balance. The last one reuses
// the id of the first with another amount.
func newBankTransfers(random *rand.Rand, round int) (transfers []sdkTransfer) {
	for i := range transfersInRound {
		payer := random.IntN(bankAccounts)
		transfers = append(transfers, sdkTransfer{
			Key:    fmt.Sprintf("bank/transfers/%d-%d", round, i),
			From:   bankAccount(payer),
			To:     bankAccount((payer + 1 + random.IntN(bankAccounts-1)) % bankAccounts),
			Amount: 1 + random.Int64N(120),
			Data:   fmt.Sprintf(`{"order":%d,"memo":"<café> \u2028","rate":1.0,"fee":1e-7,"7":[null,true]}`, i),
		})
	}
	reused := transfers[0]
	reused.Amount++
	return append(transfers, reused)
}

// deliverAll gives all transfers to each worker, in its own order, singly and in groups. It calls
// fault once, while the workers are busy.
func (b *bank) deliverAll(workers []*driver, transfers []sdkTransfer, random *rand.Rand, fault func()) {
	const callsBeforeFault = 6
	var calls atomic.Int32
	var running sync.WaitGroup
	for _, worker := range workers {
		queue := slices.Clone(transfers)
		random.Shuffle(len(queue), func(i, j int) { queue[i], queue[j] = queue[j], queue[i] })
		sizes := rand.New(rand.NewPCG(random.Uint64(), 0))
		running.Go(func() {
			for failures := 0; len(queue) > 0; {
				size := min([]int{1, 1, 8}[sizes.IntN(3)], len(queue))
				failed, answer := b.deliver(worker, queue[:size])
				queue = append(queue[size:], failed...)
				if calls.Add(1) == callsBeforeFault {
					fault()
				}
				if len(failed) > 0 {
					failures++
				}
				if failures > 1000 {
					worker.t.Errorf("%s keeps failing: %v", worker.name, answer)
					return
				}
			}
		})
	}
	running.Wait()
}

// deliver makes one call, and returns the transfers that got no outcome.
func (b *bank) deliver(worker *driver, transfers []sdkTransfer) (failed []sdkTransfer, _ sdkAnswer) {
	answer := worker.call(sdkRequest{"op": "pay", "transfers": transfers})
	if answer.Kind != "" {
		if !slices.Contains([]string{"outcome_unknown", "unavailable", "server"}, answer.Kind) {
			worker.t.Errorf("%s: %v", worker.name, answer)
		}
		return slices.Clone(transfers), answer
	}
	var outcomes []client.TransferOutcome
	if err := json.Unmarshal(answer.OK, &outcomes); err != nil || len(outcomes) != len(transfers) {
		worker.t.Errorf("%s: %d transfers have the outcomes %v", worker.name, len(transfers), answer)
		return nil, answer
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, transfer := range transfers {
		if outcomes[i] == client.TransferUnknown {
			failed = append(failed, transfer)
		} else {
			b.deliveries[transfer.Key] = append(b.deliveries[transfer.Key], delivery{transfer, worker.name, outcomes[i]})
		}
	}
	return failed, answer
}

// expireIdempotencyKeys writes until the ledger has forgotten all earlier idempotency keys that
// last as long as its configured retention.
func expireIdempotencyKeys(t *testing.T, ledger *ledgerReader) {
	const marker = "marker"
	if _, err := ledger.Put(t.Context(), marker, nil, client.PutOptions{IdempotencyKey: marker}); err != nil {
		t.Fatal(err)
	}
	writer := ledger.NewWriter(nil)
	for written := 0; written < 3*manifest.IdempotencyWindowSize; {
		for range 10_000 {
			if err := writer.Write(t.Context(), client.BatchOp{Op: client.OpPut, Key: "filler"}); err != nil {
				t.Fatal(err)
			}
			written++
		}
		if err := writer.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := ledger.Outcome(t.Context(), marker); client.IsCode(err, client.CodeIdempotencyKeyNotFound) {
			return
		}
	}
	t.Fatal("the idempotency keys have not expired")
}

// checkOutcomes checks that each id has one outcome, and that exactly the applied transfers have moved money.
func (b *bank) checkOutcomes(t *testing.T, ledger *ledgerReader, deposited int64) {
	balances := map[string]int64{}
	seen := map[client.TransferOutcome]int{}
	for key, deliveries := range b.deliveries {
		counts := map[client.TransferOutcome]int{}
		for _, d := range deliveries {
			counts[d.outcome]++
			seen[d.outcome]++
		}
		// The content that owns the id never gets a conflict, and any other always does.
		ownerIndex := slices.IndexFunc(deliveries, func(d delivery) bool { return d.outcome != client.TransferConflict })
		if ownerIndex < 0 {
			t.Fatalf("%s has only conflicts: %v", key, deliveries)
		}
		owner := deliveries[ownerIndex]
		hasWrongConflict := slices.ContainsFunc(deliveries, func(d delivery) bool {
			return (d.outcome == client.TransferConflict) == (d.sdkTransfer == owner.sdkTransfer)
		})
		isPaid := counts[client.TransferApplied]+counts[client.TransferAppliedBefore] > 0
		hasTwoOutcomes := isPaid && counts[client.TransferDeclined] > 0
		if hasWrongConflict || hasTwoOutcomes || counts[client.TransferApplied] > 1 || len(deliveries) < len(languages) {
			t.Errorf("%s has the deliveries %v", key, deliveries)
		}
		if isPaid {
			balances[owner.From] -= owner.Amount
			balances[owner.To] += owner.Amount
		}
	}
	if len(seen) != 4 || len(b.deliveries) != bankRounds*transfersInRound {
		t.Errorf("%d ids have the outcomes %v, want all four kinds", len(b.deliveries), seen)
	}
	for i := range bankAccounts {
		want := deposited + balances[bankAccount(i)]
		v, err := ledger.Get(t.Context(), bankAccount(i), client.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if want < 0 || string(v.Data) != strconv.FormatInt(want, 10) {
			t.Errorf("%s has %s, but the outcomes imply %d", bankAccount(i), v.Data, want)
		}
	}
	t.Logf("outcomes: %v", seen)
}
