package storage

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// listBucket returns the segment objects in the server's bucket and the keys of incomplete
// multipart uploads.
func listBucket(t *testing.T, s *s3test.Server) (objects map[string]bool, uploads []string) {
	t.Helper()
	objects = make(map[string]bool)
	pages := s3.NewListObjectsV2Paginator(s.Client(), &s3.ListObjectsV2Input{Bucket: aws.String(s.Bucket),
		Prefix: aws.String("segments/")})
	for pages.HasMorePages() {
		page, err := pages.NextPage(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page.Contents {
			objects[aws.ToString(o.Key)] = true
		}
	}
	page, err := s.Client().ListMultipartUploads(t.Context(), &s3.ListMultipartUploadsInput{Bucket: aws.String(s.Bucket)})
	if err != nil {
		t.Fatal(err)
	}
	for _, u := range page.Uploads {
		uploads = append(uploads, aws.ToString(u.Key))
	}
	return objects, uploads
}

// TestTierKilled kills a node during a multipart upload, before an object is recorded, and after a
// publication, an eviction and a compaction. The node must lose nothing, and must end with one
// object per segment and no incomplete upload.
func TestTierKilled(t *testing.T) {
	store := s3test.Start(t)
	env := e2e.S3Env(store, "SCRIBE_TIER_POLICY_MIN_AGE=100h", "SCRIBE_TIER_POLICY_DELETE_AFTER=1s",
		"SCRIBE_TIER_S3_PART_BYTES=5MiB")
	o := e2e.Options{Dir: t.TempDir(), Env: env}
	values := make(map[string]string)
	for i, step := range []struct {
		name, path string
		env        []string
		reached    func(s *e2e.Process)
	}{
		{"an upload in parts", "tier?evict=1", []string{"SCRIBE_TIER_UPLOAD_BYTES_PER_SECOND=4MiB"}, func(s *e2e.Process) {
			e2e.Eventually(t, func() string {
				if _, uploads := listBucket(t, store); len(uploads) == 0 {
					return "no upload has begun"
				}
				return ""
			})
		}},
		{"an object", "tier?evict=1", nil, func(s *e2e.Process) { s.AwaitLine("segment uploaded and read back") }},
		{"a publication", "tier?evict=1", nil, func(s *e2e.Process) { s.AwaitLine("archive published") }},
		{"an eviction", "tier?evict=1", nil, func(s *e2e.Process) { s.AwaitLine("segment evicted") }},
		{"a merge", "compact?full=1", nil, func(s *e2e.Process) { s.AwaitLine("compacted segment built") }},
	} {
		with := o
		with.Env = append(slices.Clone(env), step.env...)
		s := e2e.Start(t, with)
		maps.Copy(values, s.Fill(step.name))
		huge := fmt.Sprintf("huge/%d", i)
		values[huge] = string(e2e.Noise(6<<20, step.name))
		s.Put(huge, values[huge])
		s.Seal()
		asked := make(chan struct{})
		go func() { // the node is killed before it responds
			defer close(asked)
			if resp, err := http.Post(s.URL("/v1/admin/"+step.path), "", nil); err == nil {
				resp.Body.Close()
			}
		}()
		step.reached(s)
		s.Kill()
		<-asked
	}
	s := e2e.Start(t, o)
	s.Evict()
	s.CheckValues(values)
	e2e.Eventually(t, func() string {
		objects, uploads := listBucket(t, store)
		var lacking []string
		for _, g := range s.Segments() {
			if !objects[g.Object] {
				lacking = append(lacking, g.ID)
			}
			delete(objects, g.Object)
		}
		if len(lacking)+len(objects)+len(uploads) > 0 {
			return fmt.Sprintf("without objects: %s; without segments: %v; uploads: %s", strings.Join(lacking, " "), objects,
				strings.Join(uploads, " "))
		}
		return ""
	})
	s.Stop()
	if code, out, err := e2e.Run(t, store.Environ(), "scribe", "fsck", "--bucket", "s3://"+store.Bucket); code != 0 {
		t.Errorf("fsck: %d\n%s%s", code, out, err)
	}
}
