package config

import (
	"fmt"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// At returns the settings of the store that a bucket URL names: s3://bucket/prefix, dir:/path, or the path of a folder.
// What a URL does not say, the endpoint and the credentials among it, stays as it is.
func (t Tier) At(url string) (Tier, error) {
	scheme, rest, isURL := strings.Cut(url, "://")
	scheme = strings.ToLower(scheme)
	if before, after, ok := strings.Cut(url, ":"); ok && strings.EqualFold(before, "dir") {
		scheme, rest, isURL = "dir", after, true
	} else if strings.EqualFold(before, "s3") && !isURL { // two slashes are missing: no folder is meant
		isURL = ok
	}
	bucket, prefix, _ := strings.Cut(rest, "/")
	prefix = strings.TrimSuffix(prefix, "/")
	switch {
	case strings.ContainsFunc(url, func(r rune) bool { return r < ' ' }):
	case !isURL && url != "":
		t.Backend, t.Dir = "dir", url
		return t, nil
	case scheme == "dir" && rest != "":
		t.Backend, t.Dir = "dir", rest
		return t, nil
	case scheme == "s3" && bucket != "" && !strings.ContainsAny(rest, " ?#@:\\") && !strings.Contains(rest, "//"):
		t.Backend, t.S3.Bucket, t.S3.Prefix = "s3", bucket, prefix
		return t, nil
	}
	return t, fmt.Errorf("%q is no bucket: give %s", url, bucketForm)
}

const bucketForm = "s3://bucket/prefix, dir:/path, or the path of a folder"

// Private says that no store is named: that of a node is the folder cold in its own data directory, which no other node
// reaches.
func (t Tier) Private() bool { return t.Backend == "dir" && t.Dir == "" }

// Named says that the configuration says where the store is, or that there is to be none.
func (t Tier) Named() bool {
	return t.Backend == "none" || t.Backend == "s3" && t.S3.Bucket != "" || t.Backend == "dir" && t.Dir != ""
}

// Place is where the store is, as a URL that At takes; of one that no URL names it is a text.
func (t Tier) Place() string {
	switch t.Backend {
	case "s3":
		return strings.TrimSuffix("s3://"+t.S3.Bucket+"/"+t.S3.Prefix, "/")
	case "dir":
		if t.Private() {
			return "the folder cold in the data directory"
		}
		return "dir:" + path.Clean(t.Dir)
	}
	return t.Backend
}

// checkPlace holds bucket and prefix to the store's own rules, whether keys or a URL have given them.
func (l *loader) checkPlace() error {
	t := &l.c.Tier
	if t.Backend != "s3" {
		return nil
	}
	key, err := "tier.s3.bucket", objstore.CheckBucket(t.S3.Bucket)
	if err == nil {
		key, err = "tier.s3.prefix", objstore.CheckRootPrefix(t.S3.Prefix)
	}
	switch {
	case err == nil:
		return nil
	case l.c.Archive.Bucket != "":
		key = "archive.bucket"
	case l.c.Archive.RestoreFrom != "":
		key = "archive.restore_from"
	}
	return l.blame(err.Error(), key)
}

// bucketValue is a bucket URL, or empty.
type bucketValue struct{ p *string }

func (v bucketValue) set(s string) bool {
	if _, err := (Tier{}).At(s); s != "" && err != nil {
		return false
	}
	*v.p = s
	return true
}
func (v bucketValue) text() string       { return *v.p }
func (v bucketValue) want() string       { return bucketForm }
func (v bucketValue) accepts(t any) bool { return isString(t) }
