//go:build sdk

package sdk

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// lostEntries exceeds what a scenario writes afterwards, so a restored ledger stays below the pins.
const lostEntries = 200

// A disaster is a ledger that is restored from its backup while its clients keep running.
type disaster struct {
	t      *testing.T
	old    *e2e.Process // keeps running, like a member that nobody has stopped
	oldKey string
	backup string
	node   *e2e.Process // the latest restore, or old
	key    string       // the verifier key of node

	front *gateway           // leads to node
	cut   context.CancelFunc // ends the watches that front has forwarded
}

// newDisaster returns a ledger whose backup has the key "kept", and lacks the key "lost".
func newDisaster(t *testing.T) *disaster {
	old := e2e.Start(t, e2e.Options{})
	d := &disaster{t: t, old: old, oldKey: old.VerifierKey(), backup: filepath.Join(t.TempDir(), "backup")}
	old.Put("kept", "1")
	old.CLI(0, "backup", d.backup)
	for range lostEntries {
		old.Put("lost", "1")
	}
	d.front = startGateway(t, old)
	d.serve(old)
	return d
}

// serve makes the clients' endpoint lead to a node.
func (d *disaster) serve(node *e2e.Process) {
	connected, cut := context.WithCancel(d.t.Context())
	d.front.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
		r.URL.Host = node.Addr
		return http.DefaultTransport.RoundTrip(r.WithContext(connected))
	}))
	if d.cut != nil {
		d.cut()
	}
	d.node, d.key, d.cut = node, node.VerifierKeys()[0], cut
}

func (d *disaster) restore() {
	data := filepath.Join(d.t.TempDir(), "data")
	d.old.CLI(0, "restore", d.backup, data)
	node := e2e.Start(d.t, e2e.Options{Dir: data})
	node.Put("restored", "1")
	d.serve(node)
}

// acceptLoss does to a state file what the operator does.
func (d *disaster) acceptLoss(state string) {
	d.node.CLI(0, "trust", "accept-loss", "--verifier-key", d.key, "--state", state)
}

// An application is a running client with a key file and a state file.
type application struct {
	*driver
	keyFile, state string
}

// An applicationGroup has one application in each language.
type applicationGroup struct {
	driverGroup
	dir      string
	isShared bool // all use the same files
}

// start opens the applications, which then verify the entries that will be lost. without lists the
// options that they lack.
func (d *disaster) start(isShared bool, endpoints []string, without ...string) applicationGroup {
	g := applicationGroup{newDriverGroup(d.t), d.t.TempDir(), isShared}
	for _, l := range languages {
		a := g.of(&driver{language: l})
		e2e.SaveText(d.t, a.keyFile, d.oldKey)
		d.old.CLI(0, "verify", "kept", "--verifier-key", a.keyFile, "--state", a.state)
	}
	g.run("start", func(a application) {
		options := sdkRequest{"verify_file": a.keyFile, "state_file": a.state}
		for _, name := range without {
			delete(options, name)
		}
		a.open(options, endpoints...)
		a.write(a.payment("lost"))
		a.wantValue("lost", true)
	})
	return g
}

func (g applicationGroup) of(d *driver) application {
	name := filepath.Join(g.dir, d.name)
	if g.isShared {
		name = filepath.Join(g.dir, "shared")
	}
	return application{d, name + ".key", name + ".trust"}
}

func (g applicationGroup) run(stage string, test func(application)) {
	g.driverGroup.run(stage, func(_ *testing.T, d *driver) { test(g.of(d)) })
}

// resolve replaces the key files and accepts the loss, without a call of any application.
func (g applicationGroup) resolve(d *disaster) {
	for _, l := range languages {
		a := g.of(&driver{language: l})
		e2e.SaveText(d.t, a.keyFile, d.key)
		d.acceptLoss(a.state)
	}
}

// account returns the key that only one payment of the application changes.
func (a application) account(payment string) string {
	return fmt.Sprint(filepath.Base(filepath.Dir(a.state)), "/", a.name, "/", payment)
}

func (a application) payment(name string) sdkRequest {
	account := a.account(name)
	return keyRequest("add", account).with("amount", "5").with("idempotency_key", account).with("prove", true)
}

func (a application) wantValue(key string, exists bool) {
	a.t.Helper()
	var e *sdkEntry
	a.decode(keyRequest("get", key), &e)
	if (e != nil) != exists {
		a.t.Errorf("get %s: got %v, want a value: %t", key, e, exists)
	}
}

