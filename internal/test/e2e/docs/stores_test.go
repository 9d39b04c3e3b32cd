package docs

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var stores = flag.String("stores", s3test.VersityGW, "the S3 servers for TestStores, separated by spaces")

// afterProduction continues the customers page. It erases two subjects, archives and backs up a segment
// that is larger than a part, restores that backup, and reads evicted segments.
const afterProduction = `
scribe put shop/customers/bob 'Bob Ray' --subject customer-2 --access-key-file shop-access.key
scribe backup $BACKUP --access-key-file backup-access.key
head -c 9000000 /dev/urandom > large
scribe put shop/large < large
scribe erase employee-1 --yes
scribe erase customer-1 --yes --access-key-file shop-access.key
scribe seal
scribe tier
scribe backup $BACKUP --access-key-file backup-access.key --prune-after 1s
scribe fsck --bucket $BACKUP
scribe fsck --bucket $ARCHIVE
scribe tier copy $ARCHIVE s3://scribe/copy
scribe init rehearsal ${HOST[4]} --name second --backup $BACKUP --secrets payments/secrets
scribe-node --config second/scribe.toml > second.log 2>&1 &
cat second/ca.pem >> ca.pem; export SCRIBE_CA_FILE=$PWD/ca.pem
ready ${HOST[4]}
scribe disaster done erasures --endpoint https://${HOST[4]}:8001
scribe tier evict
for endpoint in ${HOST[1]} ${HOST[4]}; do
  export SCRIBE_ENDPOINT=https://$endpoint:8001
  scribe get shop/large | cmp - large
  test "$(scribe get shop/customers/bob)" = 'Bob Ray'
  (scribe get shop/customers/ann 2>&1 || true) | grep erased
done`

// TestStores runs the production page's life cycle on each server. If the server enforces policies,
// it grants exactly the documented permissions. MinIO repeats the run with Object Lock on the archive.
func TestStores(t *testing.T) {
	t.Parallel()
	for kind := range strings.FieldsSeq(*stores) {
		t.Run(kind, func(t *testing.T) {
			server := s3test.StartKind(t, kind)
			t.Run("plain", func(t *testing.T) { runLifeCycle(t, server, server.Bucket, server.Bucket) })
			if kind == s3test.MinIO { // Ceph ignores conditions in a bucket with Object Lock
				if err := server.MakeBucket(t.Context(), "keys", false); err != nil {
					t.Fatal(err)
				}
				t.Run("locked", func(t *testing.T) { runLifeCycle(t, server, server.LockedBucket, "keys") })
			}
		})
	}
}

// runLifeCycle keeps the backup in the bucket of the keys.
func runLifeCycle(t *testing.T, server *s3test.Server, archive, keys string) {
	changes := []string{"s3://scribe/payments/archive", "s3://" + archive + "/prod/payments/archive", "s3://scribe/", "s3://" + keys + "/prod/"}
	if server.EnforcesPolicies() {
		policies := map[string][]s3test.Statement{keys: documentedPolicy(t, keys)}
		if archive != keys {
			policies[archive] = documentedPolicy(t, archive, "Versioning", "Object Lock")
			changes = append(changes, "scribe init --name", "SCRIBE_TIER_S3_OBJECT_LOCK=true SCRIBE_TIER_S3_OBJECT_LOCK_RETENTION=1h scribe init --name")
		}
		c, err := server.Restrict(t.Context(), policies)
		if err != nil {
			t.Fatal(err)
		}
		changes = append(changes, "AWS_ACCESS_KEY_ID=scribe AWS_SECRET_ACCESS_KEY=scribe-secret", fmt.Sprintf(
			"AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s AWS_SESSION_TOKEN=%s SCRIBE_{TIER,ERASURE}_S3_SSE{=aws:kms,_KMS_KEY_ID=%s}",
			c.AccessKeyID, c.SecretAccessKey, c.SessionToken, s3test.KMSKey))
		asRestricted := func(o *s3.Options) {
			o.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return c, nil })
		}
		_, listErr := server.Client().ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: &keys, Prefix: aws.String("other/")}, asRestricted)
		_, putErr := server.Client().PutObject(t.Context(), &s3.PutObjectInput{Bucket: &keys, Key: aws.String("prod/plain")}, asRestricted)
		if got := fmt.Sprint(listErr, putErr); strings.Count(got, "AccessDenied") != 2 {
			t.Fatalf("the server does not enforce the policy: %s", got)
		}
	}
	runProduction(t, server, afterProduction, changes...)

	// Of the three subjects, only customer-2 still has a key.
	for _, prefix := range []string{"prod/payments/keys/", "prod/backup/", "prod/payments/keys-second/"} {
		listed, err := server.Client().ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: &keys, Prefix: &prefix})
		if err != nil {
			t.Fatal(err)
		}
		var found []string
		for _, o := range listed.Contents {
			found = append(found, regexp.MustCompile(`subjects/.*-[0-9a-f]+$`).FindAllString(*o.Key, 1)...)
		}
		if len(found) != 1 {
			t.Errorf("%s has the subject keys %q, want one", prefix, found)
		}
	}
}

// documentedPolicy returns the manual's policy, with the additional permissions of some bucket
// features. It also denies puts without the KMS key.
func documentedPolicy(t *testing.T, bucket string, features ...string) []s3test.Statement {
	const page = "docs/operations/tiering.md"
	text := strings.ReplaceAll(strings.Join(e2e.Commands(t, page, "policy"), ""), "my-ledger", bucket)
	var policy struct{ Statement []s3test.Statement }
	if err := json.Unmarshal([]byte(text), &policy); err != nil {
		t.Fatal(err)
	}
	arn := "arn:aws:s3:::" + bucket
	for _, feature := range features {
		row := regexp.MustCompile(`(?m)^\| ` + feature + ` \|.*`).FindString(e2e.ReadPages(t)[page])
		policy.Statement = append(policy.Statement, s3test.Statement{"Effect": "Allow", "Resource": arn + "/*",
			"Action": regexp.MustCompile(`s3:\w+`).FindAllString(row, -1)})
	}
	for _, condition := range []string{`{"Null": {"s3:x-amz-server-side-encryption": "true"}}`,
		`{"StringNotEquals": {"s3:x-amz-server-side-encryption-aws-kms-key-id": "` + s3test.KMSKey + `"}}`} {
		policy.Statement = append(policy.Statement, s3test.Statement{"Effect": "Deny", "Resource": arn + "/*", "Action": "s3:PutObject",
			"Condition": json.RawMessage(condition)})
	}
	return policy.Statement
}
