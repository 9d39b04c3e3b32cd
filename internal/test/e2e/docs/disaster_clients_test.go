//go:build disaster

package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// The phases of the drill. The payer notes the phase in which it begins each attempt.
const (
	phaseHealthy   = "healthy"
	phaseLagging   = "lagging"   // the survivor is down, and the other members acknowledge payments
	phaseRecovered = "recovered" // from the loss of those members
	phaseRestored  = "restored"  // from the loss of all disks
	phaseEnd       = "end"
)

// clientTools are the shell functions that watch the payer and the auditor, and that follow doctor.
const clientTools = `
phase() { echo $1 > $RESULTS/phase.new; mv $RESULTS/phase.new $RESULTS/phase; echo "phase $1 after $SECONDS s"; }
count() { grep -c "$1" $RESULTS/attempts || true; }
has_count() { tail -n 3 $RESULTS/attempts; test $(count "$1") -ge $2; }
await_more() { await has_count "$1" $(($(count "$1") + $2)); }
await_payments() { await_more '"acknowledged"' 20; }
await_distrust() { await_more 'no endpoint presents a trusted checkpoint' 3; }

# This client knows only the old members, and verifies nothing.
offer_to_old_members() {
  until test -e $RESULTS/offered; do
    local status=0
    scribe add ` + offeredKey + ` 1 --access-key-file shop-access.key --detailed-exit-codes \
      --endpoint https://${HOST[2]}:8001,https://${HOST[3]}:8001 || status=$?
    echo $status >> $RESULTS/offers
    sleep 0.1
  done
}

# The operator skips the steps that begin with "Only if", confirms the prompt of a replay, and hands
# the key that doctor's command prints to the clients.
list_steps() {
  "$PYTHON" -c 'import json
for finding in json.load(open("doctor.json"))["findings"]:
    for step in finding["steps"]:
        if finding["heading"] == "` + string(runbook.StepsRemain) + `" and not step["do"].startswith("Only if"):
            print(step["command"])'
}
take_step() {
  echo "doctor says: $1"
  case $1 in
    'scribe erase '*) eval "$1 --yes" ;;
    'scribe checkpoint '*) eval "$1" > ledger.new; mv ledger.new ledger.pub ;;
    *) eval "$1" ;;
  esac
}
follow_doctor() {
  for round in $(seq 60); do
    if scribe doctor --json > doctor.json; then return; fi
    list_steps > steps
    while read -r -u 3 command; do take_step "$command"; done 3< steps
    sleep 1
  done
  cat doctor.json
  return 1
}
`

// startPayer starts the customers page's program, which testdata/payer.py continues.
func (d *disasterDrill) startPayer(results string) {
	program := filepath.Join(results, "payment.py")
	lines := e2e.Commands(d.t, customersPage, "payment")
	testkit.NoError(d.t, os.WriteFile(program, []byte(strings.Join(lines, "\n")), 0o600))
	payer, err := filepath.Abs("testdata/payer.py")
	testkit.NoError(d.t, err)
	d.add("PYTHON='"+*python+"' RESULTS='"+results+"'", clientTools, "touch $RESULTS/attempts", "phase "+phaseHealthy,
		`"$PYTHON" '`+payer+"' '"+program+"' $RESULTS > payer.log 2>&1 &", "PAYER=$!")
}

// awaitConfirmation waits until the auditor has confirmed a new entry.
func (d *disasterDrill) awaitConfirmation() {
	d.add("await scribe add shop/balances/ann 1 --access-key-file shop-access.key", "rm -f statement.html")
	statement := e2e.Commands(d.t, customersPage, "statement")
	d.add("timeout 90 "+statement[0], statement[1]+" | grep 'confirmed by auditor acme'")
}

// followDoctor declares the original lost, and runs doctor's commands until it exits with 0.
func (d *disasterDrill) followDoctor() {
	d.add(d.block("disaster-declare")[0], "await owns_stores", "follow_doctor", "await has_steps none", d.nightlyJob())
}

// resumeClients accepts the loss, and waits until the payer and the auditor work again.
func (d *disasterDrill) resumeClients() {
	d.add("await_distrust")
	d.add(d.block("disaster-accept")...)
	d.add("await_payments")
	d.awaitConfirmation()
}

// TestDisasterUnderClients takes the production page's cluster through the loss of two nodes and of
// all disks. Both lose entries that the auditor and a Python application have verified, and
// neither of those programs is restarted.
func TestDisasterUnderClients(t *testing.T) {
	if *python == "" {
		t.Fatal("this test needs -python; run make disaster")
	}
	results := t.TempDir()
	d := &disasterDrill{t: t}
	d.startPayer(results)
	d.add("await_payments", d.nightlyJob())

	d.add("crash 1", "phase "+phaseLagging, "await_payments")
	d.awaitConfirmation()
	d.add("crash 2 3", "phase "+phaseRecovered)
	d.recoverSurvivor()
	// The old members return while theirs is the only history that the payer trusts.
	d.add("await_distrust", "offer_to_old_members > offers.log 2>&1 &", "OFFERS=$!",
		"boot 2 3", "await is_fenced 2", "await is_fenced 3")
	d.resumeClients()
	d.add("touch $RESULTS/offered", "wait $OFFERS")
	d.add(d.block("disaster-reconcile")...)
	d.add("scribe reconcile --json > $RESULTS/reconciled", "crash 2 3")
	d.joinOthers()
	d.followDoctor()

	d.add("scribe seal; scribe tier", "await_payments")
	d.awaitConfirmation()
	d.add(loseDisks, "phase "+phaseRestored)
	d.add(d.block("disaster-compare")...)
	d.add(d.block("disaster-from-archive")...)
	d.add("scribe fsck --bucket $SOURCE --json > $RESULTS/source")
	d.serve("disaster-restore", "1", "2", "3")
	d.followDoctor()
	d.resumeClients()

	d.add("phase "+phaseEnd, "wait $PAYER")
	d.awaitConfirmation()
	d.add(d.block("disaster-check")...)
	// The auditor exits with 5 if it ever had a finding, as it would for a false answer in the payer's log.
	d.add("kill $AUDITOR", "wait $AUDITOR")

	for line := range strings.Lines(d.run()) {
		if strings.HasPrefix(line, "phase ") || strings.HasPrefix(line, "doctor says") || strings.HasPrefix(line, "accepted the loss") {
			t.Log(strings.TrimSpace(line))
		}
	}
	books := readBooks(t, results)
	books.checkPayments(t)
	books.checkOldMembers(t)
	books.checkBalances(t)
}
