//go:build sdk

package sdk

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/dishonest"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const failureStepsPerSeed = 15

// sdkFailingRelay runs the search for failures with each SDK and with scribe. The model test runs it
// with the Go client and the gateway.
func sdkFailingRelay(t *testing.T) {
	for _, l := range languages {
		if l.command != nil {
			searchFailures(t, l.name, l.newSuspendedDriver)
		}
	}
	searchFailures(t, "scribe", func(t *testing.T, relayURL string) dishonest.FallibleClient {
		return &commandClient{t: t, relayURL: relayURL}
	})
}

func searchFailures(t *testing.T, name string, newClient func(t *testing.T, relayURL string) dishonest.FallibleClient) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		reached := map[string]int{}
		for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				relay := dishonest.NewRelay()
				dishonest.SearchFailures(t, dishonest.FailureOptions{Seed: seed, Steps: failureStepsPerSeed, Relay: relay,
					Client: newClient(t, serveWithOutages(t, relay)), Reached: reached, IsVerbose: *seedCount == 1})
			})
		}
		t.Logf("reached: %v", reached)
	})
}

// serveWithOutages serves the relay on a port that refuses connections during an outage, and returns its URL.
func serveWithOutages(t *testing.T, relay *dishonest.Relay) string {
	address := e2e.FreePorts(t, 1)[0]
	server := &http.Server{Handler: relay, ReadHeaderTimeout: e2e.WaitTimeout}
	t.Cleanup(func() { server.Close() })

	// A child that another test is starting holds a copy of a closed listener until it calls exec. The
	// port accepts connections for that long, and cannot be bound again.
	var listener net.Listener
	relay.OnOutage = func(isDown bool) {
		if isDown {
			listener.Close()
			testkit.Await(t, "the port refuses connections", func() bool { return isRefusing(address) })
			return
		}

		testkit.AwaitSuccess(t, func() (err error) {
			listener, err = net.Listen("tcp", address)
			return err
		})
		go func(opened net.Listener) { _ = server.Serve(opened) }(listener) // It ends with the listener.
	}
	relay.OnOutage(false)
	return "http://" + address
}

