package s3store_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// sparsePages serves a listing in which each entry has a page of its own, between truncated pages
// without entries. Its markers are page numbers.
func sparsePages(w http.ResponseWriter, marker, nextFormat string, entries []string) {
	page, _ := strconv.Atoi(marker)
	const pagesPerEntry = 3
	isTruncated := page < pagesPerEntry*len(entries)
	fmt.Fprintf(w, "<Result><Name>b</Name><IsTruncated>%t</IsTruncated>", isTruncated)
	if isTruncated {
		fmt.Fprintf(w, nextFormat, page+1)
	}
	if page%pagesPerEntry == pagesPerEntry-1 {
		fmt.Fprint(w, entries[page/pagesPerEntry])
	}
	fmt.Fprint(w, "</Result>")
}

func TestEmptyPagesOfObjects(t *testing.T) {
	keys := []string{".foreign", "a", "b", "c"}
	s := mockStore(t, func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		marker := query.Get("continuation-token")
		if marker == "" {
			marker = strconv.Itoa(3 * (slices.Index(keys, query.Get("start-after")) + 1))
		}
		var entries []string
		for _, key := range keys {
			entries = append(entries, "<Contents><Key>"+key+"</Key></Contents>")
		}
		sparsePages(w, marker, "<NextContinuationToken>%d</NextContinuationToken>", entries)
	})
	var got []string
	for page, err := range objstore.Pages(t.Context(), s, "", "") {
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page.Objects {
			got = append(got, o.Key)
		}
	}
	if !slices.Equal(got, keys[1:]) {
		t.Errorf("listed %q", got)
	}
}

func TestEmptyPagesOfVersions(t *testing.T) {
	entries := []string{"<DeleteMarker><Key>k</Key><VersionId>3</VersionId><IsLatest>true</IsLatest></DeleteMarker>",
		"<Version><Key>k</Key><VersionId>2</VersionId></Version>", "<Version><Key>k</Key><VersionId>1</VersionId></Version>",
		"<DeleteMarker><Key>k2</Key><VersionId>4</VersionId><IsLatest>true</IsLatest></DeleteMarker>"}
	var mu sync.Mutex
	var deleted []string
	s := mockStore(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Method == http.MethodDelete {
			deleted = append(deleted, r.URL.Query().Get("versionId"))
			return
		}
		const next = "<NextKeyMarker>k</NextKeyMarker><NextVersionIdMarker>%d</NextVersionIdMarker>"
		sparsePages(w, r.URL.Query().Get("version-id-marker"), next, entries)
	})
	if hidden, err := s.ListHidden(t.Context(), ""); err != nil || !slices.Equal(hidden, []string{"k", "k2"}) {
		t.Errorf("hidden: %q, %v", hidden, err)
	}
	err := s.DeleteHidden(t.Context(), "k")
	mu.Lock()
	defer mu.Unlock()
	if err != nil || !slices.Equal(deleted, []string{"1", "2", "3"}) {
		t.Errorf("deleted the versions %q: %v", deleted, err)
	}
}

func TestEmptyPagesOfUploads(t *testing.T) {
	want := []string{"a/1", "a/2", "a/3", "b/4"}
	s := mockStore(t, func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		var entries []string
		for _, upload := range want {
			key, id, _ := strings.Cut(upload, "/")
			if strings.HasPrefix(key, query.Get("prefix")) {
				entries = append(entries, "<Upload><Key>"+key+"</Key><UploadId>"+id+"</UploadId></Upload>")
			}
		}
		const next = "<NextKeyMarker>a</NextKeyMarker><NextUploadIdMarker>%d</NextUploadIdMarker>"
		sparsePages(w, query.Get("upload-id-marker"), next, entries)
	})
	for limit := range len(want) + 1 {
		var got []string
		var after objstore.Upload
		for more := true; more; {
			page, err := s.Uploads(t.Context(), "", after, limit)
			if err != nil {
				t.Fatal(err)
			}
			for _, u := range page.Uploads {
				got, after = append(got, u.Key+"/"+u.ID), u
			}
			more = page.More
		}
		if !slices.Equal(got, want) {
			t.Errorf("by %d: listed %q", limit, got)
		}
	}
}

// A listing that cannot be continued is an error, and not an empty store.
func TestListingThatDoesNotAdvance(t *testing.T) {
	for _, markers := range []string{"", "<NextContinuationToken>k</NextContinuationToken><NextKeyMarker>k</NextKeyMarker>"} {
		s := mockStore(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, "<Result><Name>b</Name><IsTruncated>true</IsTruncated>%s</Result>", markers)
		})
		_, objects := s.List(t.Context(), "", "", 0)
		_, uploads := s.Uploads(t.Context(), "", objstore.Upload{}, 0)
		_, hidden := s.ListHidden(t.Context(), "")
		for i, err := range []error{objects, uploads, hidden, s.DeleteHidden(t.Context(), "k")} {
			if !errors.Is(err, objstore.ErrNoStore) {
				t.Errorf("markers %q, listing %d: %v", markers, i, err)
			}
		}
	}
}

func TestListingsAreBounded(t *testing.T) {
	const limit = 10_000
	endless := mockStore(t, func(w http.ResponseWriter, r *http.Request) {
		page, _ := strconv.Atoi(r.URL.Query().Get("continuation-token"))
		fmt.Fprintf(w, "<Result><Name>b</Name><IsTruncated>true</IsTruncated><NextContinuationToken>%d</NextContinuationToken></Result>", page+1)
	})
	if _, err := endless.List(t.Context(), "", "", 0); !errors.Is(err, objstore.ErrNoStore) {
		t.Errorf("an endless listing: %v", err)
	}
	for _, versions := range []int{limit, limit + 1} {
		s := mockStore(t, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, "<Result>%s</Result>", strings.Repeat("<Version><Key>k</Key></Version>", versions))
		})
		if _, err := s.ListHidden(t.Context(), ""); (err != nil) != (versions > limit) {
			t.Errorf("%d versions: %v", versions, err)
		}
	}
}
