//go:build sdk

package sdk

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
)

// TestSDK runs one set of scenarios with every client. Select one with
// -run 'TestSDK/<scenario>/<language>$'. The SDKs must be built first; see make test-sdk.
//
// The scenarios control a client through a driver: a program that reads one sdkRequest per line
// from stdin, and writes one sdkAnswer per line to stdout. Keys and values are base64, seqs are
// numbers, times are RFC 3339, and absent fields take the SDK's defaults. ENTRY is an sdkEntry.
//
//	op        fields                                                    result
//	open      endpoints, verify, state_file, access_key, ca_file,       {}
//	          max_age_ms, attempts, timeout_ms, access_key_file,
//	          cert_file, key_file, policy, proxy, verify_file,
//	          fetch (a dishonest.Transport), unproven_writes
//	close                                                               {}; closes only the client
//	accept_loss                                                         {}
//	put       key, value, content_type, if_seq, if_absent,              {"seq"}
//	          idempotency_key, prove, cancel_ms, subject
//	delete    key, if_seq, idempotency_key                              {"seq"}
//	get       key, seq, as_of, as_of_time, stale, max_staleness_ms,     ENTRY or null
//	          cancel_ms
//	get_many  keys, as_of_time                                          a list of ENTRY or null
//	history   key, page_size, to_time                                   all versions, newest first
//	statement key, before, to_time                                      the ENTRY of each line
//	range     prefix, start, end, reverse, as_of, as_of_time, filter,   all entries
//	          page_size, stale, max_staleness_ms
//	query     index, eq, page_size, as_of_time                          all results
//	entries   from, prefix, page_size, to_time                          all but segment records
//	watch     from, prefix, count, erasures                             the first count of those
//	watch_batches  from, prefix, count, erasures                        count lists of ENTRY
//	batch     ops, idempotency_key, prove                               {"first_seq", "balances"}
//	add       key, amount, min, max, idempotency_key, prove             {"seq", "balances"}
//	transact  ops, idempotency_key, prove                               {"balances", "reads"}
//	transfer  from, to, amount                                          {}
//	pay       transfers, details                                        their outcomes
//	bulk      prefix, count, value_size                                 {"seqs"}
//	writer_open  flush_ms                                               {}; it has no callback
//	writer_put   key, value, if_absent                                  {}
//	writer_close                                                        {}
//	json      key, value                                                {"receipt", "entry"} as JSON texts
//	get_integer  key, field                                             that field of the JSON value
//	put_file  key, path                                                 {"seq"}
//	get_file  key, path                                                 {"seq"}
//	evidence  prefix, start, end, history, as_of_time, from_time,       the records; writes the page
//	          to_time, index, eq, neighbors, auditor, path
//	check_evidence  path, verify                                        the records
//	erase     subject or subject_id, accept_plaintext                   an sdkErasure
//	close_tenant  name, accept_plaintext                                an sdkErasure
//	erasure_receipt  subject_id                                         {}
//	subject_records  subject                                            all entries
//	relayed   call, a dishonest.Call                                    a dishonest.Result
//
// as_of is the last seq that a read sees. Each of ops has op (put, delete or check), key, value,
// if_seq and if_absent. A transfer is one transaction that reads and writes two keys with decimal
// values, of which an absent one is 0. bulk writes the key prefix + i, with 8 digits, and the value
// "v" + i for each i below count, with the bulk writer. The history of an unknown key is empty.
// open closes the previous client, and with unproven_writes, the new one opts out of proving its writes.
// value_size pads each value with dots.
//
// history, range, query and entries also take filter, limit and allow_incomplete, and all but entries take as_of.
// get_many takes as_of, evidence takes as_of and allow_incomplete, and check_evidence takes allow_incomplete.
//
// pay makes a transfer call for each sdkTransfer. If there are several, it uses the form for many.
// With details, each outcome is an sdkOutcome.
//
// watch_erasures is a watch that returns the seqs of its erasures and expiries instead of its entries.
//
// An add can also be one of ops. Its numbers, and the result of get_integer, are decimal strings.
// The ops of transact are adds, puts, gets and ranges of a prefix, and reads has the value of each
// get. With erasures, a watch asks for erasures, and fails if it delivers one. cancel_ms cancels a
// call from outside, if the language can. At the end of stdin, a driver exits and closes nothing.
func TestSDK(t *testing.T) {
	t.Cleanup(func() {
		for _, l := range languages {
			for len(l.idle) > 0 {
				(<-l.idle).stop()
			}
		}
	})
	for name, scenario := range map[string]func(*testing.T){
		"one-node": sdkOneNode, "leader-killed": sdkLeaderKilled, "lost-responses": sdkLostResponses,
		"access": sdkAccess, "rotation": sdkRotation, "trust-file": sdkTrustFile, "evidence": sdkEvidence,
		"add": sdkAdd, "hung-member": sdkHungMember, "writer": sdkWriter, "renewal": sdkRenewal, "witness": sdkWitness,
		"failover": sdkFailover, "restore": sdkRestore, "conventions": sdkConventions, "nginx": sdkNginx, "answers": sdkAnswers,
		"gateway-pages": sdkGatewayPages, "gateway-key": sdkGatewayKey, "replaced-key": sdkReplacedKey,
		"resume":        sdkResume,
		"resumed-query": sdkResumedQuery,
		"incomplete":    sdkIncomplete,
		"plaintext":     sdkPlaintext,
		"not-reached":   sdkNotReached,
		"lists":         sdkLists,
		"bank":          sdkBank,
		"expiry":        sdkExpiry,
		"idle-watch":    sdkIdleWatch,
		"dishonest":     sdkDishonestRelay,
		"failing":       sdkFailingRelay,
		"past-time":     sdkPastTime,
		"forged-writes": sdkForgedWrites,
		"cert-outlived": sdkCertificateOutlived,
		"cert-expired":  sdkCertificateExpired,
		"cert-renewed":  sdkCertificateRenewed,
		"misled":        sdkMisled,
		"to-leader":     sdkWritesToLeader,
		"forged":        func(t *testing.T) { sdkForged(t, false) },
		"forged-json":   func(t *testing.T) { sdkForged(t, true) },
		"tampered":      func(t *testing.T) { sdkTampered(t, false) },
		"tampered-json": func(t *testing.T) { sdkTampered(t, true) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(t)
		})
	}
}