// wantApplied checks whether a node has applied a payment.
func (a application) wantApplied(node *e2e.Process, payment string, want bool) {
	a.t.Helper()
	c, err := client.New([]string{node.URL("")}, client.Options{})
	if err != nil {
		a.t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Get(a.t.Context(), a.account(payment), client.GetOptions{})
	if ignoreNotFound(err) != nil || (err == nil) != want {
		a.t.Errorf("payment %s: got %v, want it applied: %t", payment, err, want)
	}
}

// wantPaid checks that a payment succeeds at a node.
func (a application) wantPaid(node *e2e.Process, payment string) {
	a.t.Helper()
	a.write(a.payment(payment))
	a.wantApplied(node, payment, true)
}

// wantStopped checks that a payment is not sent, and that the pin in the state file stays.
func (a application) wantStopped(node *e2e.Process, payment string) {
	a.t.Helper()
	before, _ := os.ReadFile(a.state) // It may be missing.
	answer := a.wantError(a.payment(payment), "unavailable")
	if !strings.Contains(answer.Message, "nothing was written") || !strings.Contains(answer.Message, "accept-loss") {
		a.t.Errorf("payment %s: the error lacks the outcome or the remedy: %v", payment, answer)
	}
	a.wantApplied(node, payment, false)
	if after, _ := os.ReadFile(a.state); !slices.Equal(before, after) {
		a.t.Errorf("payment %s has changed the state file to %s", payment, after)
	}
}

func (a application) readState() string {
	a.t.Helper()
	text, err := os.ReadFile(a.state)
	if err != nil {
		a.t.Fatal(err)
	}
	return string(text)
}

func (a application) remove(name string) {
	a.t.Helper()
	if err := os.Remove(name); err != nil {
		a.t.Fatal(err)
	}
}

// wantOrigin checks that the pin in the state file is of the origin of a verifier key.
func (a application) wantOrigin(key string) {
	a.t.Helper()
	state, err := trust.Load(a.state)
	if err != nil || !strings.HasPrefix(key, state.Pin.Origin+"+") {
		a.t.Errorf("the state file has a pin of %q (%v), want one for %s", state.Pin.Origin, err, key)
	}
}

// sdkResume restores a ledger under clients that are never restarted.
func sdkResume(t *testing.T) {
	for name, scenario := range map[string]func(*disaster){
		"steps": resumeInSteps, "first-call": resumeWithEveryCall, "watch": resumeWatch, "stale-member": resumeBesideStaleMember,
		"state-only": resumeWithoutKeyFile, "key-only": resumeWithoutStateFile, "generation": resumeInEarlierGeneration,
		"lost-key": resumeAfterLostKey, "list": resumeDuringList,
	} {
		t.Run(name, func(t *testing.T) { scenario(newDisaster(t)) })
	}
}

// resumeInSteps pays after each step of the operator, including mistaken ones, in two disasters.
func resumeInSteps(d *disaster) {
	g := d.start(false, []string{d.front.url})
	var lostStates sync.Map
	_, unrelatedKey := e2e.Keygen(d.t, "example.com/other")
	g.run("too-early", func(a application) {
		d.acceptLoss(a.state)
		a.wantPaid(d.old, "early")
		lostStates.Store(a.name, a.readState())
	})

	d.restore()
	g.run("key-first", func(a application) {
		a.wantError(a.payment("unknown"), "outcome_unknown")
		a.wantStopped(d.node, "old-key")
		a.wantError(a.payment("unknown"), "outcome_unknown")
		a.remove(a.keyFile)
		a.wantStopped(d.node, "missing-key")
		for _, text := range []string{"", d.key[:len(d.key)-9], unrelatedKey, d.key} {
			e2e.SaveText(a.t, a.keyFile, text)
			a.wantStopped(d.node, "unaccepted")
		}
		lost := a.readState()
		for _, text := range []string{"", lost[:len(lost)/2]} {
			e2e.SaveText(a.t, a.state, text)
			a.wantStopped(d.node, "invalid-state")
		}
		a.remove(a.state)
		a.wantStopped(d.node, "missing-state")
		// A new file has the new origin, but records no accepted loss.
		d.node.CLI(0, "verify", "kept", "--verifier-key", d.key, "--state", a.state)
		a.wantStopped(d.node, "new-state")

		d.acceptLoss(a.state)
		a.wantPaid(d.node, "resumed")
		if balances := a.write(a.payment("unknown")).Balances; !slices.Equal(balances, []string{"5"}) {
			a.t.Errorf("the repeated payment has the balances %v, want 5", balances)
		}
	})

	restored, restoredKey := d.node, d.key
	d.serve(d.old)
	g.run("put-back", func(a application) {
		lost, _ := lostStates.Load(a.name)
		e2e.SaveText(a.t, a.state, lost.(string))
		e2e.SaveText(a.t, a.keyFile, d.oldKey)
		a.wantError(keyRequest("get", "lost"), "inconclusive")
		a.wantStopped(d.old, "old-member")
	})
	d.serve(restored)
	g.run("after-put-back", func(a application) {
		a.wantPaid(d.node, "continued")
		a.wantOrigin(d.key)
		lostStates.Store(a.name, a.readState())
	})

	d.restore()
	g.run("loss-first", func(a application) {
		e2e.SaveText(a.t, a.keyFile, restoredKey)
		a.wantError(keyRequest("get", "kept"), "inconclusive")
		d.acceptLoss(a.state)
		a.wantStopped(d.node, "second-old-key")
		e2e.SaveText(a.t, a.keyFile, d.key)
		a.wantPaid(d.node, "second")
	})
	d.serve(restored)
	g.run("first-restore-put-back", func(a application) {
		lost, _ := lostStates.Load(a.name)
		e2e.SaveText(a.t, a.state, lost.(string))
		e2e.SaveText(a.t, a.keyFile, restoredKey)
		a.wantError(keyRequest("get", "kept"), "inconclusive verification")
		a.wantStopped(restored, "first-restore")
	})
}

// resumeWithEveryCall makes each kind of call the first one after a disaster. All languages share
// their files.
func resumeWithEveryCall(d *disaster) {
	g := d.start(true, []string{d.front.url})
	for _, first := range []func(a application) sdkRequest{
		func(a application) sdkRequest { return a.payment("first") },
		func(a application) sdkRequest { return putRequest(a.name, "1").with("prove", true) },
		func(a application) sdkRequest { return putRequest(a.name, "1") },
		func(a application) sdkRequest { return keyRequest("get", "kept") },
		func(a application) sdkRequest { return prefixRequest("range", "kept") },
		func(a application) sdkRequest { return keyRequest("history", "kept") },
		func(a application) sdkRequest { return prefixRequest("entries", "kept") },
		func(a application) sdkRequest { return transferRequest(a.name+"/from", a.name+"/to", 1) },
		func(a application) sdkRequest { return sdkRequest{"op": "bulk", "prefix": []byte(a.name), "count": 3} },
	} {
		d.restore()
		g.resolve(d)
		g.run("first", func(a application) {
			if answer := a.call(first(a)); answer.Kind != "" {
				a.t.Errorf("%v: %v", first(a), answer)
			}
			a.wantValue("lost", false)
		})
		for range 40 {
			d.node.Put("lost", "1")
		}
		g.run("again", func(a application) {
			a.write(a.payment("lost"))
			a.wantValue("lost", true)
		})
	}
}

// resumeWatch continues a watch that has proven lost entries, but has delivered none of them.
func resumeWatch(d *disaster) {
	g := d.start(false, []string{d.front.url})
	var bundles atomic.Int64
	forward := d.front.transport
	d.front.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
		if strings.HasPrefix(r.URL.Path, "/tile/entries/") {
			bundles.Add(1)
		}
		return forward.RoundTrip(r)
	}))
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		g.run("watch", func(a application) {
			keys := a.watchKeys(prefixRequest("watch", "kept").with("count", 2))
			if want := []string{"kept", "kept/new"}; !slices.Equal(keys, want) {
				a.t.Errorf("got %q, want %q", keys, want)
			}
		})
	})
	running := slices.DeleteFunc(slices.Clone(g.drivers), func(d *driver) bool { return d == nil })
	e2e.Eventually(d.t, func() string {
		if bundles.Load() < int64(len(running)) {
			return "a watch has not read its first bundle"
		}
		return ""
	})
	d.restore()
	g.resolve(d)
	d.node.Put("kept/new", "1")
}

