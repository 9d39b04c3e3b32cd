package storage

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A decision is something that a ledger must not undo when it loses its latest writes.
type decision struct {
	name    string
	prepare func(*incident)
	make    func(*incident)
	// isUndone does what the decision forbids, and reports whether the ledger has allowed that.
	isUndone func(*incident) bool
	// isOnlyListed indicates that a live survivor keeps serving, and lists the step instead.
	isOnlyListed bool
	// wantKept checks the ordinary outcome after the operator's steps.
	wantKept func(*incident)
}

var decisions = []decision{{
	name:     "erasure",
	prepare:  func(i *incident) { i.MustRun("put", "people/ann", "Ann Lee", "--subject", "ann") },
	make:     func(i *incident) { i.MustRun("erase", "ann", "--yes") },
	isUndone: func(i *incident) bool { return i.status("alice", "GET", "people/ann") == 200 },
	wantKept: func(i *incident) { i.wantStatus("alice", "GET", "people/ann", 410) },
}, {
	name:         "revocation",
	prepare:      func(i *incident) { i.Add("leaver", "--role", "reader") },
	make:         func(i *incident) { i.MustRun("key", "revoke", "leaver") },
	isUndone:     func(i *incident) bool { return i.status("leaver", "GET", "plain") == 200 },
	isOnlyListed: true,
	wantKept:     func(i *incident) { i.wantStatus("leaver", "GET", "plain", 401) },
}, {
	name:         "rotation",
	prepare:      func(i *incident) { i.Add("leaked", "--role", "writer") },
	make:         func(i *incident) { i.MustRun("key", "rotate", "leaked", "--overlap", "0s", "--to", i.File("renewed")) },
	isUndone:     func(i *incident) bool { return i.status("leaked", "GET", "plain") == 200 },
	isOnlyListed: true,
	wantKept:     func(i *incident) { i.wantStatus("leaked", "GET", "plain", 401) },
}, {
	name:         "closing",
	prepare:      func(i *incident) { i.Add("shop", "--tenant", "shop") },
	make:         func(i *incident) { i.MustRun("tenant", "close", "shop", "--yes") },
	isUndone:     func(i *incident) bool { return i.status("shop", "PUT", "shop/order") == 201 },
	isOnlyListed: true,
	wantKept:     func(i *incident) { i.wantStatus("alice", "PUT", "shop/order", 403) },
}, {
	name: "capture",
	prepare: func(i *incident) {
		const rules = `{"records":"transfers/","accounts":[{"prefix":"accounts/","unit":"EUR"}]}`
		i.MustRun("accounts", "set", e2e.SaveText(i.T, filepath.Join(i.Dir, "rules.json"), rules))
		for _, hold := range []string{"transfers/order", "transfers/abandoned", "transfers/cancelled"} {
			i.MustRun("holds", "reserve", hold, "accounts/ann", "70", "--for", "1s")
		}
	},
	make: func(i *incident) { i.MustRun("holds", "capture", "transfers/order", "accounts/shop", "70") },
	isUndone: func(i *incident) bool {
		var out string
		e2e.Eventually(i.T, func() string {
			var err error
			out, err = i.expireHolds()
			if err == nil && out == "" {
				return "no hold is due yet"
			}
			if err != nil && !strings.Contains(err.Error(), "scribe disaster done holds") {
				return err.Error()
			}
			return ""
		})
		return out != ""
	},
	wantKept: func(i *incident) {
		// An ordinary void and the redelivered capture need no step.
		i.MustRun("holds", "void", "transfers/cancelled")
		i.MustRun("holds", "capture", "transfers/order", "accounts/shop", "70")

		i.MustRun("disaster", "done", "holds")
		if out, err := i.expireHolds(); err != nil || out != "expired  transfers/abandoned\n" {
			i.T.Errorf("the expiry after the step prints %q, %v", out, err)
		}
	},
}}

