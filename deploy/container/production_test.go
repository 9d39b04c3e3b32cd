//go:build containers && linux

package container

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A production is the release of "Go to production" in docs/operations/containers.md.
type production struct {
	kubernetes
	e      *engine
	dir    string // the operator's files
	values string
}

// testProduction runs that section as written, and then "Restore a backup".
func testProduction(t *testing.T) {
	_, section, _ := strings.Cut(read(t, "../../docs/operations/containers.md"), "### Go to production")
	blocks := regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(section, -1)
	keys, secrets, values, clients := blocks[0][1], blocks[1][1], blocks[2][1], blocks[3][1]

	p := &production{kubernetes: kubernetes{t}, e: newEngine(t), dir: t.TempDir()}
	buckets := p.startS3() + "/.."
	p.run(`mkdir backup-s3; printf scribe >access_key_id; printf %s "$1" >secret_access_key; cp *access_key* backup-s3
		kubectl delete secret s3`, string(p.secret("s3")["secret_access_key"]))
	p.run(keys + secrets)
	t.Cleanup(func() { sh(t, "helm uninstall scribe; kubectl delete secret tls keys backup replay expiry audit") })
	p.values = strings.NewReplacer("region: eu-central-1", `endpoint: "http://s3:7070", path_style: true`,
		"auditor:\n", fmt.Sprintf("auditor:\n  verifierKey: %q\n  interval: 1s\n  answersClaim: answers\n", read(t, p.dir+"/ledger.pub"))).Replace(values)
	p.start(p.values)
	p.checkSelectors()
	for line := range strings.Lines(clients) {
		if m := regexp.MustCompile(`exec scribe-0 -- (.*) > (\S+)\)`).FindStringSubmatch(line); m != nil {
			testkit.NoError(t, os.WriteFile(p.dir+"/"+m[2], []byte(p.e.folders[0].must(m[1])), 0o600))
		} else {
			p.run(line)
		}
	}

	node := p.e.folders[0]
	const asShop = " --access-key-file /tmp/shop.key"
	node.must("scribe key add shop --tenant shop --manage-subjects --to /tmp/shop.key")
	node.must("scribe add shop/balances/ann 100 --answer-log /tmp/answers.log --verifier-key " + p.run("cat ledger.pub") + asShop)
	for _, name := range []string{"ann", "bob", "eve"} {
		node.must(fmt.Sprintf("scribe put shop/customers/%s %[1]s --subject %[1]s", name) + asShop)
	}
	node.must("scribe tenant retention shop --months 13 --yes")
	p.mustRunJob(p.e, "scribe-expiry", "shop")
	node.must("scribe seal")
	node.must("scribe tier")
	for _, bucket := range []string{"acme-archive", "acme-keys"} {
		sh(t, `test -d "$1/payments"`, buckets+"/"+bucket)
	}
	p.run(`echo "$1" | kubectl create -f -`, `---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: answers}, spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}}`)
	p.e.claims["answers"] = t.TempDir()
	sh(t, `chmod 755 "$1"; mkdir -m 700 "$1/lost+found"; install -D -m 644 "$2/answers.log" "$1/logs/shop"`, p.e.claims["answers"], node.mounts["/tmp"])

	p.mustRunJob(p.e, "scribe-backup", "3 copied, 0 removed as erased")
	if log := p.audit(); !strings.Contains(log, "1 kept answers compared") {
		t.Errorf("the first audit has not checked the answer:\n%s", log)
	}
	node.must("scribe erase bob --yes" + asShop)
	node.stop(syscall.SIGTERM) // the first of the job's endpoints
	p.mustRunJob(p.e, "scribe-backup", "0 copied, 1 removed as erased")
	node.start()
	p.e.awaitLedger()
	log := p.audit()
	if report, _, _ := strings.Cut(log, "all holds"); !strings.Contains(report, "entries were audited") {
		t.Errorf("the second audit has not resumed from the state:\n%s", log)
	}

	// The list of erasures is saved once more, but the backup is older.
	node.must("scribe erase eve --yes" + asShop)
	pod := p.template("cronjob/scribe-backup")
	_, err := output(p.clientCommand(p.e, pod, pod.Spec.InitContainers[1]))
	testkit.NoError(t, err)
	p.restore()
}

// run runs a script among the operator's files.
func (p *production) run(script string, args ...string) string {
	p.Helper()
	return sh(p.T, fmt.Sprintf("cd %q; PATH=%q/usr/bin:$PATH\n%s", p.dir, p.e.root, script), args...)
}

func (p *production) start(values string) {
	p.install("scribe", values)
	p.pods(p.e, "scribe", 3)
	for _, f := range p.e.folders {
		f.start()
	}
	p.e.awaitLedger()
}

