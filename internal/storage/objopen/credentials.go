package objopen

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
	"github.com/scribe-ledger/scribe/vfs"
)

const maxCredentialFileBytes = 1 << 20

// credentials are the inputs that determine how requests to S3 are signed.
type credentials struct {
	id, secret string // empty for the SDK's default chain
	// The chain's shared files, which the SDK itself reads only once.
	sharedCredentials, sharedConfig string
}

// RenewCredentials gives a store opened by this package the credentials in t, if it uses any. While
// the store is in use, it rereads their files every second. After a change, it calls report, if not
// nil, with the secrets that are now in use. If the previous secrets were kept, report also
// receives the reason.
func RenewCredentials(store objstore.Store, t config.Tier, report func(secrets []string, err error)) {
	s, ok := store.(*s3store.Store)
	if !ok {
		return
	}
	used := credentials{id: t.S3.AccessKeyID, secret: t.S3.SecretAccessKey.Reveal()}
	if used.id == "" {
		used, _ = used.rereadShared() // the SDK reports problems with these files
	}
	// The reload.Value serializes calls to the three functions, which share the variable used.
	value, _ := reload.NewValue(used, // installing cannot fail
		func() (credentials, error) { return used.reread(t.S3) },
		func(c credentials) (struct{}, error) {
			used = c
			s.SetCredentials(c.id, c.secret, "")
			return struct{}{}, nil
		},
		func(err error) {
			if report != nil {
				report([]string{used.id, used.secret}, err)
			}
		})
	s.SetRefresh(func() { value.Get(false) })
}

// reread returns c with the current contents of the files that it came from.
func (c credentials) reread(s config.S3) (_ credentials, err error) {
	if c.id == "" {
		return c.rereadShared()
	}
	if c.id, err = rereadCredential(s.AccessKeyIDFile, "tier.s3.access_key_id", c.id); err == nil {
		c.secret, err = rereadCredential(s.SecretAccessKeyFile, "tier.s3.secret_access_key", c.secret)
	}
	return c, err
}

func rereadCredential(file, setting, previous string) (string, error) {
	if file == "" || reload.IsStream(file) {
		return previous, nil
	}
	data, err := vfs.ReadFile(vfs.NewOS(), file, maxCredentialFileBytes)
	if err != nil {
		return "", err
	}
	return config.ParseCredential(file, setting, data)
}

// rereadShared returns c with the current contents of the SDK's shared files. A file that has
// become empty or missing is an error, because the chain would move on to another identity.
func (c credentials) rereadShared() (credentials, error) {
	home, _ := os.UserHomeDir() // without one, the SDK finds no files either
	for _, shared := range []struct {
		variable, name string
		to             *string
	}{{"AWS_SHARED_CREDENTIALS_FILE", "credentials", &c.sharedCredentials}, {"AWS_CONFIG_FILE", "config", &c.sharedConfig}} {
		file := cmp.Or(os.Getenv(shared.variable), filepath.Join(home, ".aws", shared.name))
		if reload.IsStream(file) {
			continue
		}
		data, err := vfs.ReadFile(vfs.NewOS(), file, maxCredentialFileBytes)
		switch {
		case len(data) > 0 && err == nil:
			*shared.to = string(data)
		case *shared.to == "": // not in use
		case err == nil || errors.Is(err, fs.ErrNotExist):
			return c, fmt.Errorf("%s is empty or missing", file)
		default:
			return c, err
		}
	}
	return c, nil
}
