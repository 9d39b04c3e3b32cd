package lifecycle

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

func TestAWSVariablesDoNotMoveRecordedStore(t *testing.T) {
	recorded := storeRecord{Store: "s3://archive", Region: "eu-west-1"}
	configured := config.Tier{S3: config.S3{Endpoint: "http://other", Region: "other", IsEndpointFromAWS: true}}
	got, err := recorded.applyTo(configured)
	if err != nil || got.S3.Endpoint != "" || got.S3.Region != "eu-west-1" {
		t.Errorf("got %+v, %v", got.S3, err)
	}
}
