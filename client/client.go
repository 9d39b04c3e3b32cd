package client

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/cluster/route"
	"github.com/scribe-ledger/scribe/tlog"
)

// DefaultEndpoint is the address of a node with the default configuration.
const DefaultEndpoint = "http://127.0.0.1:8001"

// Options configures a Client. The zero value of each field selects its documented default.
type Options struct {
	// --- Connecting and authenticating ---

	// HTTPClient sends the requests. The default follows no redirects and disables compression.
	HTTPClient *http.Client
	// TLS configures https endpoints: the trusted CAs and a client certificate. The default uses
	// the system CAs and no certificate. TLS cannot be combined with HTTPClient.
	TLS *tls.Config
	// Key is an access key, as printed by scribe key add. A protected ledger requires one. It is
	// sent only to the endpoints: when Key is set, redirects are not followed, even by a custom
	// HTTPClient.
	Key string
	// Credentials supplies an access key and TLS settings that can change while the client runs;
	// see [CredentialFiles]. If it supplies an access key or TLS settings when New is called, they
	// take the place of Key or TLS.
	Credentials CredentialSource
	// KeyInClear allows sending Key over plain HTTP to other machines. By default, New rejects
	// plain HTTP endpoints other than loopback with ErrKeyInClear.
	KeyInClear bool

	// --- Routing and sending requests ---

	// Regions lists the regions to read from, in order of preference. Other regions are used while
	// these are slow, down or too far behind. It implies Measure. The default is the nearest
	// region.
	Regions []string
	// Measure makes a client with several endpoints measure their latency before the first call. By
	// default, it measures once a response has named a region.
	Measure bool
	// NoSharing gives every call a request of its own. By default, concurrent reads and small writes
	// may share a request, which has none of the values of their contexts. Set it if HTTPClient
	// depends on such values, or if a proxy authorizes or routes requests by their paths.
	NoSharing bool
	// Header is added to every request. It can replace the User-Agent, scribe-ledger-go/VERSION.
	Header http.Header

	// --- Reporting errors and mistakes ---

	// Name identifies the server in errors, for cases where its URL means nothing to the user. The
	// default is the endpoint.
	Name string
	// Ignored, if set, is called with a comma-separated list of the query parameters that a server
	// did not recognize and ignored. It may be called concurrently.
	Ignored func(names string)
	// Hint, if set, is called with advice for a person if the text of a query suggests a mistake, such
	// as the Where condition amount:>10. The query is still answered as written. Hint may be called
	// concurrently, and once for each page. It also receives the number of values whose time a
	// filter could not read: at the end of a list, and during a watch whenever that has doubled.
	//
	// Hint and Ignored are never called under a lock of the client, so they may use a Writer. A call
	// that arises while the client holds a lock is made later, possibly on another goroutine.
	Hint func(text string)

	// --- Retrying and limiting calls ---

	// Rounds is the number of times that a call tries each endpoint. The default is 4; 1 disables
	// retries.
	Rounds int
	// AttemptTimeout limits one attempt, including reading the response. The default is 1 minute.
	// A name lookup has its own limit of 20 s, unless HTTPClient is set. The context limits the
	// whole call. A hanging endpoint is abandoned sooner if another responds.
	AttemptTimeout time.Duration
	// MinBackoff is the wait after the first round. It doubles each round up to MaxBackoff, and
	// half of each wait is random. A server's Retry-After is honoured up to MaxBackoff. The
	// defaults are 50 ms and 2 s.
	//
	// The Retry-After of a 429 response is honoured in full and does not consume a round, provided
	// that the wait ends before the context's deadline. Without a deadline, such waits may total up
	// to AttemptTimeout. The same limits apply to the waits for a write's missing proof, and for the
	// first checkpoint of a new ledger.
	MinBackoff, MaxBackoff time.Duration
	// MaxResponseBytes limits a response that is held in memory. The default is 512 MiB, because a
	// page with one 64 MiB value can take 384 MiB.
	MaxResponseBytes int64

	// --- Verifying responses ---

	// Pin is a previously accepted checkpoint (see [Client.Pin]). By default, the first checkpoint
	// is trusted.
	Pin tlog.Checkpoint
	// Verifiers are the ledger's C2SP verifier keys (origin+hash+base64), obtained from its
	// operator. If set, every read fetches a proof, and fails unless the proof is valid and one of
	// these keys signed its checkpoint. So does every write. By default, nothing is verified.
	Verifiers []string
	// VerifierFiles names files with further Verifiers, as printed by scribe checkpoint
	// --verifier-key. The client rereads them, and StateFile, when it meets an untrusted checkpoint.
	// It keeps the previous keys while a file is missing or invalid, and never returns to a retired key.
	VerifierFiles []string
	// UnprovenWrites makes a client with verifier keys prove a write only if the call asks for that. By
	// default, it proves every put, delete, add, batch and transaction, and checks an endpoint's
	// checkpoint before the first of them. Without proofs, writes succeed while no member can sign, but
	// so do writes to another ledger.
	UnprovenWrites bool
	// StateFile names a file that keeps the pin, the verifier keys and their expiry between runs.
	// It is created if needed, and updated durably before a call returns a result under a new
	// checkpoint. Processes can share it, also with scribe's --state. If Verifiers is empty, the
	// file's keys are used. By default, the client keeps this state only in memory.
	StateFile string
	// Policy is an additional requirement on signed checkpoints. A *witness.Policy requires witness
	// cosignatures. Policy requires Verifiers.
	Policy Policy
	// MaxAge limits the age of the state that is read, measured from the time of its newest entry
	// to Now. The ledger must therefore be written at least once per MaxAge, unless the answer is
	// signed and so has its own time. MaxAge requires Verifiers. The default is no limit.
	MaxAge time.Duration
	// RequireSignedTime declares that the ledger has regions, so that a read with MaxStaleness
	// fails unless its response has a signed time. Set it if the first server contacted is not
	// trusted. It requires Verifiers. By default, signed times are required once one has been seen.
	RequireSignedTime bool
	// InclusionOnly makes Get and History prove only that the versions they return are in the
	// ledger, so a server can return an overwritten value. A write's rejection and its condition
	// are not proven either. By default, results are proven to be current; see [Proven].
	InclusionOnly bool
	// SignedAnswers accepts a member's signature, instead of a proof, that a result is complete and current
	// ([Proven].Signed). By default, only an access key with prefixes does. Set it for smaller proofs, or if
	// a gateway adds such an access key to the requests.
	SignedAnswers bool
	// AnswerLog names a file to which signed answers are appended, for scribe audit --answers. That is the only
	// check of their completeness. A call fails if its answer cannot be kept. AnswerSample is the fraction
	// to keep, chosen at random; the default is all. If the log stays empty, for example because the access
	// key has no prefixes, the client warns once through Hint, or else through log/slog.
	AnswerLog    string
	AnswerSample float64
	// CommitAdds makes the record of each add commit to its request with a random salt, so that nobody can
	// guess the balance from its leaf hash. A client with Verifiers always asks for that.
	CommitAdds bool
	// Archive declares that the server presents an archive or a backup, which may predate the
	// verifier keys. A checkpoint that an earlier key may have signed then matches ErrInconclusive.
	// An archive reader declares this itself.
	Archive bool

	// --- Closing ---

	// OnClose, if set, is called by [Client.Close] to release what HTTPClient depends on.
	OnClose func() error

	// --- Replacing time and randomness, as in tests ---

	// Sleep waits for d or until ctx is done. The default uses a timer.
	Sleep func(ctx context.Context, d time.Duration) error
	// Rand returns the jitter, in [0, 1). The default is math/rand/v2.
	Rand func() float64
	// Now returns the time from which ages are measured. The default is time.Now.
	Now func() time.Time
	// NewKey generates idempotency keys. The default is 128 random bits in hex.
	NewKey func() string

	thresholds *threshold.Set // lowered in tests
}

