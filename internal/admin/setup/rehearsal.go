package setup

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// A Rehearsal describes a single node that restores a backup beside production.
type Rehearsal struct {
	Name    string // distinguishes its cluster name and its stores from production's
	Address Address
	Backup  string // URL

	// The URLs of its stores. Each defaults to production's, followed by a dash and Name.
	Archive, KeyStore string
	// Credentials has the credentials for those stores and the backup, if any. Production's would let
	// the rehearsal's machine change production's stores, and may not reach the backup.
	Credentials Stores

	SkipsStoreCheck bool
}

// WriteRehearsal creates dir as the folder of a rehearsal, and returns the rehearsal's stores. The
// folder has no signing key, so the rehearsal cannot sign a second history of production's ledger.
func (s *Secrets) WriteRehearsal(ctx context.Context, dir string, r Rehearsal) (Stores, error) {
	cluster := s.settings.Cluster.Name + "-" + r.Name
	if err := certs.CheckLedgerName(cluster); err != nil {
		return Stores{}, err
	}

	production := s.Stores()
	production.Archive.S3 = replaceCredentials(production.Archive.S3, r.Credentials.Archive.S3)
	production.Keys.S3 = replaceCredentials(production.Keys.S3, r.Credentials.Keys.S3)

	backup, err := locate(production.Archive, r.Backup)
	if err != nil {
		return Stores{}, fmt.Errorf("--backup: %w", err)
	}
	stores, err := r.chooseStores(production, backup)
	if err != nil {
		return Stores{}, err
	}

	n := newFolder(cluster, stores, s.masterKey).newNode(NodeDir(1), 1, r.Address)
	n.settings.Archive.RestoreFrom = backup.Place()
	// With the default, a rehearsal that is installed as /etc/scribe would open production's data.
	n.settings.Node.DataDir = "scribe-data"

	if err := checkFolder(dir, n); err != nil {
		return Stores{}, err
	}
	if !r.SkipsStoreCheck {
		if err := checkRehearsalStores(ctx, backup, stores); err != nil {
			return Stores{}, err
		}
	}

	return stores, userfile.CreateTree(dir, func(draft string) error {
		// The restored ledger accepts production's access keys. Only a CA that production's clients
		// do not trust keeps them from writing to the rehearsal by mistake.
		ca, err := createAuthority(draft, cluster)
		if err != nil {
			return err
		}
		return n.write(draft, ca)
	})
}

func checkRehearsalStores(ctx context.Context, backup config.Tier, stores Stores) error {
	if err := checkBackup(ctx, backup); err != nil {
		return err
	}

	err := stores.check(ctx)
	if errors.Is(err, errNotEmpty) {
		return fmt.Errorf("%w with --name, or delete the stores of the earlier rehearsal", err)
	}
	return err
}

// replaceCredentials returns s with the credentials of other.
func replaceCredentials(s, other config.S3) config.S3 {
	s.AccessKeyID, s.SecretAccessKey = other.AccessKeyID, other.SecretAccessKey
	s.AccessKeyIDFile, s.SecretAccessKeyFile = "", ""
	return s
}

// chooseStores returns the rehearsal's archive and key store.
func (r Rehearsal) chooseStores(production Stores, backup config.Tier) (Stores, error) {
	archive, err := r.chooseStore(production.Archive, r.Archive)
	if err != nil {
		return Stores{}, fmt.Errorf("--archive: %w", err)
	}
	keys, err := r.chooseStore(production.Keys, r.KeyStore)
	if err != nil {
		return Stores{}, fmt.Errorf("--key-store: %w", err)
	}

	// The user deletes the rehearsal's stores afterwards, with everything inside them.
	for _, own := range []config.Tier{archive, keys} {
		for _, other := range []config.Tier{production.Archive, production.Keys, backup} {
			if own.Overlaps(other) {
				return Stores{}, fmt.Errorf("the rehearsal's store %s overlaps %s; choose another with --archive or --key-store",
					own.Place(), other.Place())
			}
		}
	}

	// Object Lock would prevent that deletion.
	unlocked := config.Default().Tier.S3
	archive.S3.ObjectLock = false
	archive.S3.ObjectLockMode = unlocked.ObjectLockMode
	archive.S3.ObjectLockRetention = unlocked.ObjectLockRetention
	return Stores{Archive: archive, Keys: keys}, nil
}

// chooseStore returns the store at url, or beside production's if url is empty.
func (r Rehearsal) chooseStore(production config.Tier, url string) (config.Tier, error) {
	if url != "" {
		return locate(production, url)
	}

	fillsBucket := production.Backend == "s3" && production.S3.Prefix == ""
	if fillsBucket {
		return config.Tier{}, fmt.Errorf("production uses the whole bucket %s, so name a store in another bucket", production.S3.Bucket)
	}
	return locate(production, production.Place()+"-"+r.Name)
}
