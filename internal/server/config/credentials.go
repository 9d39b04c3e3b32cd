package config

import (
	"cmp"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// maxCredentialBytes is the maximum size of a credential read from a file.
const maxCredentialBytes = 4096

// readCredentials loads the S3 credentials from files, such as those mounted by a secret store.
func (l *loader) readCredentials() error {
	return cmp.Or(l.readCredentialsOf("tier", &l.c.Tier.S3), l.readCredentialsOf("erasure", &l.c.Erasure.S3))
}

func (l *loader) readCredentialsOf(section string, s *S3) error {
	for _, c := range []struct {
		file, key string
		is        bool // also set directly
		set       func(string)
	}{
		{s.AccessKeyIDFile, section + ".s3.access_key_id", s.AccessKeyID != "", func(v string) { s.AccessKeyID = v }},
		{s.SecretAccessKeyFile, section + ".s3.secret_access_key", s.SecretAccessKey != "",
			func(v string) { s.SecretAccessKey = Secret(v) }},
	} {
		switch {
		case c.file == "":
			continue
		case c.is:
			return l.conflictError("and "+c.key+" are both set; set only one of them", c.key+"_file")
		}
		data, err := l.readFile(c.file)
		if err != nil {
			return fileError(c.file, err, c.key+"_file")
		}
		text, err := ParseCredential(c.file, c.key, data)
		if err != nil {
			return err
		}
		c.set(text)
	}
	return nil
}

// ParseCredential returns the value of the setting key from the contents of its file.
func ParseCredential(file, key string, data []byte) (string, error) {
	text := strings.TrimRight(plaintext.Decode(data), "\r\n")
	if text == "" || len(text) > maxCredentialBytes || strings.ContainsAny(text, "\r\n\x00") {
		return "", &Error{Source: file, Problem: "must contain only the value of " + key + " on a single line"}
	}
	return text, nil
}