// resumeDuringList serves the first page of a list from before the loss, and the rest from after it.
func resumeDuringList(d *disaster) {
	g := d.start(false, []string{d.front.url})
	d.restore()
	for range 2 * lostEntries {
		d.node.Put("lost", "2")
	}
	g.run("list", func(a application) {
		own := startGateway(a.t, d.old)
		a.open(sdkRequest{"verify_file": a.keyFile, "state_file": a.state}, own.url)
		pages := 0
		own.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/v1/proof/state" {
				pages++
			}
			if pages == 2 {
				pages++
				e2e.SaveText(a.t, a.keyFile, d.key)
				d.acceptLoss(a.state)
			}
			if pages > 1 {
				r.URL.Host = d.node.Addr
			}
			return http.DefaultTransport.RoundTrip(r)
		}))
		a.wantError(keyRequest("history", "lost").with("page_size", 50), "inconclusive")
		a.wantValue("restored", true)
	})
}

// resumeBesideStaleMember has clients whose first endpoint still runs the former ledger.
func resumeBesideStaleMember(d *disaster) {
	endpoints := []string{d.old.URL(""), d.front.url}
	writers, readers := d.start(false, endpoints), d.start(false, endpoints)
	d.restore()
	writers.resolve(d)
	readers.resolve(d)
	writers.run("writer", func(a application) {
		a.wantError(a.payment("unknown"), "outcome_unknown")
		a.wantOrigin(d.key)
		a.wantPaid(d.node, "next")
	})
	readers.run("reader", func(a application) {
		a.wantValue("lost", false)
		a.wantPaid(d.node, "next")
	})
	d.node.Kill()
	writers.run("outage", func(a application) {
		a.wantError(a.payment("outage"), "unavailable outcome_unknown")
		a.wantApplied(d.old, "outage", false)
	})
}

