package docs

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const disasterPage = "docs/operations/disaster.md"

// disasterTools are the shell functions with which the drill plays the machines and the waiting operator.
const disasterTools = `
crash() { kill -9 $(jobs -p); wait || true; }
await() { for try in $(seq 240); do "$@" > await.out 2>&1 && return; sleep 0.5; done; cat await.out; return 1; }
owns_stores() { test "$(scribe store | grep -c 'owner   this cluster')" = 2; }
has_steps() { scribe disaster | grep -x "remaining $1"; }
is_erased() { (scribe get $1 2>&1 || true) | grep erased; }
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
		d.add("(cd node" + n)
		d.add(lines[:last]...)
		d.add("exec "+lines[last], ") > node"+n+".log 2>&1 &")
	}
	for _, n := range nodes {
		d.add("await ready ${HOST[" + n + "]}")
	}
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
	const (
		loseDisks     = "crash; rm -r node?/scribe-data"
		stepsAfterAll = "erasures, backup, verifier-key"
	)
	d := &disasterDrill{t: t}
	d.add(disasterTools, "scribe put shop/customers/bob 'Bob Ray' --subject customer-2 --access-key-file shop.key", d.nightlyJob())

	d.add("await scribe doctor", "crash; rm -r node[23]/scribe-data", "(cd node1")
	d.add(d.block("disaster-recover")...)
	d.add(")")
	d.serve("disaster-survivor", "1")
	d.serve("disaster-join", "2")
	d.serve("disaster-join", "3")
	d.add("scribe get shop/balances/ann --verifier-key ledger.key") // the old key has endorsed the new one
	d.finish("erasures, backup")

	d.add("scribe put shop/after-backup 1; scribe seal; scribe tier", loseDisks)
	d.add(d.block("disaster-compare")...)
	d.add(d.block("disaster-from-archive")...)
	d.serve("disaster-restore", "1", "2", "3")
	d.finish(stepsAfterAll)

	d.add("scribe seal; scribe tier", loseDisks, "sed -i s,payments/keys,second/keys, node?/scribe.toml")
	d.add(d.block("disaster-keys-from")...)
	d.serve("disaster-restore", "1", "2", "3")
	d.finish(stepsAfterAll)

	d.add("scribe erase customer-2 --yes --access-key-file shop.key", "scribe subject list --json > erasures.ndjson", loseDisks,
		"sed -i 's,second/keys,third/keys,; s,payments/archive,third/archive,' node?/scribe.toml", "unset SCRIBE_ARCHIVE_RESTORE_KEYS_FROM")
	d.add(d.block("disaster-from-backup")...)
	d.serve("disaster-restore", "1", "2", "3")
	d.add("scribe get shop/customers/bob") // only the replay knows of this erasure
	d.finish(stepsAfterAll)
	d.add("is_erased shop/customers/bob", "scribe get shop/after-backup --verifier-key ledger.key",
		`test "$(scribe get shop/customers/ann --access-key-file shop.key --verifier-key ledger.key)" = 'Ann Lee'`)

	runProduction(t, s3test.Start(t), strings.Join(d.script, "\n"), "10.0.0.", "127.0.0.", "/var/lib/scribe", "scribe-data")
}