// A wayBack takes a ledger to a state from before its decisions.
type wayBack struct {
	name string
	// form starts the original. If it is nil, that is one node with an archive and a key store elsewhere.
	form   func(*incident)
	keep   func(*incident) // saves the earlier state
	goBack func(*incident) // runs once the original is stopped

	isLive         bool // applications continue
	hasCurrentKeys bool // no value is withheld
}

var waysBack = []wayBack{{
	name:   "backup by command",
	keep:   (*incident).backUp,
	goBack: func(i *incident) { i.start(i.restore(i.backup), i.newStores()...) },
}, {
	name: "backup to three nodes",
	keep: (*incident).backUp,
	goBack: func(i *incident) {
		c := e2e.FormCluster(i.T, e2e.ClusterOptions{Env: slices.Concat(i.env, i.newStores()), Args: []string{"--restore-from", i.backup}})
		i.use(c.Nodes[2].Process)
	},
}, {
	name: "backup without keys, which are added later",
	keep: (*incident).backUp,
	goBack: func(i *incident) {
		i.start(i.restore(i.backup, "--no-subject-keys"), i.newStores()...)
		i.retry("subject", "restore", i.backup)
	},
}, {
	name:           "archive with its key store",
	keep:           (*incident).publish,
	goBack:         func(i *incident) { i.start(i.restore(i.archive)) },
	hasCurrentKeys: true,
}, {
	name:           "archive with its key store, moved to new stores",
	keep:           (*incident).publish,
	goBack:         func(i *incident) { i.move(i.archive) },
	hasCurrentKeys: true,
}, {
	name: "archive with its key store, which then gets a backup's keys",
	keep: func(i *incident) { i.publish(); i.backUp() },
	goBack: func(i *incident) {
		testkit.NoError(i.T, os.RemoveAll(filepath.Join(i.keyStore, "subjects")))
		i.start(i.restore(i.archive))
		i.retry("subject", "restore", i.backup)
	},
}, {
	name: "archive with a key store whose record is unreadable",
	keep: (*incident).publish,
	goBack: func(i *incident) {
		e2e.SaveText(i.T, filepath.Join(i.keyStore, "owner"), "?")
		i.start(i.restore(i.archive))
		i.retry("store", "take", "--yes")
	},
}, {
	name: "archive after a backup has filled a new key store",
	keep: func(i *incident) { i.backUp(); i.publish() },
	goBack: func(i *incident) {
		stores := i.newStores()
		i.start(i.restore(i.backup), stores...)
		i.node.Stop()
		i.start(i.restore(i.archive), stores...)
	},
}, {
	name: "copy of a directory with its own keys",
	form: func(i *incident) {
		i.env = i.env[:1]
		i.start(i.T.TempDir())
	},
	keep: func(i *incident) {
		i.node.Stop()
		testkit.NoError(i.T, exec.Command("cp", "-a", i.node.Dir+"/.", i.backup).Run())
		i.start(i.node.Dir)
	},
	goBack: func(i *incident) {
		e2e.WantOutput(i.T, nil, 0, "recover --yes --from-copy "+i.backup)
		i.start(i.backup)
	},
}, {
	name: "recovery of a live survivor",
	form: func(i *incident) {
		i.cluster = e2e.FormCluster(i.T, e2e.ClusterOptions{Env: i.env})
		i.use(i.cluster.Nodes[1].Process)
	},
	keep: func(i *incident) { i.leaveBehind(i.cluster.Nodes[0]) },
	goBack: func(i *incident) {
		survivor := i.cluster.Nodes[0]
		i.cluster.Nodes[2].Stop()
		i.cluster.Recover(survivor, "--yes")
		survivor.Start()
		i.cluster.AwaitReady(survivor)
		i.use(survivor.Process)
	},
	isLive:         true,
	hasCurrentKeys: true,
}, {
	name: "failover",
	form: func(i *incident) {
		i.cluster = e2e.NewCluster(i.T, e2e.ClusterOptions{Nodes: 1, Env: i.env})
		eu := i.cluster.Nodes[0]
		us := i.cluster.AddJoiner(eu)
		eu.OwnEnv = []string{"SCRIBE_NODE_REGION=eu"}
		us.OwnEnv = []string{"SCRIBE_NODE_REGION=us", "SCRIBE_CLUSTER_LEARNER=true"}
		for _, p := range i.cluster.Nodes {
			p.Start()
			i.cluster.AwaitReady(p)
		}
		(&e2e.MultiRegion{Cluster: i.cluster, Regions: map[string][]*e2e.Peer{"eu": {eu}, "us": {us}}}).AwaitRegions()
		i.use(eu.Process)
	},
	keep: func(i *incident) { i.leaveBehind(i.cluster.Nodes[1]) },
	goBack: func(i *incident) {
		replica := i.cluster.Nodes[1]
		replica.Start()
		i.use(replica.Process)
		i.retry("region", "failover", "--yes")
		i.cluster.AwaitReady(replica)
	},
	isLive:         true,
	hasCurrentKeys: true,
}}

