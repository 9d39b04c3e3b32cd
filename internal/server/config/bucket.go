package config

import (
	"fmt"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// At returns t with its location replaced by a bucket URL: s3://bucket/prefix, dir:/path, or a
// directory path. Other settings, such as the endpoint and credentials, are unchanged.
func (t Tier) At(url string) (Tier, error) {
	scheme, rest, isURL := strings.Cut(url, "://")
	scheme = strings.ToLower(scheme)
	if before, after, ok := strings.Cut(url, ":"); ok && strings.EqualFold(before, "dir") {
		scheme, rest, isURL = "dir", after, true
	} else if strings.EqualFold(before, "s3") && !isURL { // a mistyped s3:// URL, not a directory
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
	return t, fmt.Errorf("invalid bucket %q: expected %s", url, bucketForm)
}

const bucketForm = "s3://bucket/prefix, dir:/path, or the path of a directory"

// Private reports whether no store is configured, so that the node uses the cold subdirectory of
// its data directory, which other nodes cannot access.
func (t Tier) Private() bool { return t.Backend == "dir" && t.Dir == "" }

// Named reports whether the store's location is configured or tiering is explicitly disabled.
func (t Tier) Named() bool {
	return t.Backend == "none" || (t.Backend == "s3" && t.S3.Bucket != "") || (t.Backend == "dir" && t.Dir != "")
}

// Place returns the store's location as a URL that At accepts, or a description if it has no URL.
func (t Tier) Place() string {
	switch t.Backend {
	case "s3":
		return strings.TrimSuffix("s3://"+t.S3.Bucket+"/"+t.S3.Prefix, "/")
	case "dir":
		if t.Private() {
			return "the cold subdirectory of the data directory"
		}
		return "dir:" + path.Clean(t.Dir)
	}
	return t.Backend
}

// checkBucket applies the object store's naming rules to the bucket and prefix, whether they were
// set directly or through a URL.
func (l *loader) checkBucket() error {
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
	case l.c.Archive.RestoreFrom != "" && !l.c.Archive.RestoreCopies:
		key = "archive.restore_from"
	}
	return l.conflictError(err.Error(), key)
}

// bucketValue is a bucket URL, or empty.
type bucketValue struct{ p *string }

func (v bucketValue) setText(s string) bool {
	if _, err := (Tier{}).At(s); s != "" && err != nil {
		return false
	}
	*v.p = s
	return true
}
func (v bucketValue) formatText() string     { return *v.p }
func (v bucketValue) describeValid() string  { return bucketForm }
func (v bucketValue) acceptsType(t any) bool { return isString(t) }
