package datafile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

var (
	// metadataName matches what version control systems, file managers and office programs leave in a
	// directory.
	metadataName = lazy.Regexp(`^(\.(git|hg|svn|bzr|jj|DS_Store|Spotlight-V100|Trashes|fseventsd|_.+|~lock\..+#)|` +
		`__MACOSX|~\$.+\.(doc|xls|ppt)[xm]?|(?i:thumbs\.db|desktop\.ini))$`)

	// secretPath matches the usual places of credentials.
	secretPath = lazy.Regexp(`(^|/)(\.(env(\.[^/]+)?|envrc|netrc|npmrc|pypirc|pgpass|htpasswd|git-credentials)|` +
		`[^/]+\.env|\.(ssh|aws|gnupg)/.+|\.kube/config|\.docker/config\.json|id_(rsa|dsa|ecdsa|ed25519))$`)

	// secretContent matches the start of a PEM private key, a signing key or an access key.
	secretContent = lazy.Regexp(`^\x{feff}?\s*(-----BEGIN [A-Z ]*PRIVATE KEY|PRIVATE\+KEY\+|scribe_[0-9A-Za-z]{52}\s*$)`)
)

// ReadDirectory produces a record for each regular file under dir, keyed by its relative path. It
// does not follow links under dir. A value over the import limit may be truncated, so the
// function each must reject it.
func ReadDirectory(dir string, o ReadOptions, each func(Record) error) error {
	var subject string
	if o.Subject != nil {
		if o.Subject.names != nil {
			return errors.New("files in a directory have no columns, so --subject must be one name")
		}
		subject = o.Subject.texts[0]
	}
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return err
	}
	filter := fileFilter{all: o.AllFiles, secrets: o.Secrets}
	defer filter.report(o.Note)
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		if filter.skipsMetadata(name) {
			if d.IsDir() {
				return filepath.SkipDir
			}
			return nil
		}
		if d.IsDir() {
			return nil
		}
		if !d.Type().IsRegular() {
			o.Note(fmt.Sprintf("skipped %q: not a regular file", name))
			return nil
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		value, err := io.ReadAll(io.LimitReader(f, client.MaxWriterValueBytes+1))
		if err != nil {
			return fmt.Errorf("%q: %w", name, err)
		}
		var admitted bool
		admitted, err = filter.admit(filepath.ToSlash(name), value)
		if admitted {
			err = each(Record{Key: filepath.ToSlash(name), Value: value, Subject: subject})
		}
		if err != nil {
			return fmt.Errorf("%q: %w", name, err)
		}
		return nil
	})
}

// fileFilter selects the files of a directory import.
type fileFilter struct {
	all     bool
	secrets Choice

	skippedMetadata, skippedSecrets tally
}

// skipsMetadata reports whether a file or directory is skipped as metadata, and counts it if so.
func (f *fileFilter) skipsMetadata(name string) bool {
	if f.all || !metadataName().MatchString(filepath.Base(name)) {
		return false
	}
	f.skippedMetadata.add(strconv.Quote(name))
	return true
}

// admit reports whether a file is imported. It fails on a secret, unless the user has decided.
func (f *fileFilter) admit(key string, content []byte) (bool, error) {
	switch {
	case f.secrets == Keep || !isSecret(key, content):
		return true, nil
	case f.secrets == Drop:
		f.skippedSecrets.add(strconv.Quote(key))
		return false, nil
	}
	return false, errors.New("the file may hold credentials, which could never be removed from the ledger; " +
		"use --secrets skip to leave such files out, or --secrets keep to import them")
}

func isSecret(key string, content []byte) bool {
	switch strings.ToLower(path.Ext(key)) {
	case ".example", ".sample", ".template", ".dist", ".pub":
		return false
	}
	return secretPath().MatchString(key) || secretContent().Match(content[:min(len(content), 256)])
}

func (f *fileFilter) report(note func(string)) {
	if f.skippedMetadata.count > 0 {
		note(fmt.Sprintf("skipped %s; --all-files includes version control and system files", f.skippedMetadata))
	}
	if f.skippedSecrets.count > 0 {
		note(fmt.Sprintf("skipped files that may hold credentials: %s", f.skippedSecrets))
	}
}