// isRefusing reports whether nothing listens at an address.
func isRefusing(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// A suspendedDriver is the dishonest.FallibleClient for an SDK. Its process adds the offsets in a file to its clocks.
type suspendedDriver struct {
	relayedDriver
	clocksFile string
	offsets    dishonest.Suspension
}

// newSuspendedDriver starts a process of its own, because no other scenario may get its clocks.
func (l *language) newSuspendedDriver(t *testing.T, relayURL string) dishonest.FallibleClient {
	d := &suspendedDriver{clocksFile: filepath.Join(t.TempDir(), "clocks.json")}
	writeClocks(t, d.clocksFile, d.offsets)
	p := startDriverProcess(t, slices.Concat(l.command, []string{"--clocks", d.clocksFile}))
	t.Cleanup(p.stop)
	d.relayedDriver = relayedDriver{&driver{l, t, p.serve, p.exit}, relayURL, slices.Concat(dishonest.LibraryOps, dishonest.FailureOps)}
	return d
}

func writeClocks(t *testing.T, file string, offsets dishonest.Suspension) {
	text := fmt.Appendf(nil, `{"wall":%f,"monotonic":%f}`, offsets.Wall.Seconds(), offsets.Monotonic.Seconds())
	testkit.NoError(t, os.WriteFile(file+".new", text, 0o600))
	testkit.NoError(t, os.Rename(file+".new", file)) // The driver must never read a part of the file.
}

// Transports implements dishonest.FallibleClient. The Python SDK accepts no transport from its caller.
func (d *suspendedDriver) Transports() []dishonest.Transport {
	if d.name == "typescript" {
		return []dishonest.Transport{dishonest.Plain, dishonest.Wrapped, dishonest.RetryingFetch}
	}
	return []dishonest.Transport{dishonest.Plain}
}

// Open implements dishonest.Client.
func (d *suspendedDriver) Open(id dishonest.Identity) {
	options := sdkRequest{"access_key": id.AccessKey, "attempts": 3, "unproven_writes": id.UnprovenWrites}
	if !id.SkipsProofs {
		options["verify"] = []string{id.VerifierKey}
	}
	if id.Transport != dishonest.Plain {
		options["fetch"] = id.Transport
	}
	// Closing the previous client can report a writer's failure, which its own step has judged.
	if d.name != "typescript" {
		d.call(sdkRequest{"op": "close"})
	}
	d.open(options, d.relayURL)
}

// Suspend implements dishonest.Suspender.
func (d *suspendedDriver) Suspend(s dishonest.Suspension, meanwhile func()) {
	meanwhile()
	d.offsets.Wall += s.Wall
	d.offsets.Monotonic += s.Monotonic
	writeClocks(d.t, d.clocksFile, d.offsets)
}

// A commandClient is the dishonest.FallibleClient for scribe. A test cannot move its clocks.
type commandClient struct {
	t        *testing.T
	relayURL string
	identity dishonest.Identity
}

// Transports implements dishonest.FallibleClient.
func (c *commandClient) Transports() []dishonest.Transport {
	return []dishonest.Transport{dishonest.Plain}
}

// Open implements dishonest.Client.
func (c *commandClient) Open(id dishonest.Identity) { c.identity = id }

// Supports implements dishonest.Client.
func (c *commandClient) Supports(call dishonest.Call) bool {
	ops := []dishonest.Op{dishonest.Put, dishonest.PutStream, dishonest.Delete, dishonest.Add, dishonest.Batch}
	return slices.Contains(ops, call.Op) || (call.Op == dishonest.Pay && len(call.Transfers) == 1)
}

func (c *commandClient) writeFile(content []byte) string {
	file := filepath.Join(c.t.TempDir(), "input")
	testkit.NoError(c.t, os.WriteFile(file, content, 0o600))
	return file
}

func (c *commandClient) toArguments(call dishonest.Call) []string {
	if call.Op == dishonest.Pay {
		transfer := call.Transfers[0]
		return []string{"pay", transfer.Key, transfer.Adds[0].Key, transfer.Adds[1].Key, fmt.Sprint(transfer.Adds[1].Amount)}
	}
	w := call.Writes[0]
	switch call.Op {
	case dishonest.Put:
		return []string{"put", w.Key, w.Value}
	case dishonest.PutStream:
		return []string{"put", w.Key, "@" + c.writeFile([]byte(w.Value))}
	case dishonest.Delete:
		return []string{"delete", w.Key}
	case dishonest.Add:
		return []string{"add", w.Key, fmt.Sprint(w.Amount), "--min", fmt.Sprint(*w.Min)}
	}
	ops := slices.Clone(call.Writes)
	for i := range ops {
		ops[i].IfAbsent = false // The command has another name for this field.
	}
	text, err := json.Marshal(ops)
	testkit.NoError(c.t, err)
	return []string{"batch", c.writeFile(text)}
}

var printedKey = regexp.MustCompile(`--idempotency-key ([\w-]+)`)

// Do implements dishonest.Client.
func (c *commandClient) Do(call dishonest.Call) dishonest.Result {
	args := c.toArguments(call)
	if call.IdempotencyKey != "" {
		args = append(args, "--idempotency-key", call.IdempotencyKey)
	}
	if !c.identity.SkipsProofs {
		args = append(args, "--verifier-key", c.identity.VerifierKey)
	}
	env := []string{"SCRIBE_ENDPOINT=" + c.relayURL, "SCRIBE_KEY=" + c.identity.AccessKey, "SCRIBE_DETAILED_EXIT_CODES=1"}
	status, _, stderr := e2e.Run(c.t, env, "scribe", args...)

	const usageError, verificationFailed, outcomeUnknown = 2, 5, 7
	failure := dishonest.Failure{Error: dishonest.Failed, Message: strings.TrimSpace(stderr), IsUnknown: status == outcomeUnknown}
	switch status {
	case 0:
		return dishonest.Result{Outcomes: make([]dishonest.Outcome, len(call.Transfers))}
	case usageError:
		c.t.Fatalf("scribe %q: %s", args, stderr)
	case verificationFailed:
		failure.Error = dishonest.Violation
	}
	if match := printedKey.FindStringSubmatch(stderr); match != nil {
		failure.IdempotencyKey, failure.IsRepeatable = match[1], true
	}
	return dishonest.Result{Failure: failure}
}
