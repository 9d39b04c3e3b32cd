package s3store

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Options configures a Store. Zero values select the defaults.
type Options struct {
	Bucket string
	// Prefix is prepended to all keys, followed by a slash. It has at most 256 bytes.
	Prefix   string
	Region   string // default us-east-1
	Endpoint string // URL; empty for AWS
	// PathStyle puts the bucket in the path instead of the host name, as most non-AWS servers
	// require.
	PathStyle bool

	// AccessKeyID and SecretAccessKey are static credentials. If both are empty, the SDK's default
	// chain is used: environment, shared files, web identity, instance role.
	AccessKeyID, SecretAccessKey, SessionToken string

	StorageClass string        // for sealed objects; empty for the bucket's default
	LockMode     string        // "governance" or "compliance" to lock sealed objects, or empty
	Retention    time.Duration // lock duration from creation; required with LockMode
	Encryption   string        // server-side: "AES256", "aws:kms", or empty for the bucket's default
	KMSKeyID     string        // for aws:kms; empty for the account's default key

	// PartBytes is the multipart upload threshold and part size, from 5 MiB to 64 MiB. The default
	// is 8 MiB.
	PartBytes int64
	// Parallel limits the bodies and parts in flight across all callers, except for the owner record.
	// The default is 4 and the maximum is 64.
	Parallel int
	// PartTries is the number of attempts per part. The default is 3.
	PartTries int
	// Retry is the policy for any other request that the server throttles, fails temporarily or cuts
	// off. Tries defaults to 1, which leaves retries to the caller.
	Retry objstore.Retry
	// Timeout limits a request, excluding the time for its body. The default is 30 s.
	Timeout time.Duration
	// MinBytesPerSecond is the transfer rate below which a body times out. The default is 65,536.
	MinBytesPerSecond int64

	// Now is the fallback clock for responses without a Date. The default is the system clock.
	Now func() time.Time
	// Transport sends the requests. If nil, the store creates its own.
	Transport http.RoundTripper
	// Hint, if set, is appended to the error of each failed request. It names a likely mistake in the
	// configuration.
	Hint string
}

const (
	minPartBytes = 5 << 20 // S3's minimum for all parts but the last
	maxPartBytes = 64 << 20
	maxPutBytes  = 5 << 30 // S3's maximum for one request
	maxParts     = 10_000
	maxParallel  = 64
)

// withDefaults applies the defaults and validates the options.
func (o Options) withDefaults() (Options, error) {
	o.Region = cmp.Or(o.Region, "us-east-1")
	o.PartBytes = cmp.Or(o.PartBytes, 8<<20)
	o.Parallel = cmp.Or(o.Parallel, 4)
	o.PartTries = cmp.Or(o.PartTries, 3)
	o.Retry.Tries = cmp.Or(o.Retry.Tries, 1)
	o.Timeout = cmp.Or(o.Timeout, 30*time.Second)
	o.MinBytesPerSecond = cmp.Or(o.MinBytesPerSecond, 64<<10)
	if o.Now == nil {
		o.Now = time.Now
	}

	if err := cmp.Or(objstore.CheckBucket(o.Bucket), objstore.CheckRootPrefix(o.Prefix)); err != nil {
		return o, err
	}
	switch {
	case (o.AccessKeyID == "") != (o.SecretAccessKey == ""):
		return o, invalidOptionf("the access key ID and secret must be set together")
	case o.PartBytes < minPartBytes || o.PartBytes > maxPartBytes:
		return o, invalidOptionf("part size is %d bytes, must be %d to %d", o.PartBytes, minPartBytes, maxPartBytes)
	case o.Parallel < 1 || o.Parallel > maxParallel:
		return o, invalidOptionf("%d parallel parts, must be 1 to %d", o.Parallel, maxParallel)
	case o.PartTries < 1 || o.Timeout < 0 || o.MinBytesPerSecond < 0:
		return o, invalidOptionf("the number of tries per part, the timeout or the minimum transfer rate is negative")
	case o.LockMode != "" && (o.lockMode() == "" || o.Retention <= 0):
		return o, invalidOptionf("invalid object lock mode %q or retention %v", o.LockMode, o.Retention)
	case o.Encryption != "" && o.Encryption != string(types.ServerSideEncryptionAes256) &&
		o.Encryption != string(types.ServerSideEncryptionAwsKms):
		return o, invalidOptionf("server-side encryption %q must be AES256 or aws:kms", o.Encryption)
	}

	if o.Endpoint != "" {
		u, err := url.Parse(o.Endpoint)
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
			return o, invalidOptionf("the endpoint %q is not an http or https URL", o.Endpoint)
		}
	}
	return o, nil
}

func invalidOptionf(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{objstore.ErrInvalid}, args...)...)
}

func (o Options) lockMode() types.ObjectLockMode {
	switch strings.ToLower(o.LockMode) {
	case "governance":
		return types.ObjectLockModeGovernance
	case "compliance":
		return types.ObjectLockModeCompliance
	}
	return ""
}

// newTransport returns a transport that pools connections for parallel reads. It has no response
// header timeout and relies on each request's deadline, because some servers assemble a large
// object before responding. Compression is disabled because ranges refer to the stored bytes.
func newTransport(timeout time.Duration) *http.Transport {
	dialer := dial.Dialer{Timeout: min(timeout, 5*time.Second), KeepAlive: 15 * time.Second}
	return &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           dialer.DialContext,
		TLSHandshakeTimeout:   min(timeout, 5*time.Second),
		ExpectContinueTimeout: time.Second,
		MaxIdleConns:          128,
		MaxIdleConnsPerHost:   128,
		MaxConnsPerHost:       256,
		IdleConnTimeout:       60 * time.Second,
		DisableCompression:    true,
		WriteBufferSize:       64 << 10,
		ReadBufferSize:        64 << 10,
	}
}