func TestGoingBackUndoesNoDecision(t *testing.T) {
	t.Parallel()
	for _, way := range waysBack {
		t.Run(way.name, func(t *testing.T) {
			t.Parallel()
			i := newIncident(t, way)
			for _, d := range decisions {
				d.prepare(i)
			}
			way.keep(i)
			for _, d := range decisions {
				d.make(i)
			}
			i.MustRun("subject", "list", "-o", i.list)
			i.node.Stop()

			way.goBack(i)
			for _, d := range decisions {
				if mayServe := way.isLive && d.isOnlyListed; !mayServe && d.isUndone(i) {
					t.Errorf("the %s is undone", d.name)
				}
			}
			i.wantRestrictions(way)

			i.retry("erase", "--replay", i.list, "--yes")
			for _, d := range decisions {
				d.wantKept(i)
			}
			i.wantStatus("app", "GET", "people/bob", 200)
			if steps := i.MustRun("disaster"); strings.Contains(steps, "access") || strings.Contains(steps, "holds") {
				t.Errorf("a step has outlasted its command:\n%s", steps)
			}
		})
	}
}

// TestOnlyApplicationsWait asks with every role, and then through a restart and a member that joins.
func TestOnlyApplicationsWait(t *testing.T) {
	t.Parallel()
	waits := map[string]bool{"reader": true, "writer": true, "provisioner": true, "auditor --prefix shop/": true,
		"auditor": false, "confirmer": false, "backup": false, "expirer": false, "monitor": false, "maintainer": false, "operator": false}
	name := strings.NewReplacer(" ", "", "/", "").Replace

	i := newIncident(t, wayBack{})
	for role := range waits {
		i.Add(name(role), strings.Fields("--role "+role)...)
	}
	i.backUp()
	i.node.Stop()

	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1, Env: slices.Concat(i.env, i.newStores())})
	first := c.Nodes[0]
	first.Start("SCRIBE_ARCHIVE_RESTORE_FROM=" + i.backup)
	c.AwaitReady(first)
	first.Stop()
	first.Start()
	c.AwaitReady(first)

	joiner := c.AddJoiner(first)
	joiner.Args = append(joiner.Args, "--join-key-file", i.File("alice"))
	joiner.Start()
	c.AwaitReady(joiner)

	wantWaiting := func(isBlocked bool) {
		t.Helper()
		for role, isApplication := range waits {
			for _, p := range c.Nodes {
				status, body := p.AskWithKey(i.Secret(name(role)), "GET", "/v1/openapi.yaml") // which every role may read
				isWaiting := status == 503 && strings.Contains(body, "scribe disaster done access")
				if isWaiting != (isApplication && isBlocked) || (!isWaiting && status != 200) {
					t.Errorf("node %d answers the role %s with %d %.300s", p.ID, role, status, body)
				}
			}
		}
	}
	wantWaiting(true)

	i.use(first.Process)
	i.MustRun("disaster", "done", "access")
	wantWaiting(false)
}