// checkSelectors checks that everything meant for the nodes selects them and no other pod, and that
// the network policy admits any pod to the HTTP port.
func (p *production) checkSelectors() {
	selectors := strings.Fields(p.run(`kubectl get service/scribe service/scribe-members -o 'jsonpath={.items[*].spec.selector} '
		kubectl get statefulset/scribe pdb/scribe networkpolicy/scribe -o 'jsonpath={..matchLabels}'`))
	if len(selectors) != 8 {
		p.Fatalf("the selectors are %s", selectors)
	}
	for object, isNode := range map[string]bool{
		"statefulset/scribe": true, "cronjob/scribe-backup": false, "cronjob/scribe-replay": false,
		"cronjob/scribe-expiry": false, "deployment/scribe-auditor": false,
	} {
		labels := p.template(object).Metadata.Labels
		if labels["team"] != "payments" {
			p.Errorf("%s has the labels %v", object, labels)
		}
		for _, selector := range selectors {
			isSelected := true
			for label, value := range decode[map[string]string](p.T, selector) {
				isSelected = isSelected && labels[label] == value
			}
			if isSelected != isNode {
				p.Errorf("%s selects %s: %t", selector, object, isSelected)
			}
		}
	}
	if rule := p.run(`kubectl get networkpolicy scribe -o 'jsonpath={.spec.ingress[0]}'`); rule != `{"ports":[{"port":8001,"protocol":"TCP"}]}` {
		p.Errorf("the HTTP port has the rule %s", rule)
	}
}

// audit runs a new pod of the auditor until it has confirmed a tenant's statement, and returns its
// output.
func (p *production) audit() string {
	pod := p.template("deployment/scribe-auditor")
	cmd := p.clientCommand(p.e, pod, pod.Spec.Containers[0])
	stop := background(p.T, "auditor", cmd)
	node, keys := p.e.folders[0], p.run(`echo --verifier-key $(cat ledger.pub) --auditor $(cat auditor.pub)`)
	node.must("scribe evidence --prefix shop/balances/ann --partial-prefix --history --access-key-file /tmp/shop.key -o /tmp/statement.html " + keys)
	node.must("scribe verify --proof /tmp/statement.html " + keys)
	testkit.NoError(p.T, stop(syscall.SIGTERM))
	return read(p.T, cmd.Stdout.(*os.File).Name())
}

// restore loses the nodes' volumes and both of their stores.
func (p *production) restore() {
	for _, f := range p.e.folders {
		f.stop(syscall.SIGTERM)
		delete(f.mounts, "/var/lib/scribe")
	}
	p.run(`helm uninstall scribe
		export AWS_ACCESS_KEY_ID=scribe AWS_SECRET_ACCESS_KEY=$(cat secret_access_key) SCRIBE_TIER_S3_ENDPOINT=http://s3:7070 SCRIBE_TIER_S3_PATH_STYLE=true
		scribe tier copy s3://acme-backup/payments s3://acme-archive/restored`)
	p.start(strings.NewReplacer("prefix: payments", "prefix: restored", "settings:\n",
		"settings:\n  archive: {restore_from: s3://acme-archive/restored, restore_keys_from: s3://acme-backup/payments/subject-keys}\n").Replace(p.values))

	if _, err := p.runJob(p.e, "scribe-backup"); err == nil || !strings.Contains(err.Error(), "--take-over") {
		p.Fatalf("the backup job of a restored ledger: %v", err)
	}
	if _, err := p.runJob(p.e, "scribe-expiry"); err == nil || !strings.Contains(err.Error(), "resume-expiry") {
		p.Fatalf("the expiry job of a restored ledger: %v", err)
	}
	node := p.e.folders[0]
	if _, err := output(node.command("scribe", "get", "shop/customers/eve")); err == nil || !strings.Contains(err.Error(), "withheld") {
		p.Errorf("an erased value before the replay: %v", err)
	}
	// The list has the two erased people, and the period marker that the expiry job has written.
	p.mustRunJob(p.e, "scribe-replay", "3 subjects replayed")
	if got := node.must("scribe get shop/customers/ann"); got != "ann" {
		p.Errorf("the restored value is %q", got)
	}
	for _, name := range []string{"bob", "eve"} {
		if _, err := output(node.command("scribe", "get", "shop/customers/"+name)); err == nil || !strings.Contains(err.Error(), "erased") {
			p.Errorf("the value of %s: %v", name, err)
		}
	}
	node.must("scribe seal")
	node.must("scribe tier")
	node.must("scribe backup s3://acme-backup/payments --take-over")
	p.mustRunJob(p.e, "scribe-backup", "")
	node.must("scribe tenant resume-expiry --yes")
	p.mustRunJob(p.e, "scribe-expiry", "shop")
}