// A language is a client under test.
type language struct {
	name    string
	command []string            // of its driver, relative to the repository; empty for goDriver
	idle    chan *driverProcess // for reuse, because a start costs more than most scenarios
}

func newLanguage(name string, command ...string) *language {
	return &language{name, command, make(chan *driverProcess, 64)}
}

var languages = []*language{
	newLanguage("go"),
	newLanguage("python", "sdk/python/.venv/bin/python", "sdk/python/tests/driver.py"),
	newLanguage("python-async", "sdk/python/.venv/bin/python", "sdk/python/tests/driver.py", "--async"),
	newLanguage("typescript", "node", "sdk/typescript/test/driver.mjs"),
}

// forEachLanguage runs a subtest for each language in turn.
func forEachLanguage(t *testing.T, test func(t *testing.T, d *driver)) {
	for _, l := range languages {
		t.Run(l.name, func(t *testing.T) { test(t, l.newDriver(t)) })
	}
}

// A driverGroup has one driver per language. It takes them through the stages of a scenario
// together, so that a fault is injected once for all of them.
type driverGroup struct {
	t       *testing.T
	drivers []*driver // nil until a language's first stage
}

func newDriverGroup(t *testing.T) driverGroup { return driverGroup{t, make([]*driver, len(languages))} }

// run runs a stage as a subtest for each language concurrently, and waits for all of them.
func (g driverGroup) run(stage string, test func(t *testing.T, d *driver)) {
	var running sync.WaitGroup
	for i, l := range languages {
		running.Go(func() {
			g.t.Run(l.name+"/"+stage, func(t *testing.T) {
				if g.drivers[i] == nil {
					g.drivers[i] = l.newDriver(g.t)
				}
				test(t, g.drivers[i].in(t))
			})
		})
	}
	running.Wait()
}