// TestLaterStartBeginsNoRestriction restarts a restored node whose key store has become unreadable.
func TestLaterStartBeginsNoRestriction(t *testing.T) {
	t.Parallel()
	i := newIncident(t, wayBack{})
	i.publish()
	i.node.Stop()

	i.start(i.restore(i.archive))
	i.MustRun("disaster", "done", "access")
	i.node.Stop()

	e2e.SaveText(t, filepath.Join(i.keyStore, "owner"), "?")
	i.start(i.node.Dir)
	i.wantStatus("app", "GET", "people/bob", 200)
}

// TestPendingErasureIsNotUndone loses a ledger whose erasure has never reached the key store.
func TestPendingErasureIsNotUndone(t *testing.T) {
	t.Parallel()
	i := newIncident(t, wayBack{})
	i.MustRun("put", "people/ann", "Ann Lee", "--subject", "ann")
	i.publish()
	i.MustRun("backup", i.backup, "--no-subject-keys")

	// A file in the folder's place fails every request.
	away := filepath.Join(t.TempDir(), "away")
	testkit.NoError(t, os.Rename(i.keyStore, away))
	e2e.SaveText(t, i.keyStore, "")
	i.MustRun("erase", "ann", "--yes")
	e2e.Eventually(t, func() string {
		record, err := os.ReadFile(filepath.Join(i.archive, "owner"))
		if !strings.Contains(string(record), "misses_erasures") {
			return fmt.Sprint("the archive's record is ", string(record), err)
		}
		return ""
	})
	i.node.Kill()

	testkit.NoError(t, os.Remove(i.keyStore))
	testkit.NoError(t, os.Rename(away, i.keyStore))

	for _, source := range []string{i.archive, i.backup} {
		i.move(source)
		i.wantStatus("alice", "GET", "people/ann", 503)
		i.node.Stop()
	}

	i.start(i.restore(i.archive))
	i.wantStatus("alice", "GET", "people/ann", 503)
}

// TestLostKeyStoreWithholdsNothing refills the key store of a ledger that has all its erasures.
func TestLostKeyStoreWithholdsNothing(t *testing.T) {
	t.Parallel()
	i := newIncident(t, wayBack{})
	i.backUp()
	i.node.Stop()

	i.start(i.node.Dir, "SCRIBE_ERASURE_DIR="+t.TempDir())
	i.retry("subject", "restore", i.backup)
	i.wantStatus("app", "GET", "people/bob", 200)
}

// TestGivingUpTheKeysEndsWithholding makes a clone that can never read its original's values.
func TestGivingUpTheKeysEndsWithholding(t *testing.T) {
	t.Parallel()
	i := newIncident(t, wayBack{})
	i.backUp()

	i.start(i.restore(i.backup, "--no-subject-keys"), i.newStores()...)
	i.wantStatus("alice", "GET", "people/bob", 503)
	i.retry("subject", "record-loss", "--yes")
	i.wantStatus("alice", "GET", "people/bob", 500)

	i.MustRun("put", "people/cy", "Cy Young", "--subject", "cy")
	i.wantStatus("alice", "GET", "people/cy", 200)
}

// An incident is a protected ledger, with the places from which it can go back.
type incident struct {
	*e2e.Keyring
	node    *e2e.Process // that the commands use
	cluster *e2e.Cluster // nil unless the original has several members

	env                             []string // the master key comes first
	archive, keyStore, backup, list string
}

