package cli

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestIgnoredAWSEndpointIsReported(t *testing.T) {
	t.Parallel()
	// As a web proxy, this server keeps the requests for AWS on this machine. It is also a store that fails.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer server.Close()
	base := []string{"HTTPS_PROXY=" + server.URL, "NO_PROXY=127.0.0.1", "SCRIBE_TIER_S3_PATH_STYLE=true", "SCRIBE_TIER_S3_REGION=us-east-1",
		"SCRIBE_TIER_S3_ACCESS_KEY_ID=id", "SCRIBE_TIER_S3_SECRET_ACCESS_KEY=secret"}
	bucket := []string{"SCRIBE_TIER_BACKEND=s3", "SCRIBE_TIER_S3_BUCKET=ledger"}
	const remedy = " is ignored because tier.s3.region is set, so requests for the bucket go to AWS; to use another endpoint, set "

	for _, c := range []struct {
		env  []string
		want string // the variable that is reported, if any
	}{
		{[]string{"AWS_ENDPOINT_URL=" + server.URL}, "AWS_ENDPOINT_URL"},
		{[]string{"AWS_ENDPOINT_URL=" + server.URL, "AWS_ENDPOINT_URL_S3=" + server.URL}, "AWS_ENDPOINT_URL_S3"},
		{[]string{"AWS_ENDPOINT_URL=" + server.URL, "SCRIBE_TIER_S3_ENDPOINT=" + server.URL}, ""},
		{[]string{"AWS_ENDPOINT_URL=", "AWS_ENDPOINT_URL_KMS=" + server.URL}, ""},
	} {
		env := slices.Concat(base, c.env)
		wantReport := func(what, text string) {
			t.Helper()
			isReported := strings.Contains(text, c.want+remedy+"tier.s3.endpoint (SCRIBE_TIER_S3_ENDPOINT)")
			if isReported != (c.want != "") {
				t.Errorf("with %q, %s is:\n%s", c.env, what, text)
			}
		}

		_, _, stderr := e2e.Run(t, env, "scribe", "get", "k", "--bucket", "s3://ledger")
		warning, failure, _ := strings.Cut(stderr, "scribe: get: ")
		wantReport("the command's warning", warning)
		wantReport("the command's error", failure)

		_, _, stderr = e2e.Run(t, slices.Concat(env, bucket), "scribe-node", "--check-config", "--data-dir", t.TempDir())
		wantReport("the check of the configuration", stderr)

		node := e2e.Launch(t, e2e.Options{Env: slices.Concat(env, bucket)})
		failure = node.AwaitLine("still waiting")
		start, _, _ := strings.Cut(node.Log.String(), failure)
		wantReport("the node's first log", start)
		wantReport("the store's error", failure)
		node.Kill()
	}

	// Only a store that is a bucket is affected, and the key store has a setting of its own.
	env := []string{"AWS_ENDPOINT_URL=" + server.URL, e2e.NewMasterKeyFile(t).Env(), "SCRIBE_ERASURE_BACKEND=s3", "SCRIBE_ERASURE_S3_BUCKET=keys",
		"SCRIBE_ERASURE_S3_REGION=us-east-1"}
	_, _, stderr := e2e.Run(t, env, "scribe-node", "--check-config", "--data-dir", t.TempDir())
	if !strings.Contains(stderr, "set erasure.s3.endpoint") || strings.Contains(stderr, "tier.s3.endpoint") {
		t.Errorf("with a key store in a bucket, the check of the configuration is:\n%s", stderr)
	}
}