// resumeWithoutKeyFile has clients that take their keys from the state file.
func resumeWithoutKeyFile(d *disaster) {
	g := d.start(false, []string{d.front.url}, "verify_file")
	d.restore()
	g.run("resumed", func(a application) {
		lost := a.readState()
		d.acceptLoss(a.state)
		a.wantPaid(d.node, "resumed")
		e2e.SaveText(a.t, a.state, lost)
		a.wantPaid(d.node, "put-back")
		a.wantOrigin(d.key)
	})
}

// resumeWithoutStateFile has clients whose pin is only in memory. A new key cannot move that back.
func resumeWithoutStateFile(d *disaster) {
	g := d.start(false, []string{d.front.url}, "state_file")
	d.restore()
	g.resolve(d)
	g.run("lost", func(a application) {
		a.wantError(keyRequest("get", "kept"), "inconclusive")
		a.wantStopped(d.node, "lost")
		a.write(sdkRequest{"op": "accept_loss"})
		a.wantPaid(d.node, "resumed")
	})
}

// resumeInEarlierGeneration restores a backup from before a failover that the clients have seen.
func resumeInEarlierGeneration(d *disaster) {
	d.front.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			return resp, err
		}
		resp.Header.Set("X-Scribe-Region", "us")
		resp.Header.Set("X-Scribe-Generation", "1")
		return resp, nil
	}))
	g := d.start(false, []string{d.front.url, strings.Replace(d.front.url, "127.0.0.1", "localhost", 1)})
	d.restore()
	g.resolve(d)
	g.run("resumed", func(a application) {
		a.wantValue("lost", false)
		a.wantPaid(d.node, "resumed")
	})
}

// resumeAfterLostKey replaces the key of a ledger that keeps its origin and all its entries.
func resumeAfterLostKey(d *disaster) {
	g := d.start(false, []string{d.front.url}, "state_file")
	d.old.Stop()
	if err := os.Remove(filepath.Join(d.old.Dir, "signing-key")); err != nil {
		d.t.Fatal(err)
	}
	d.old = e2e.Start(d.t, e2e.Options{Dir: d.old.Dir})
	d.old.CLI(0, "signing", "rotate", "--lost")
	d.old.AwaitSigned()
	d.serve(d.old)
	g.run("new-key", func(a application) {
		e2e.SaveText(a.t, a.keyFile, d.key)
		a.wantPaid(d.node, "new-key")
	})
	// A restore presents an untrusted checkpoint, so that the clients read the former key again.
	d.restore()
	g.run("former-key", func(a application) {
		e2e.SaveText(a.t, a.keyFile, d.oldKey)
		a.wantError(keyRequest("get", "kept"), "inconclusive")
	})
	d.serve(d.old)
	g.run("current-key", func(a application) { a.wantPaid(d.node, "current-key") })
}
