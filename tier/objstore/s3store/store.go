package s3store

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	awscredentials "github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/logging"
	"github.com/aws/smithy-go/middleware"
	"golang.org/x/sync/semaphore"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Store is an object store backed by S3. It is safe for concurrent use.
type Store struct {
	opts         Options
	client       *s3.Client
	signing      atomic.Pointer[renewingCredentials] // replaced by SetCredentials
	refresh      atomic.Pointer[func()]              // set by SetRefresh
	isRefreshing atomic.Bool                         // refresh is running
	prefix       string                              // key prefix; empty or ending with a slash
	slots        *semaphore.Weighted                 // one per body or part in flight
	transport    http.RoundTripper                   // the default one; nil with Options.Transport
	idle         interface{ CloseIdleConnections() } // nil if the caller provided the transport

	ifMatchForm  atomic.Int32         // the form of If-Match that has succeeded; see putIfMatch
	probeTurn    *semaphore.Weighted  // held while hasSafeParts is determined
	hasSafeParts atomic.Pointer[bool] // nil until probed; see canUseParts
}

var (
	_ objstore.Store   = (*Store)(nil)
	_ objstore.Locking = (*Store)(nil)
)

// New returns a store for a bucket. It makes no requests and does not load credentials. Use
// [objstore.Preflight] to check the bucket. Invalid options return objstore.ErrInvalid.
func New(opts Options) (*Store, error) {
	opts, err := opts.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("s3: %w", err)
	}
	s := &Store{opts: opts, slots: semaphore.NewWeighted(int64(opts.Parallel)), probeTurn: semaphore.NewWeighted(1)}
	if opts.Prefix != "" {
		s.prefix = opts.Prefix + "/"
	}
	round := opts.Transport
	if round == nil {
		t := newTransport(opts.Timeout)
		round, s.idle = dial.ProxyNamer{Transport: t}, t
		s.transport = t
	}
	s.SetCredentials(opts.AccessKeyID, opts.SecretAccessKey, opts.SessionToken)
	o := s3.Options{
		Region:                     opts.Region,
		UsePathStyle:               opts.PathStyle,
		Credentials:                aws.CredentialsProviderFunc(s.retrieveCredentials),
		HTTPSignerV4:               uncachedSigner{},
		HTTPClient:                 identityClient{&http.Client{Transport: round, CheckRedirect: noRedirects}},
		APIOptions:                 []func(*middleware.Stack) error{omitAcceptEncoding},
		Retryer:                    aws.NopRetryer{},
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		// S3 has no checksum for a range. Callers verify block checksums or the object's SHA-256.
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
		// Bodies are small enough to send without Expect: 100-continue.
		ContinueHeaderThresholdBytes: -1,
	}
	if opts.Endpoint != "" {
		o.BaseEndpoint = aws.String(opts.Endpoint)
	}
	s.client = s3.New(o)
	return s, nil
}

// SetCredentials sets the credentials for later requests. If they are empty, the SDK's default
// chain is reloaded.
func (s *Store) SetCredentials(id, secret, token string) {
	o := Options{Region: s.opts.Region, AccessKeyID: id, SecretAccessKey: secret, SessionToken: token, Timeout: s.opts.Timeout}
	load := func() aws.CredentialsProvider { return aws.NewCredentialsCache(credentials{o.credentialsProvider()}) }
	if replaced := s.signing.Swap(newRenewingCredentials(load)); replaced != nil {
		replaced.stop()
	}
}

// SetRefresh sets a function that is called before a request is signed, unless it is still running.
// It may call SetCredentials. The request waits for it only briefly, because it may read files on a
// hung mount.
func (s *Store) SetRefresh(refresh func()) { s.refresh.Store(&refresh) }

func (s *Store) retrieveCredentials(ctx context.Context) (aws.Credentials, error) {
	if refresh := s.refresh.Load(); refresh != nil && s.isRefreshing.CompareAndSwap(false, true) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			defer s.isRefreshing.Store(false)
			(*refresh)()
		}()
		select {
		case <-done:
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
	return s.signing.Load().Retrieve(ctx)
}

