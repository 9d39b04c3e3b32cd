package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// keyPlaces holds the flags that say where a backup's subject keys are, and the stores opened for them.
type keyPlaces struct {
	env     *environment
	url     string
	decline bool
	opened  []objstore.Store
}

func (k *keyPlaces) addFlags(cmd *cobra.Command, name, placeHelp, declineHelp string) {
	cmd.Flags().StringVar(&k.url, name, "", placeHelp)
	cmd.Flags().BoolVar(&k.decline, "no-subject-keys", false, declineHelp)
	cmd.MarkFlagsMutuallyExclusive(name, "no-subject-keys")
}

// addSourceFlags adds the flags of a command that reads a backup.
func (k *keyPlaces) addSourceFlags(cmd *cobra.Command) {
	k.addFlags(cmd, "subject-keys-from", "read the backup's subject keys at `URL`, if they have moved", "leave out the backup's subject keys")
}

func (k *keyPlaces) source() keybackup.Source {
	if k.decline {
		return keybackup.Source{Place: keybackup.None}
	}
	return keybackup.Source{Place: k.url, Open: k.opener(k.env.openBucket)}
}

// destination returns the options of a backup. The place is absolute, because the backup records it.
func (k *keyPlaces) destination() (backup.KeyOptions, error) {
	o := backup.KeyOptions{Decline: k.decline, Open: k.opener(k.env.openOrCreateBucket)}
	if k.url == "" {
		return o, nil
	}
	place, err := config.Tier{}.At(k.url)
	if err != nil {
		return o, &usageError{"--subject-keys-to: " + err.Error()}
	}
	if place.Backend == "dir" {
		place.Dir, err = filepath.Abs(place.Dir)
	}
	o.Place = place.Place()
	return o, err
}

// opener returns an Opener whose stores are closed by close.
func (k *keyPlaces) opener(open keybackup.Opener) keybackup.Opener {
	return func(url string) (objstore.Store, error) {
		store, err := open(url)
		if err == nil {
			k.opened = append(k.opened, store)
		}
		return store, err
	}
}

func (k *keyPlaces) close() (err error) {
	for _, store := range k.opened {
		err = errors.Join(err, objopen.Close(store))
	}
	return err
}

// withKeyBackup passes use the objects of a key store in the format of scribe subject backup. name is
// such a file, or the location of a ledger's backup.
func (env *environment) withKeyBackup(ctx context.Context, name string, use func(io.Reader) error) error {
	if info, err := os.Stat(name); err == nil && !info.IsDir() || err != nil && !strings.HasPrefix(name, "s3://") && !strings.HasPrefix(name, "dir:") {
		return env.withTextStream(name, use)
	}
	places := keyPlaces{env: env}
	defer places.close()
	keys, err := openBackupKeys(ctx, name, places.opener(env.openBucket))
	if err != nil {
		return err
	}
	r, w := io.Pipe()
	var writer sync.WaitGroup
	defer writer.Wait()
	defer r.Close()
	writer.Go(func() { w.CloseWithError(writeKeys(ctx, w, keys, env.stderr)) })
	return use(r)
}

// openBackupKeys lists the subject keys of the backup at url, which may also be their own place.
func openBackupKeys(ctx context.Context, url string, open keybackup.Opener) (*subject.Copy, error) {
	store, err := open(url)
	if err != nil {
		return nil, err
	}
	record, err := keybackup.ReadRecord(ctx, store)
	if err == nil && record.Format != 0 {
		store, err = open.Store(store, record.Place)
	}
	if err != nil {
		return nil, err
	}
	keys, err := subject.OpenCopy(ctx, store)
	if err == nil && !keys.HasKeyring() {
		return nil, fmt.Errorf("%s has no subject keys", store.Name())
	}
	return keys, err
}

// writeKeys writes the keyring and the intact keys, and their count. It names the corrupt keys in warnings.
// It omits the tombstones, which would erase live subjects if a clone of the ledger has made the backup.
func writeKeys(ctx context.Context, w io.Writer, keys *subject.Copy, warnings io.Writer) error {
	lines, count := json.NewEncoder(w), 0
	for o, err := range keys.Objects(ctx) {
		if subject.IsLost(err) && !o.IsKeyring() {
			fmt.Fprintf(warnings, "scribe: skipping a key: %s\n", oneLine(err.Error()))
			continue
		}
		if o.IsTombstone() {
			continue
		}
		if err == nil {
			err = lines.Encode(o)
		}
		if count++; err != nil {
			return err
		}
	}
	return lines.Encode(map[string]int{"objects": count})
}
