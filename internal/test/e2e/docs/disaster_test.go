package docs

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const disasterPage = "docs/operations/disaster.md"

const loseDisks = "crash 1 2 3; rm -r payments/node?/scribe-data"

// disasterTools are the shell functions with which the drill plays the machines and the waiting
// operator. The production page has started the nodes 1 to 3, and the customers page the auditor.
const disasterTools = `
PID=(none $(jobs -p))
AUDITOR=${PID[4]}
crash() { for n; do kill -9 ${PID[n]}; done; for n; do wait ${PID[n]} || true; done; }
boot() { for n; do scribe-node --config payments/node$n/scribe.toml > node$n.log 2>&1 & PID[n]=$!; done; }
owns_stores() { test "$(scribe store | grep -c 'owner   this cluster')" = 2; }
has_steps() { scribe disaster | grep -x "remaining $1"; }
is_erased() { (scribe get $1 2>&1 || true) | grep erased; }
is_fenced() { admin_get $1 health | grep fenced_by_recovery; }
`

// A disasterDrill builds a script that continues the production page with the disaster page's commands.
type disasterDrill struct {
	t      *testing.T
	script []string
}

func (d *disasterDrill) add(lines ...string) { d.script = append(d.script, lines...) }

func (d *disasterDrill) block(name string) []string { return e2e.Commands(d.t, disasterPage, name) }

// serve runs a block on the machines of nodes. Its last command is the node, which keeps running.
func (d *disasterDrill) serve(name string, nodes ...string) {
	lines := d.block(name)
	last := len(lines) - 1
	for _, n := range nodes {
		d.add("(cd payments/node" + n)
		d.add(lines[:last]...)
		d.add("exec "+lines[last], ") > node"+n+".log 2>&1 &", "PID["+n+"]=$!")
	}
	for _, n := range nodes {
		d.add("ready ${HOST[" + n + "]}")
	}
}

// runOn runs a block on the machine of a node.
func (d *disasterDrill) runOn(name, node string) {
	d.add("(cd payments/node" + node)
	d.add(d.block(name)...)
	d.add(")")
}

// recoverSurvivor makes the stopped node 1 the only member of a new cluster.
func (d *disasterDrill) recoverSurvivor() {
	d.runOn("disaster-recover", "1")
	d.serve("disaster-survivor", "1")
}

// joinOthers gives the stopped nodes 2 and 3 empty directories, and joins them to the survivor.
func (d *disasterDrill) joinOthers() {
	d.add("rm -r payments/node[23]/scribe-data")
	d.serve("disaster-join", "2")
	d.serve("disaster-join", "3")
}

// run runs the production page and then the script, and returns the output.
func (d *disasterDrill) run() string {
	script := disasterTools + strings.Join(d.script, "\n")
	return runProduction(d.t, s3test.Start(d.t), script, "10.0.0.", "127.0.0.", "/var/lib/scribe", "scribe-data")
}

// finish takes the closing steps, of which doctor must list the given ones.
func (d *disasterDrill) finish(steps string) {
	d.add("await owns_stores", "await has_steps '"+steps+"'", "await scribe doctor", "test -z \"$(grep -e --take-over await.out)\"",
		// A job that runs before the replay must not replace the list of erasures.
		"if (", d.nightlyJob(), "); then exit 1; fi")
	declare := d.block("disaster-declare")
	d.add(declare[0], "if "+declare[1]+" > doctor.out; then exit 1; fi", "grep -e --take-over doctor.out")
	for _, name := range []string{"disaster-erasures", "disaster-backup", "disaster-key"} {
		d.add(d.block(name)...)
	}
	d.add("await "+d.block("disaster-check")[0], "await has_steps none", d.nightlyJob())
}

// nightlyJob returns the backup page's job, which must end the script if it fails.
func (d *disasterDrill) nightlyJob() string {
	job := strings.Join(e2e.Commands(d.t, backupPage, "backup-nightly"), "\n")
	return strings.ReplaceAll(job, "s3://acme-backup/payments", "$BACKUP") + " || exit 1"
}

// TestDisasterPage takes the production page's cluster through the loss of two nodes, of all disks, of
// all disks with the key store, and of everything but the backup.
func TestDisasterPage(t *testing.T) {
	t.Parallel()
	const stepsAfterAll = "erasures, access, backup, verifier-key"
	d := &disasterDrill{t: t}
	d.add("kill $AUDITOR", "scribe put shop/customers/bob 'Bob Ray' --subject customer-2 --access-key-file shop-access.key", d.nightlyJob())

	d.add("await scribe doctor", "crash 1 2 3")
	d.recoverSurvivor()
	d.joinOthers()
	d.add("scribe get shop/balances/ann --verifier-key ledger.pub") // the old key has endorsed the new one
	d.finish("erasures, access, backup")

	d.add("scribe put shop/after-backup 1; scribe seal; scribe tier", loseDisks)
	d.add("rm -r payments/node3", "scribe init member ${HOST[3]} --node-id 3 --secrets payments/secrets --dir payments/node3")
	d.add(d.block("disaster-compare")...)
	d.add(d.block("disaster-from-archive")...)
	d.serve("disaster-restore", "1", "2", "3")
	d.finish(stepsAfterAll)

	d.add("scribe seal; scribe tier", loseDisks, "sed -i s,payments/keys,second/keys, payments/node?/scribe.toml")
	d.add(d.block("disaster-keys-from")...)
	d.serve("disaster-restore", "1", "2", "3")
	d.finish(stepsAfterAll)

	d.add("scribe erase customer-2 --yes --access-key-file shop-access.key", "scribe subject list -o erasures.ndjson", loseDisks,
		"sed -i 's,second/keys,third/keys,; s,payments/archive,third/archive,' payments/node?/scribe.toml", "unset SCRIBE_ARCHIVE_RESTORE_KEYS_FROM")
	d.add(d.block("disaster-from-backup")...)
	d.serve("disaster-restore", "1", "2", "3")
	d.add("if scribe get shop/customers/bob 2> refusal; then exit 1; fi", "grep withheld refusal") // only the replay knows of this erasure
	d.finish(stepsAfterAll)
	d.add("is_erased shop/customers/bob", "scribe get shop/after-backup --verifier-key ledger.pub",
		`test "$(scribe get shop/customers/ann --access-key-file shop-access.key --verifier-key ledger.pub)" = 'Ann Lee'`)
	d.run()
}

