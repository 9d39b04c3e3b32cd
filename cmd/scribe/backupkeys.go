package main

import (
	"errors"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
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
