package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
)

//go:embed dist
var dist embed.FS

const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; " +
	"img-src 'self' blob:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"

// contentTypes replaces package mime, whose results depend on the machine.
var contentTypes = map[string]string{
	".css":  "text/css; charset=utf-8",
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
	".txt":  "text/plain; charset=utf-8",
}

// A file is a response body in both encodings.
type file struct {
	contentType    string
	etag           string // weak, because both encodings share it
	plain, gzipped []byte
}

// files returns the console's files by URL path. They are compressed on first use.
var files = sync.OnceValue(func() map[string]*file {
	byPath := make(map[string]*file)
	entries, _ := fs.ReadDir(dist, "dist") // reading embedded files cannot fail
	for _, entry := range entries {
		name := entry.Name()
		body, _ := dist.ReadFile("dist/" + name)
		if name != "index.html" {
			byPath["/ui/"+name] = newFile(name, body)
			continue
		}
		// The page refers to ./NAME, which resolves differently without the trailing slash.
		byPath["/ui/"] = newFile(name, body)
		byPath["/ui"] = newFile(name, bytes.ReplaceAll(body, []byte(`="./`), []byte(`="./ui/`)))
	}
	return byPath
})

func newFile(name string, body []byte) *file {
	var gzipped bytes.Buffer
	w, _ := gzip.NewWriterLevel(&gzipped, gzip.BestCompression) // The level is valid.
	_, _ = w.Write(body)                                        // writing to a buffer cannot fail
	_ = w.Close()
	return &file{
		contentType: contentTypes[path.Ext(name)],
		etag:        fmt.Sprintf(`W/"%.12x"`, sha256.Sum256(body)),
		plain:       body,
		gzipped:     gzipped.Bytes(),
	}
}

// Lookup returns the handler for the file at a URL path, or nil if there is no such file. The page
// is at /ui and at /ui/. Lookup is safe for concurrent use.
func Lookup(urlPath string) http.Handler {
	if f := files()[urlPath]; f != nil {
		return f
	}
	return nil
}

func (f *file) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Type", f.contentType)
	h.Set("Content-Security-Policy", policy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-cache")
	h.Set("Etag", f.etag)
	h.Add("Vary", "Accept-Encoding")
	if strings.Contains(r.Header.Get("If-None-Match"), strings.TrimPrefix(f.etag, "W/")) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	body := f.plain
	if acceptsGzip(r.Header) {
		h.Set("Content-Encoding", "gzip")
		body = f.gzipped
	}
	h.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(http.StatusOK)
	if r.Method != http.MethodHead {
		_, _ = w.Write(body) // an error means that the client has disconnected
	}
}

// acceptsGzip reports whether Accept-Encoding lists gzip with a weight above zero.
func acceptsGzip(h http.Header) bool {
	for item := range strings.SplitSeq(strings.ToLower(h.Get("Accept-Encoding")), ",") {
		if name, params, _ := strings.Cut(item, ";"); strings.TrimSpace(name) == "gzip" {
			weight, err := strconv.ParseFloat(strings.TrimPrefix(strings.TrimSpace(params), "q="), 64)
			return err != nil || weight > 0
		}
	}
	return false
}
