package s3store_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
)

// versionsPerPage replaces the 1,000 of S3. The server chooses the size of a page.
const versionsPerPage = 3

// A versionedObject is an S3 server with the versions of one key, "owner".
type versionedObject struct {
	mu       sync.Mutex
	versions []int // newest first; a newer version has a greater ID
	exposed  []int // the old versions that a deletion has made current
}

func (o *versionedObject) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch r.Method {
	case http.MethodHead:
		w.Header().Set("X-Amz-Version-Id", strconv.Itoa(o.versions[0]))
	case http.MethodGet:
		o.listPage(w, r.URL.Query().Get("version-id-marker"))
	case http.MethodDelete:
		at := o.indexOf(r.URL.Query().Get("versionId"))
		o.versions = slices.Delete(o.versions, at, at+1)
		if at == 0 && len(o.versions) > 0 {
			o.exposed = append(o.exposed, o.versions[0])
		}
		w.WriteHeader(http.StatusNoContent)
	}
}

func (o *versionedObject) indexOf(id string) int {
	return slices.IndexFunc(o.versions, func(version int) bool { return strconv.Itoa(version) == id })
}

func (o *versionedObject) listPage(w http.ResponseWriter, marker string) {
	rest := o.versions[o.indexOf(marker)+1:]
	page := rest[:min(len(rest), versionsPerPage)]
	fmt.Fprintf(w, "<ListVersionsResult><IsTruncated>%t</IsTruncated>", len(page) < len(rest))
	if len(page) < len(rest) {
		fmt.Fprintf(w, "<NextKeyMarker>ledger/owner</NextKeyMarker><NextVersionIdMarker>%d</NextVersionIdMarker>",
			page[len(page)-1])
	}
	for _, version := range page {
		fmt.Fprintf(w, "<Version><Key>ledger/owner</Key><VersionId>%d</VersionId></Version>", version)
	}
	fmt.Fprint(w, "</ListVersionsResult>")
}

func openVersionedObject(t *testing.T, versions int) (*versionedObject, *s3store.Store) {
	t.Helper()
	o := new(versionedObject)
	for id := versions; id > 0; id-- {
		o.versions = append(o.versions, id)
	}
	mock := httptest.NewServer(o)
	t.Cleanup(mock.Close)
	return o, open(t, s3store.Options{Bucket: "b", Prefix: "ledger", Endpoint: mock.URL, PathStyle: true,
		AccessKeyID: "a", SecretAccessKey: "b"})
}

func (o *versionedObject) wantLeft(t *testing.T, want ...int) {
	t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Equal(o.versions, want) || len(o.exposed) > 0 {
		t.Errorf("the versions %v are left, want %v; %v were exposed", o.versions, want, o.exposed)
	}
}

// The counts of versions fill one page, two pages, one listing of ten pages, and several listings.
func TestVersionsOfSeveralPagesAreDeleted(t *testing.T) {
	const page = versionsPerPage
	for _, versions := range []int{page, page + 1, 10 * page, 10*page + 1, 25 * page} {
		t.Run(strconv.Itoa(versions), func(t *testing.T) {
			o, s := openVersionedObject(t, versions)
			if err := s.Delete(t.Context(), "owner"); err != nil {
				t.Fatal(err)
			}
			o.wantLeft(t)

			o, s = openVersionedObject(t, versions)
			if err := s.DeleteOldVersions(t.Context(), "owner"); err != nil {
				t.Fatal(err)
			}
			o.wantLeft(t, versions)
		})
	}
}
