package awskms

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	"github.com/aws/smithy-go/logging"

	"github.com/scribe-ledger/scribe/internal/base/dial"
)

// Decrypt returns the plaintext of a ciphertext of a symmetric KMS key. Each call reads the
// credentials, the region and the endpoint from the SDK's usual sources, so a later call uses
// renewed credentials. It makes one attempt, which ends with ctx.
func Decrypt(ctx context.Context, ciphertext []byte) ([]byte, error) {
	httpClient := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		t.DialContext = dial.Dialer{Timeout: awshttp.DefaultDialConnectTimeout}.DialContext
	})
	settings, err := config.LoadDefaultConfig(ctx, config.WithHTTPClient(httpClient), config.WithLogger(logging.Nop{}))
	if err != nil {
		return nil, fmt.Errorf("load the AWS settings: %w", err)
	}
	if settings.Region == "" {
		return nil, errors.New("no AWS region is configured; set AWS_REGION to the region of the KMS key")
	}
	client := kms.NewFromConfig(settings, func(o *kms.Options) { o.Retryer = aws.NopRetryer{} })
	out, err := client.Decrypt(ctx, &kms.DecryptInput{CiphertextBlob: ciphertext})
	if err != nil {
		return nil, err
	}
	return out.Plaintext, nil
}