// omitAcceptEncoding keeps the SDK from setting and signing Accept-Encoding, which some servers and
// proxies rewrite.
func omitAcceptEncoding(stack *middleware.Stack) error {
	_, _ = stack.Finalize.Remove("DisableAcceptEncodingGzip") // not every operation has it
	return nil
}

// identityClient requests the stored bytes, after the request is signed.
type identityClient struct{ client *http.Client }

func (c identityClient) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Accept-Encoding", "identity")
	return c.client.Do(r)
}

// noRedirects disables redirects. S3 uses them to name a bucket's region, and following one would
// send a signed request elsewhere.
func noRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// credentialsProvider returns the static credentials, or the SDK's default chain.
func (o Options) credentialsProvider() aws.CredentialsProvider {
	if o.AccessKeyID != "" {
		return awscredentials.NewStaticCredentialsProvider(o.AccessKeyID, o.SecretAccessKey, o.SessionToken)
	}
	return &defaultChain{region: o.Region, timeout: o.Timeout}
}

// defaultChain loads the SDK's default credential chain on first use, retrying until it succeeds. A
// bad configuration file therefore fails a request, which can be retried.
type defaultChain struct {
	region  string
	timeout time.Duration

	mu    sync.Mutex
	found aws.CredentialsProvider // guarded by mu; nil until loaded
}

func (c *defaultChain) Retrieve(ctx context.Context) (aws.Credentials, error) {
	// The SDK's caches remove the caller's deadline, and make all later callers wait for the same
	// attempt. A chain whose attempt times out is therefore replaced.
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	found, err := c.loadProvider(ctx)
	if err != nil {
		return aws.Credentials{}, err
	}
	v, err := found.Retrieve(ctx)
	if ctx.Err() != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.found = nil
	}
	return v, err
}

func (c *defaultChain) loadProvider(ctx context.Context) (aws.CredentialsProvider, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.found == nil {
		client := awshttp.NewBuildableClient().WithTimeout(c.timeout).WithTransportOptions(func(t *http.Transport) {
			t.DialContext = dial.Dialer{Timeout: awshttp.DefaultDialConnectTimeout}.DialContext
		})
		conf, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithRegion(c.region),
			awsconfig.WithHTTPClient(client),
			// With a window, the SDK would drop credentials that are still valid.
			awsconfig.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = 0 }),
			awsconfig.WithLogger(logging.Nop{})) // the default logs to stderr; the error has what matters
		if err != nil {
			return nil, err
		}
		c.found = conf.Credentials
	}
	return c.found, nil
}

// Close closes idle connections, and stops renewing the credentials until the next request.
func (s *Store) Close() error {
	s.signing.Load().stop()
	if s.idle != nil {
		s.idle.CloseIdleConnections()
	}
	return nil
}

// Name implements objstore.Store.
func (s *Store) Name() string {
	return strings.TrimSuffix("s3://"+s.opts.Bucket+"/"+s.prefix, "/")
}

func (s *Store) fullKey(key string) *string { return aws.String(s.prefix + key) }

func (s *Store) bucket() *string { return aws.String(s.opts.Bucket) }

// timeoutFor returns the timeout for a request with a body of n bytes.
func (s *Store) timeoutFor(n int64) time.Duration {
	return s.opts.Timeout + time.Duration(float64(n)/float64(s.opts.MinBytesPerSecond)*float64(time.Second))
}

// requestContext returns a context with the deadline for a request with a body of n bytes.
func (s *Store) requestContext(ctx context.Context, n int64) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, s.timeoutFor(n))
}

// permanentError wraps a failure that a retry will not fix.
func permanentError(op, key string, err error) error {
	return &objstore.Error{Op: op, Key: key, Err: err}
}