// TestDisasterPageResetsCheck takes a backup over with a ledger that lacks its newest entries.
func TestDisasterPageResetsCheck(t *testing.T) {
	t.Parallel()
	const check = "scribe fsck --bucket nightly --incremental "
	s := e2e.NewSample(t)
	s.MustRun("scribe backup older; scribe put lost 1; scribe backup nightly; " + check + "fsck.state")
	s.Stop()
	s.Process = e2e.Start(t, e2e.Options{Args: []string{"--restore-from", s.Work + "/older"}})
	s.Env = append(s.Env, "SCRIBE_ENDPOINT="+s.URL(""))
	if code, out := s.Try("scribe backup nightly --take-over"); code != 1 || !strings.Contains(out, "would delete") {
		t.Fatalf("a take-over without confirmation: exit status %d, want 1\n%s", code, out)
	}
	s.MustRun(check + "fsck.state")
	s.MustRun("scribe backup nightly --take-over --discard-former")
	if code, out := s.Try(check + "fsck.state"); code != 5 {
		t.Fatalf("the check with the old state: exit status %d, want 5\n%s", code, out)
	}
	s.MustRun(check + "fsck-2.state") // the reset without a shell
	s.MustRun(e2e.Commands(t, disasterPage, "disaster-reset-check")[0])
	s.MustRun(check + "fsck.state")
}

// TestDisasterPageFences lifts the fence of a careless rehearsal. It then recovers a survivor that
// lags, and brings the old members back.
func TestDisasterPageFences(t *testing.T) {
	t.Parallel()
	const withState = " --verifier-key ledger.pub --state ledger.trust"
	const atRehearsal = " --endpoint https://${HOST[4]}:8001"
	d := &disasterDrill{t: t}

	// The rehearsal has a copy of node 1, which stays down, so production cannot tell it from a disaster.
	d.add("crash 1", "await scribe put shop/before-rehearsal kept",
		"scribe init member ${HOST[4]} --node-id 1 --secrets payments/secrets --dir payments/node4",
		`sed -i '/^join/d; $a [signing]\nkey_file = "signing.key"' payments/node4/scribe.toml`,
		"cp -a payments/node1/{scribe-data,signing.key} payments/node4",
		"if env -u SCRIBE_CA_FILE -u SCRIBE_KEY_FROM scribe recover payments/node4/scribe-data --yes 2> refusal; then exit 1; fi",
		"grep 'still has a leader' refusal", "scribe verify shop/balances/ann --verifier-key ledger.pub",
		"scribe recover payments/node4/scribe-data --yes --force --members 1=${HOST[4]}:9001",
		"boot 4", "await is_fenced 2", "await is_fenced 3",
		"await scribe get shop/balances/ann"+withState+atRehearsal,
		"scribe trust accept-loss --verifier-key ledger.pub"+atRehearsal,
		"REHEARSAL=$(scribe checkpoint --verifier-key"+atRehearsal+" | cut -d+ -f1)", "crash 4 2")
	d.runOn("disaster-unfence", "2")
	d.add("boot 2", "ready ${HOST[2]}", "ready ${HOST[3]}",
		"await scribe put shop/after-rehearsal kept", "if scribe get shop/after-rehearsal"+withState+"; then exit 1; fi",
		"if scribe trust accept-loss"+withState+"; then exit 1; fi")
	d.add(d.block("disaster-clients-back")...)
	d.add("scribe get shop/before-rehearsal"+withState, "scribe verify shop/after-rehearsal --verifier-key ledger.pub",
		"boot 1", "ready ${HOST[1]}")

	d.add("crash 1", "await scribe put shop/only-old acknowledged", "scribe get shop/only-old"+withState,
		"scribe pay shop/transfers/lost shop/balances/source shop/balances/till 7 --access-key-file shop-access.key", "crash 2 3")
	d.recoverSurvivor()
	d.add("boot 2 3", "await is_fenced 2", "await is_fenced 3", "if scribe get shop/only-old; then exit 1; fi")
	d.add("scribe pay shop/transfers/later shop/balances/source shop/balances/till 1 --access-key-file shop-access.key")
	for _, name := range []string{"disaster-reconcile", "disaster-transfers", "disaster-pay", "disaster-pay"} {
		d.add(d.block(name)...)
	}
	d.add(`test "$(scribe get shop/balances/till)" = 8`, "crash 2 3")
	d.joinOthers()
	d.add("if scribe get shop/only-old" + withState + "; then exit 1; fi")
	d.add(d.block("disaster-accept")...)
	d.add(`test "$(scribe get shop/only-old` + withState + `)" = acknowledged`)
	d.run()
}
