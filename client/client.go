package client

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// DefaultEndpoint is where a node with no configuration listens.
const DefaultEndpoint = "http://127.0.0.1:8001"

// Options tune a Client. The zero value of each field is its documented default.
type Options struct {
	// HTTPClient sends the requests. Default: one of its own, that follows no redirects and asks for no compression.
	HTTPClient *http.Client
	// TLS is for https endpoints: the CAs that are trusted, and a certificate to show. Default: the system's CAs, and none. It
	// cannot be set with HTTPClient, which has its own.
	TLS *tls.Config
	// Key is a key of the ledger, as scribe key add prints it: what a protected ledger asks for. It goes to the endpoints alone:
	// redirects are not followed then, by an HTTPClient either. Default: none.
	Key string
	// KeyInClear sends the Key over plain HTTP to other machines, too. Default: New refuses such endpoints with ErrKeyInClear;
	// those on loopback are none.
	KeyInClear bool
	// Regions are the regions to read from, the best first. Others serve while these are slow, dead or too far behind. It implies
	// Measure. Default: the nearest.
	Regions []string
	// Measure has several endpoints measured before the first call. Default: once an answer has named a region.
	Measure bool
	// Header is added to every request.
	Header http.Header
	// Name is what errors call whoever answers, where its URL says nothing to people. Default: the endpoint.
	Name string
	// Ignored is told the query parameters that a server did not know, separated by commas: it has answered as if they were not
	// given. Several goroutines may call it. Default: nobody is told.
	Ignored func(names string)
	// Rounds is how often each endpoint is tried before a call gives up. Default 4; 1 does not retry.
	Rounds int
	// AttemptTimeout bounds one attempt, answer included. Default 1 minute. The context bounds the whole call. An endpoint that
	// hangs is left sooner, if another one answers.
	AttemptTimeout time.Duration
	// MinBackoff is the wait after the first round; it doubles up to MaxBackoff, and half of it is random. A server's
	// Retry-After is honoured up to MaxBackoff. Default 50 ms and 2 s.
	//
	// One that comes with 429 is honoured in full, and its wait uses up no round, as long as it ends before the context does or,
	// for one without an end, such waits take no longer than AttemptTimeout together.
	MinBackoff, MaxBackoff time.Duration
	// MaxResponseBytes bounds an answer held in memory. Default 512 MiB: a page with one value of 64 MiB can take 384.
	MaxResponseBytes int64
	// Pin is a checkpoint accepted earlier (see Client.Pin). Default: none, the first one is trusted.
	Pin tlog.Checkpoint
	// Verifiers are the ledger's public keys, as its operator gives them: C2SP verifier keys, origin+hash+base64. With them each read comes
	// with a proof and fails unless that holds, and one of them must have signed the checkpoint. Default: none, reads are not checked.
	Verifiers []string
	// Policy is what signed checkpoints have to meet, too: a *witness.Policy wants witnesses to have cosigned them. It needs Verifiers.
	// Default: none.
	Policy Policy
	// MaxAge bounds how old the ledger that is read may be, by the time of its newest entry and Now: something must be written more often
	// than that. It needs Verifiers. Default: any age.
	MaxAge time.Duration
	// RequireSignedTime says that the ledger has regions: a read with MaxStaleness is refused unless it comes with a signed time. Set it
	// wherever the first server that is asked is not trusted. It needs Verifiers. Default: so it is once a signed time was seen.
	RequireSignedTime bool

	// Sleep waits for d or until ctx is done. Default: a timer.
	Sleep func(ctx context.Context, d time.Duration) error
	// Rand gives the jitter, from [0, 1). Default: math/rand/v2.
	Rand func() float64
	// Now is the time by which ages are judged. Default: time.Now.
	Now func() time.Time
	// NewKey makes idempotency keys. Default: 128 random bits as hex.
	NewKey func() string
}

