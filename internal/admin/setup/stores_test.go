package setup

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestStoreChecks(t *testing.T) {
	server := s3test.Start(t)
	var environ []string
	for _, variable := range server.Environ() {
		if strings.Contains(variable, "_S3_") && !strings.Contains(variable, "_BUCKET") {
			environ = append(environ, variable, strings.Replace(variable, "_TIER_", "_ERASURE_", 1))
		}
	}
	plain, locked := "s3://"+server.Bucket, "s3://"+server.LockedBucket
	used, err := objopen.Store(newCluster(t, plain+"/used", plain+"/keys", environ...).Stores.Archive, objopen.Options{})
	testkit.NoError(t, err)
	defer objopen.Close(used)
	_, err = used.Put(t.Context(), objstore.OwnerName, objstore.BytesBody([]byte("another cluster")), objstore.PutOptions{})
	testkit.NoError(t, err)

	parent := t.TempDir()
	write := func(archive, keys string, more ...string) error {
		c := newCluster(t, archive, keys, append(environ, more...)...)
		c.SkipsStoreCheck = false
		return c.Write(t.Context(), parent+"/payments")
	}

	for _, tc := range []struct{ message, archive, keys, variable string }{
		{"the archive " + plain + "/used is not empty", plain + "/used", plain + "/keys", ""},
		{"the key store " + plain + "/used is not empty", plain + "/archive", plain + "/used", ""},
		{"cannot use the archive", "s3://missing/archive", plain + "/keys", ""},
		{"cannot use the key store", plain + "/archive", plain + "/keys", "SCRIBE_ERASURE_S3_SECRET_ACCESS_KEY=wrong"},
		{"retains deleted objects", plain + "/archive", locked + "/keys", ""},
		{"lacks Object Lock", plain + "/archive", plain + "/keys", "SCRIBE_TIER_S3_OBJECT_LOCK=true"},
	} {
		wantRefusal(t, parent, tc.message, func() error { return write(tc.archive, tc.keys, tc.variable) })
	}

	// The failed attempts have left nothing in the key store, and a prefix may continue a used one.
	testkit.NoError(t, write(locked+"/used-not", plain+"/keys", "SCRIBE_TIER_S3_OBJECT_LOCK=true"))

	secrets, err := OpenSecrets(parent + "/payments/secrets")
	testkit.NoError(t, err)
	r := Rehearsal{Name: "drill", Address: Address{"10.1.0.1", 8001, 9001}, Backup: plain + "/backup", Credentials: secrets.Stores()}
	wantRefusal(t, parent, "contains no completed backup", func() error {
		_, err := secrets.WriteRehearsal(t.Context(), parent+"/drill", r)
		return err
	})
}