// An sdkAnswer is the result of a request, or its error.
type sdkAnswer struct {
	OK json.RawMessage `json:"ok"`
	// Kind is condition_failed, unauthenticated, forbidden, server, unavailable, outcome_unknown,
	// verification, inconclusive, incomplete, plaintext, unprovable, add_rejected, cancelled, invalid
	// (rejected before sending), or crash for anything else.
	Kind           string `json:"error"`
	Message        string `json:"message"`
	Code           string `json:"code"`            // of the HTTP API, if any
	IdempotencyKey string `json:"idempotency_key"` // with outcome_unknown
	Key            []byte `json:"key"`             // with add_rejected
	Balance        string `json:"balance"`         // likewise

	Erasure sdkErasure `json:"erasure"` // with plaintext
}

func (a sdkAnswer) String() string {
	if a.Kind == "" {
		return fmt.Sprintf("%.300s", a.OK)
	}
	return fmt.Sprintf("%s error %s: %s", a.Kind, a.Code, a.Message)
}

// An sdkReceipt is the result of a write.
type sdkReceipt struct {
	Seq      uint64   `json:"seq"`
	FirstSeq uint64   `json:"first_seq"`
	Seqs     []uint64 `json:"seqs"`
	Balances []string `json:"balances"`
	Reads    [][]byte `json:"reads"`
}

// A driver serves the requests of one test, one at a time.
type driver struct {
	*language
	t     *testing.T
	serve func(sdkRequest) sdkAnswer
	// exit ends the program in an orderly way, and returns the errors that it reports then.
	exit func() string
}

// in returns the same driver for a subtest.
func (d *driver) in(t *testing.T) *driver { return &driver{d.language, t, d.serve, d.exit} }

// newDriver returns a driver for the rest of a test, which must begin with open.
func (l *language) newDriver(t *testing.T) *driver {
	if l.command == nil {
		g := &goDriver{t: t}
		return &driver{l, t, g.serve, g.exit}
	}
	var p *driverProcess
	select {
	case p = <-l.idle:
	default:
		p = startDriverProcess(t, l.command)
	}
	t.Cleanup(func() {
		if t.Failed() || p.cmd.ProcessState != nil {
			p.stop()
		} else {
			l.idle <- p
		}
	})
	return &driver{l, t, p.serve, p.exit}
}

// call sends a request, and fails the test if the client crashes. It may run in any goroutine.
func (d *driver) call(r sdkRequest) sdkAnswer {
	d.t.Helper()
	a := d.serve(r)
	if a.Kind == "crash" {
		d.t.Errorf("%v: %v", r, a)
	}
	return a
}

// open replaces the driver's client. options are the other fields of the request.
func (d *driver) open(options sdkRequest, endpoints ...string) {
	d.t.Helper()
	d.write(options.with("op", "open").with("endpoints", endpoints))
}

// write sends a request that must succeed, and returns its receipt.
func (d *driver) write(r sdkRequest) (receipt sdkReceipt) {
	d.t.Helper()
	d.decode(r, &receipt)
	return receipt
}

// decode sends a request that must succeed, and decodes its result.
func (d *driver) decode(r sdkRequest, result any) {
	d.t.Helper()
	if a := d.call(r); a.Kind != "" || json.Unmarshal(a.OK, result) != nil {
		d.t.Fatalf("%v: %v", r, a)
	}
}

// wantError sends a request that must fail. want lists the allowed kinds, separated by spaces.
func (d *driver) wantError(r sdkRequest, want string) sdkAnswer {
	d.t.Helper()
	a := d.call(r)
	if a.Kind == "" || !strings.Contains(" "+want+" ", " "+a.Kind+" ") {
		d.t.Errorf("%v: got %v, want %s", r, a, want)
	}
	return a
}