// A Client accesses one ledger through any of its nodes.
type Client struct {
	dispatcher
	trustedKeys

	history history
	shared  flightGroup // proof fetches in progress
	sharing sharing
	writers sync.Map // its keys are the Writers with unsent operations or unreported failures

	isReleased atomic.Bool // Close has begun, and Options.OnClose makes that final

	keyStates keyStates

	provers
}

// New returns a client for the ledger whose nodes have the given base URLs. If endpoints is empty,
// it uses DefaultEndpoint.
func New(endpoints []string, opts Options) (*Client, error) {
	if len(endpoints) == 0 {
		endpoints = []string{DefaultEndpoint}
	}
	renewal := startRenewal(&opts)
	if opts.TLS != nil && opts.HTTPClient != nil {
		return nil, errors.New("client: Options.TLS cannot be combined with Options.HTTPClient; configure TLS in that client's Transport")
	}
	if !(opts.AnswerSample >= 0 && opts.AnswerSample <= 1) {
		return nil, errors.New("client: Options.AnswerSample must be a fraction from 0 to 1")
	}
	c := &Client{dispatcher: dispatcher{opts: opts.withDefaults(), renewal: renewal}, history: history{pin: opts.Pin}}
	if renewal.transport != nil {
		c.opts.HTTPClient.Transport = renewal.transport
	}
	c.trustedKeys = trustedKeys{policy: opts.Policy, history: &c.history, now: c.opts.Now, onRestore: c.forgetGenerations}
	c.connectProvers()
	for _, s := range []*writeSharer{&c.sharing.writes, &c.sharing.batches, &c.sharing.proven} {
		s.isTentative, s.gathers, s.isSerial = writeResult.isRejection, s != &c.sharing.writes, s == &c.sharing.proven
	}
	for _, s := range []*transferSharer{&c.sharing.transfers, &c.sharing.provenTransfers} {
		s.isTentative, s.gathers, s.isSerial = (*transferReply).isRejection, true, s == &c.sharing.provenTransfers
	}
	c.opts.NoSharing = opts.NoSharing || hasCallHeader(opts.Header)
	c.needsSignature, c.guard = c.verifiesReads, &c.checkpoints
	for _, e := range endpoints {
		base, err := parseEndpoint(e)
		if err != nil {
			return nil, err
		}
		c.endpoints = append(c.endpoints, base)
	}
	c.suspectEndpoints()
	c.errAttemptTimeout = timeoutError("no complete response within " + c.opts.AttemptTimeout.String())
	c.choice.members = route.NewMembers(len(c.endpoints))
	c.routing.table = route.NewTable(len(c.endpoints), slices.Clone(opts.Regions))
	c.routing.ahead.Store(len(c.endpoints) > 1 && (opts.Measure || len(opts.Regions) > 0))
	if err := errors.Join(c.useKey(), c.initTrust(), c.KeepAnswers(opts.AnswerLog)); err != nil {
		return nil, err
	}
	if !c.verifiesReads() {
		c.answers.log.Load().warnIfEmpty(reasonUnverified)
	}
	return c, nil
}