// newIncident returns a ledger with an application and a person that no decision concerns.
func newIncident(t *testing.T, way wayBack) *incident {
	i := &incident{Keyring: &e2e.Keyring{T: t, Dir: t.TempDir()}, archive: t.TempDir(), keyStore: t.TempDir(), backup: t.TempDir()}
	i.list = filepath.Join(i.Dir, "erasures.ndjson")
	i.env = []string{e2e.NewMasterKeyFile(t).Env(), "SCRIBE_TIER_POLICY_INTERVAL=200ms",
		"SCRIBE_TIER_DIR=" + i.archive, "SCRIBE_ERASURE_DIR=" + i.keyStore}
	if way.form != nil {
		way.form(i)
	} else {
		i.start(t.TempDir())
	}

	i.Add("alice", "--role", "admin")
	i.Add("app", "--role", "writer")
	i.MustRun("put", "plain", "1")
	i.retry("put", "people/bob", "Bob Ray", "--subject", "bob")
	return i
}

func (i *incident) use(node *e2e.Process) { i.node, i.Nodes = node, []*e2e.Process{node} }

func (i *incident) start(dir string, env ...string) {
	i.use(e2e.Start(i.T, e2e.Options{Dir: dir, Env: slices.Concat(i.env, env)}))
}

func (i *incident) newStores() []string {
	return []string{"SCRIBE_TIER_DIR=" + i.T.TempDir(), "SCRIBE_ERASURE_DIR=" + i.T.TempDir()}
}

func (i *incident) backUp() { i.MustRun("backup", i.backup) }

func (i *incident) publish() {
	i.MustRun("seal")
	i.MustRun("tier")
}

// leaveBehind stops a member once it has every write.
func (i *incident) leaveBehind(member *e2e.Peer) {
	i.MustRun("get", "plain", "--endpoint", member.Addr)
	member.Stop()
}

// restore returns a new data directory. The command knows none of the ledger's stores.
func (i *incident) restore(source string, flags ...string) string {
	dir := i.T.TempDir()
	i.MustRun(append([]string{"restore", source, dir}, flags...)...)
	return dir
}

// move restores with a copy of the surviving keys, and starts a node that knows none of the former stores.
func (i *incident) move(source string) {
	dir := i.T.TempDir()
	e2e.WantOutput(i.T, i.env, 0, "restore "+source+" "+dir)
	i.start(dir, i.newStores()...)
}

// retry repeats a command that may have to wait for a leader, or for the takeover of a store.
func (i *incident) retry(args ...string) {
	i.T.Helper()
	e2e.Eventually(i.T, func() string {
		if _, err := i.Scribe(args...); err != nil {
			return err.Error()
		}
		return ""
	})
}

func (i *incident) expireHolds() (string, error) {
	return i.Scribe("holds", "expire", "--state", filepath.Join(i.Dir, "holds.state"))
}

func (i *incident) status(accessKey, method, key string) int {
	return e2e.StatusWithKey(i.node, i.Secret(accessKey), method, "/v1/kv/"+key, "")
}

func (i *incident) wantStatus(accessKey, method, key string, want int) {
	i.T.Helper()
	if got := i.status(accessKey, method, key); got != want {
		i.T.Errorf("%s %s by %s has the status %d, want %d", method, key, accessKey, got, want)
	}
}

// wantRestrictions checks that the ledger restricts no more than the way requires, and says what it waits for.
func (i *incident) wantRestrictions(way wayBack) {
	i.T.Helper()
	statusIf := map[bool]int{true: 200, false: 503}
	i.wantStatus("app", "GET", "plain", statusIf[way.isLive])
	i.wantStatus("alice", "GET", "people/bob", statusIf[way.hasCurrentKeys])
	i.wantStatus("alice", "GET", "plain", 200)

	report, _ := i.Scribe("doctor") // Lost members can make it fail.
	for _, step := range []string{"access", "holds"} {
		if command := fmt.Sprint("scribe disaster done ", step); !strings.Contains(report, command) {
			i.T.Errorf("doctor does not offer %s:\n%s", command, report)
		}
	}
}
