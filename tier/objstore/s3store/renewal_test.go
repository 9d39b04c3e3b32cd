package s3store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

func TestRequestsDoNotWaitForRenewals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts atomic.Int32
		issue := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			n := attempts.Add(1)
			time.Sleep(30 * time.Second)
			if n%3 != 1 {
				return aws.Credentials{}, errors.New("no response")
			}
			return aws.Credentials{AccessKeyID: "id", SecretAccessKey: "secret", CanExpire: true, Expires: time.Now().Add(time.Hour)}, nil
		})
		c := newRenewingCredentials(func() aws.CredentialsProvider { return aws.NewCredentialsCache(issue) })
		if _, err := c.Retrieve(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, pause := range []time.Duration{10 * time.Second, 3 * time.Hour} {
			for end := time.Now().Add(6 * time.Hour); time.Now().Before(end); time.Sleep(pause) {
				began := time.Now()
				if v, err := c.Retrieve(t.Context()); err != nil || v.Expired() || time.Since(began) > 0 {
					t.Fatalf("after %v: %v, expiry %v", time.Since(began), err, v.Expires)
				}
			}
		}
		// The bubble ends only if the renewals of an unused store do.
		time.Sleep(2 * maxIdleRenewal)
	})
}

func TestContainerCredentialsLastUntilTheirExpiry(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) > 1 {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprintf(w, `{"AccessKeyId":"id","SecretAccessKey":"secret","Token":"t","Expiration":%q}`, time.Now().Add(4*time.Minute).Format(time.RFC3339))
	}))
	defer server.Close()
	for _, name := range []string{"ACCESS_KEY_ID", "ACCESS_KEY", "PROFILE", "WEB_IDENTITY_TOKEN_FILE", "CONTAINER_CREDENTIALS_RELATIVE_URI"} {
		t.Setenv("AWS_"+name, "")
	}
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", server.URL)
	s, err := New(Options{Bucket: "bucket", Region: "us-east-1", Endpoint: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 2 {
		if _, err := s.retrieveCredentials(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