// initTrust applies Options.Verifiers, Options.VerifierFiles and Options.StateFile.
func (c *Client) initTrust() (err error) {
	if len(c.opts.Verifiers) > 0 {
		err = c.SetVerifiers(c.opts.Verifiers...)
	}
	if err != nil {
		return err
	}
	if len(c.opts.VerifierFiles) > 0 {
		if err := c.AddVerifierFiles(c.opts.VerifierFiles...); err != nil {
			return err
		}
	}
	if c.opts.StateFile != "" {
		if err := c.SetStateFile(c.opts.StateFile); err != nil {
			return err
		}
	}
	if !c.verifiesReads() {
		return c.opts.checkUnverified()
	}
	return nil
}

func parseEndpoint(text string) (string, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if strings.Contains(text, "@") && err != nil {
		return "", errors.New("client: invalid endpoint URL with a user name; give only scheme, host and port")
	}
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		return "", fmt.Errorf("client: endpoint %q is not a URL such as %s", text, DefaultEndpoint)
	}
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return "", fmt.Errorf("client: endpoint on %s has a user, query or fragment; give only scheme, host and port", u.Host)
	}
	return strings.TrimRight(u.String(), "/"), nil
}

func (o Options) withDefaults() Options {
	if o.HTTPClient == nil {
		o.HTTPClient = &http.Client{Transport: newDefaultTransport(o.TLS), CheckRedirect: rejectRedirect}
	}
	if o.Rounds <= 0 {
		o.Rounds = 4
	}
	if o.AttemptTimeout <= 0 {
		o.AttemptTimeout = time.Minute
	}
	if o.MinBackoff <= 0 {
		o.MinBackoff = 50 * time.Millisecond
	}
	if o.MaxBackoff <= 0 {
		o.MaxBackoff = 2 * time.Second
	}
	o.MaxBackoff = max(o.MaxBackoff, o.MinBackoff)
	if o.MaxResponseBytes <= 0 {
		o.MaxResponseBytes = 512 << 20
	}
	if o.Sleep == nil {
		o.Sleep = backoff.Sleep
	}
	if o.Rand == nil {
		o.Rand = mathrand.Float64
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.NewKey == nil {
		o.NewKey = newKey
	}
	return o
}

// CloseIdleConnections closes the connections that no call is using, including those of probes that
// have outlived their calls.
func (c *Client) CloseIdleConnections() {
	c.probes.stopAll()
	c.opts.HTTPClient.CloseIdleConnections()
}

// ErrClosed indicates that an embedded ledger has been closed or has stopped after a failure. A call
// whose transport returns ErrClosed is not retried, and that attempt counts as not sent.
var ErrClosed = errors.New("the ledger is closed")

// Close flushes the client's Writers, closes the idle connections and calls Options.OnClose. Its error
// includes the failures that a Writer has not reported; it does not call their callbacks. For a client
// from package embedded, it stops the ledger and releases its directory. Other clients need not be
// closed once their Writers are flushed.
func (c *Client) Close() (err error) {
	c.isReleased.Store(c.opts.OnClose != nil)
	unwritten := c.flushWriters()
	c.answers.log.Load().finish(c.verifiesReads())
	c.CloseIdleConnections()
	if c.opts.OnClose != nil {
		err = c.opts.OnClose()
	}
	if unwritten != nil {
		return errors.Join(unwritten, err)
	}
	return err
}

func newKey() string {
	var b [16]byte
	rand.Read(b[:]) // never fails (crypto/rand)
	return hex.EncodeToString(b[:])
}

// ErrTooLarge indicates a response that exceeds Options.MaxResponseBytes, GetOptions.MaxBytes or the
// limit for its route.
var ErrTooLarge = errors.New("response is too large")

// tooLarge returns an ErrTooLarge that names the exceeded limit.
func (d *dispatcher) tooLarge(endpoint string, limit int64) error {
	if limit == d.opts.MaxResponseBytes {
		return fmt.Errorf("client: %s: %w: Options.MaxResponseBytes is %d", endpoint, ErrTooLarge, limit)
	}
	return fmt.Errorf("client: %s: %w: at most %d bytes are expected for this request", endpoint, ErrTooLarge, limit)
}
