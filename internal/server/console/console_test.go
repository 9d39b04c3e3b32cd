package console

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

func get(t *testing.T, path string, header http.Header) *httptest.ResponseRecorder {
	t.Helper()
	file := Lookup(path)
	if file == nil {
		t.Fatalf("no file at %s", path)
	}
	w := httptest.NewRecorder()
	file.ServeHTTP(w, &http.Request{Method: http.MethodGet, Header: header})
	return w
}

func TestPageLinksResolveUnderAnyPrefix(t *testing.T) {
	for _, page := range []string{"/ui", "/ui/"} {
		links := regexp.MustCompile(`(?:href|src)="([^"]*)"`).FindAllStringSubmatch(get(t, page, nil).Body.String(), -1)
		if len(links) == 0 {
			t.Fatalf("%s has no links", page)
		}
		for _, link := range links {
			target, err := (&url.URL{Path: "/prefix" + page}).Parse(link[1])
			if err != nil {
				t.Fatal(err)
			}
			if path, ok := strings.CutPrefix(target.String(), "/prefix"); !ok || Lookup(path) == nil {
				t.Errorf("%s links to %s", page, target)
			}
		}
	}
}

func TestEveryFileIsTypedAndRestricted(t *testing.T) {
	for path := range files() {
		h := get(t, path, nil).Header()
		if h.Get("Content-Type") == "" || h.Get("X-Content-Type-Options") != "nosniff" ||
			!strings.HasPrefix(h.Get("Content-Security-Policy"), "default-src 'none'; script-src 'self';") {
			t.Errorf("%s has the headers %v", path, h)
		}
	}
}

func TestUnknownPaths(t *testing.T) {
	for _, path := range []string{"", "/ui/none.js", "/ui/../console.go", "/ui/dist/console.js", "/ui//console.js"} {
		if Lookup(path) != nil {
			t.Errorf("%q is served", path)
		}
	}
}

func TestCompression(t *testing.T) {
	const path = "/ui/console.js"
	plain := get(t, path, nil).Body.String()
	for accept, want := range map[string]bool{"gzip": true, "br, GZIP;q=0.5": true, "gzip; q=0": false, "br": false} {
		w := get(t, path, http.Header{"Accept-Encoding": {accept}})
		if got := w.Header().Get("Content-Encoding") == "gzip"; got != want {
			t.Fatalf("Accept-Encoding %q: compressed is %t", accept, got)
		}
		var body io.Reader = w.Body
		if want {
			var err error
			if body, err = gzip.NewReader(body); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := io.ReadAll(body); err != nil || string(got) != plain {
			t.Errorf("Accept-Encoding %q: the body differs (%v)", accept, err)
		}
	}
}

func TestRevalidation(t *testing.T) {
	cached := http.Header{"If-None-Match": {get(t, "/ui", nil).Header().Get("Etag")}}
	if w := get(t, "/ui", cached); w.Code != http.StatusNotModified || w.Body.Len() > 0 {
		t.Errorf("the same file: status %d with %d bytes", w.Code, w.Body.Len())
	}
	if w := get(t, "/ui/console.js", cached); w.Code != http.StatusOK {
		t.Errorf("another file: status %d", w.Code)
	}
}

// TestSize leaves almost a fifth of the first view's 200 KB for the responses of the API. A view
// loads one of the modules that console.js imports on demand, and at most all that this imports.
func TestSize(t *testing.T) {
	const entry = "/ui/console.js"
	static, onDemand := importsOf(entry)
	if len(onDemand) == 0 {
		t.Fatal("console.js imports no view")
	}
	for _, view := range onDemand {
		isLoaded := map[string]bool{entry: true}
		for queue := append([]string{view}, static...); len(queue) > 0; queue = queue[1:] {
			if !isLoaded[queue[0]] {
				isLoaded[queue[0]] = true
				now, later := importsOf(queue[0])
				queue = append(append(queue, now...), later...)
			}
		}
		total := 0
		for path, f := range files() {
			// No view requests the licenses, which are a page of their own.
			isAsset := !strings.HasSuffix(path, ".js") && path != "/ui/licenses.txt"
			// The page of an evidence file is requested only when the user saves one.
			isEvidencePage := strings.HasPrefix(path, "/ui/template-")
			if (isLoaded[path] && !isEvidencePage) || isAsset {
				total += len(f.gzipped)
			}
		}
		if total > 162_000 {
			t.Errorf("the compressed files of %s have %d bytes", view, total)
		}
	}
}

// importsOf returns the paths of the modules that a module imports.
func importsOf(path string) (static, onDemand []string) {
	for _, m := range regexp.MustCompile(`(\(?)"\./([^"]+\.js)"`).FindAllStringSubmatch(string(files()[path].plain), -1) {
		if m[1] == "" {
			static = append(static, "/ui/"+m[2])
		} else {
			onDemand = append(onDemand, "/ui/"+m[2])
		}
	}
	return static, onDemand
}