// Client talks to one ledger through any of its nodes.
type Client struct {
	endpoints []string // base URLs without a slash at the end
	preferred atomic.Uint32
	opts      Options

	routing routing
	history history
	shared  shared
	times   signedTimes
	bundles provenBundles

	signersMu sync.Mutex    // guards what is below; taken before history.mu
	signers   []sign.Public // keys that are trusted, and until when
	policy    Policy
	// successions are the origins that fail-overs have ended.
	successions map[string]succession
}

// New makes a client of the ledger that the endpoints, base URLs of its nodes, belong to. With none it is that of
// DefaultEndpoint.
func New(endpoints []string, opts Options) (*Client, error) {
	if len(endpoints) == 0 {
		endpoints = []string{DefaultEndpoint}
	}
	if opts.TLS != nil && opts.HTTPClient != nil {
		return nil, errors.New("client: Options.TLS has no effect on an HTTPClient; set it in that one's Transport")
	}
	c := &Client{opts: opts.withDefaults(), history: history{pin: opts.Pin}, policy: opts.Policy}
	c.times.seen.Store(opts.RequireSignedTime)
	for _, e := range endpoints {
		base, err := parseEndpoint(e)
		if err != nil {
			return nil, err
		}
		c.endpoints = append(c.endpoints, base)
	}
	c.routing.table = newRouteTable(len(c.endpoints), slices.Clone(opts.Regions))
	c.routing.ahead.Store(len(c.endpoints) > 1 && (opts.Measure || len(opts.Regions) > 0))
	if err := errors.Join(c.useKey(), c.SetVerifiers(opts.Verifiers...)); err != nil {
		return nil, err
	}
	return c, nil
}

func parseEndpoint(text string) (string, error) {
	u, err := url.Parse(strings.TrimSpace(text))
	if strings.Contains(text, "@") && err != nil {
		return "", errors.New("client: an endpoint is no URL, and has a user in it; give scheme, host and port")
	}
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		return "", fmt.Errorf("client: endpoint %q is no URL such as %s", text, DefaultEndpoint)
	}
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return "", fmt.Errorf("client: endpoint on %s has a user, query or fragment; give scheme, host and port", u.Host)
	}
	return strings.TrimRight(u.String(), "/"), nil
}

func (o Options) withDefaults() Options {
	if o.HTTPClient == nil {
		o.HTTPClient = newHTTPClient(o.TLS)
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
		o.Sleep = sleep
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

const dialTimeout = 3 * time.Second

func newHTTPClient(secure *tls.Config) *http.Client {
	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext, // a dead host must not use up the attempt
		DisableCompression:  true,                                            // the digest is over the bytes as stored
		ForceAttemptHTTP2:   true,
		MaxIdleConns:        256,
		MaxIdleConnsPerHost: 256,
		IdleConnTimeout:     90 * time.Second,
		TLSHandshakeTimeout: 10 * time.Second,
		TLSClientConfig:     secure.Clone(), // the transport adds to it
	}
	return &http.Client{Transport: transport, CheckRedirect: stay}
}

// CloseIdleConnections closes the connections that no call is using.
func (c *Client) CloseIdleConnections() { c.opts.HTTPClient.CloseIdleConnections() }

func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func newKey() string {
	var b [16]byte
	rand.Read(b[:]) // never fails (crypto/rand)
	return hex.EncodeToString(b[:])
}

// errTooLarge ends a call whose answer is longer than MaxResponseBytes, or than any of its kind.
var errTooLarge = errors.New("the answer is too long")

// tooLarge names the limit that an answer has passed.
func (c *Client) tooLarge(endpoint string, limit int64) error {
	if limit == c.opts.MaxResponseBytes {
		return fmt.Errorf("client: %s: %w: Options.MaxResponseBytes is %d", endpoint, errTooLarge, limit)
	}
	return fmt.Errorf("client: %s: %w: at most %d bytes are expected for this request", endpoint, errTooLarge, limit)
}
