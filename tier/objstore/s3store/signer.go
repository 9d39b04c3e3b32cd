package s3store

import (
	"context"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// uncachedSigner derives the signing key for each request, which costs four HMACs. The SDK's signer
// caches that key by access key ID for a day, so it ignores a new secret under the same ID.
type uncachedSigner struct{}

func (uncachedSigner) SignHTTP(ctx context.Context, c aws.Credentials, r *http.Request,
	payloadHash, service, region string, at time.Time, options ...func(*v4.SignerOptions),
) error {
	signer := v4.NewSigner(func(o *v4.SignerOptions) {
		o.DisableURIPathEscaping = true // S3 signs the path as it is sent
	})
	return signer.SignHTTP(ctx, c, r, payloadHash, service, region, at, options...)
}
