package config

import (
	"strings"
	"testing"
)

func TestAWSVariablesLocateStore(t *testing.T) {
	const stores = "TIER_BACKEND=s3 TIER_S3_BUCKET=archive ERASURE_MASTER_KEY_FILE=m ERASURE_BACKEND=s3 ERASURE_S3_BUCKET=keys "
	const both = "AWS_REGION=r AWS_ENDPOINT_URL=http://e "
	for settings, want := range map[string][2]string{ // the tier and the key store
		"":                                    {"us-east-1 ", "us-east-1 "},
		"AWS_DEFAULT_REGION=d AWS_REGION=":    {"d ", "d "},
		both + "AWS_DEFAULT_REGION=d":         {"r http://e", "r http://e"},
		both + "AWS_ENDPOINT_URL_S3=http://s": {"r http://s", "r http://s"},
		both + "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true": {"r ", "r "},
		both + "TIER_S3_REGION=us-east-1":                 {"us-east-1 ", "r http://e"},
		both + "ERASURE_S3_ENDPOINT=http://own":           {"r http://e", "us-east-1 http://own"},
	} {
		c := mustLoad(t, nil, variables(stores+settings), "")
		got := [2]string{c.Tier.S3.Region + " " + c.Tier.S3.Endpoint, c.Erasure.S3.Region + " " + c.Erasure.S3.Endpoint}
		if got != want {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}

func TestInvalidAWSEndpointConcernsOnlyBuckets(t *testing.T) {
	const invalid = "AWS_REGION=r AWS_ENDPOINT_URL=http://user:password@h "
	if c := mustLoad(t, nil, variables(invalid), ""); strings.Contains(c.String(), "password") {
		t.Error("the settings show the password")
	}
	_, err := Load(nil, variables(invalid+"TIER_BACKEND=s3 TIER_S3_BUCKET=archive"), fileOf(""))
	if err == nil || !strings.Contains(err.Error(), "AWS_ENDPOINT_URL: must be a URL") {
		t.Errorf("with a bucket: %v", err)
	}
}
