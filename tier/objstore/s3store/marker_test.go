package s3store_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
)

func TestFindMarkers(t *testing.T) {
	const key, size = "segments/a", 100
	entry := func(kind, key, id string, day, size int, isLatest bool) string {
		return fmt.Sprintf("<%s><Key>ledger/%s</Key><VersionId>%s</VersionId><LastModified>2027-01-0%dT00:00:00Z</LastModified>"+
			"<Size>%d</Size><IsLatest>%t</IsLatest></%[1]s>", kind, key, id, day, size, isLatest)
	}
	marker := func(id string, day int, isLatest bool) string {
		return entry("DeleteMarker", key, id, day, 0, isLatest)
	}
	hidden := entry("Version", key, "data", 2, size, false)
	for name, c := range map[string]struct {
		listing string // empty if the listing is denied
		want    []string
		ending  string
	}{
		"one marker":           {marker("m1", 3, true) + hidden, []string{"m1"}, " --bucket b --key ledger/segments/a --version-id m1"},
		"two above, one below": {marker("m2", 4, true) + marker("m1", 3, false) + hidden + marker("m0", 1, false), []string{"m2", "m1"}, " m1"},
		"an unusual id":        {marker("-a b", 3, true) + hidden, []string{"-a b"}, " --version-id='-a b'"},
		"no permission":        {"", []string{"current"}, " --version-id current"},
		"no version":           {marker("m1", 3, true), nil, ""},
		"another size":         {marker("m1", 3, true) + entry("Version", key, "data", 2, size+1, false), nil, ""},
		"another key":          {entry("DeleteMarker", key+".1", "m1", 3, 0, true) + hidden, nil, ""},
		"uploaded again":       {entry("Version", key, "new", 4, size, true) + marker("m1", 3, false) + hidden, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Method == http.MethodHead:
					w.Header().Set("X-Amz-Delete-Marker", "true")
					w.Header().Set("X-Amz-Version-Id", "current")
					w.WriteHeader(http.StatusNotFound)
				case r.Method != http.MethodGet:
					t.Errorf("the search sent a %s request", r.Method)
				case c.listing == "":
					http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
				default:
					fmt.Fprint(w, "<ListVersionsResult>", c.listing, "</ListVersionsResult>")
				}
			}))
			t.Cleanup(mock.Close)
			s := open(t, s3store.Options{Bucket: "b", Prefix: "ledger", Endpoint: mock.URL, PathStyle: true,
				AccessKeyID: "a", SecretAccessKey: "b"})
			got, err := s.FindMarkers(t.Context(), key, size)
			if err != nil || !slices.Equal(got.VersionIDs, c.want) {
				t.Fatalf("%+v, %v; want the markers %q", got, err, c.want)
			}
			namesEachMarker := strings.Count(got.Command, "delete-object") == len(c.want) &&
				strings.Count(got.Command, "--version-id") == len(c.want)
			if !namesEachMarker || !strings.HasSuffix(got.Command, c.ending) {
				t.Errorf("the command is %q", got.Command)
			}
		})
	}
}
