package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
)

// keyDestination is where the secret of a new access key is written.
type keyDestination struct {
	file     string // empty for standard output
	replaces bool   // the file may already exist, holding the previous secret
}

func (d *keyDestination) addFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&d.file, "to", "", "write the access key to `FILE`, readable only by you, instead of printing it")
}

// issueKey generates a secret, registers it with the ledger by calling register, and delivers it to
// the user. The secret has no other copy, and the first access key protects a ledger permanently.
// The secret is therefore saved before the request is sent, and is delivered unless the ledger
// definitely rejected it.
func issueKey(out *printer, to keyDestination,
	register func(secret string) (key client.AccessKey, rights string, err error)) error {
	secret := client.DrawSecret()
	var target, pending userfile.Target // pending holds the secret until the ledger has accepted it
	if to.file != "" {
		var err error
		target, err = userfile.ResolvePrivate(to.file)
		if err != nil {
			return explainUnsavedKey(to.file, err)
		}
		if err := checkNotExists(to.file); err != nil && !to.replaces {
			return err
		}
		pending = target.Sibling(".new")
		if checkNotExists(pending.Path) != nil { // it may hold the ledger's only access key
			return fmt.Errorf("%s holds the access key from an earlier attempt, which the ledger may have accepted; if "+
				"scribe key list works with it, rename the file and use it, otherwise remove it", humanize.Key(pending.Path))
		}
		if err := pending.Replace(userfile.Private, userfile.Bytes([]byte(secret+"\n"))); err != nil {
			return explainUnsavedKey(pending.Path, err)
		}
	}
	k, rights, err := register(secret)
	unknown := errors.As(err, new(*client.OutcomeUnknownError))
	switch {
	case err != nil && !unknown:
		if to.file != "" {
			err = errors.Join(err, os.Remove(pending.Path))
		}
		return err
	case unknown && to.file != "":
		return fmt.Errorf("%w; if scribe key list works with the access key in %s, the key was created", err,
			humanize.Key(pending.Path))
	case unknown:
		if _, printed := fmt.Fprintln(out.stdout, secret); printed != nil {
			return errors.Join(err, printed)
		}
		return fmt.Errorf("%w; if scribe key list works with the printed access key, the key was created", err)
	case to.file != "":
		if err := pending.MoveTo(target); err != nil {
			holder := pending.Path
			if checkNotExists(holder) == nil { // Only the sync has failed.
				holder = to.file
			}
			return fmt.Errorf("%w: the access key is in %s", err, humanize.Key(holder))
		}
		return out.printResult(struct {
			client.AccessKey
			File string `json:"key_file"`
		}{k, to.file}, "%s: %s; the key is in %s", k.Name, rights, humanize.Key(to.file))
	}
	if err := out.printNewKey(k, rights, secret); err != nil { // for example, a full disk or a closed pipe
		file := k.Name + ".key"
		if writeSecret(file, secret) == nil {
			return fmt.Errorf("%w; the access key was written to %s instead", err, humanize.Key(file))
		}
		return fmt.Errorf("%w: the access key was created, but its secret is lost; rotate or revoke it", err)
	}
	return nil
}

// printNewKey prints a secret, on its own for scripts or with its permissions on a terminal.
func (pr *printer) printNewKey(k client.AccessKey, rights, secret string) error {
	switch {
	case pr.json:
		return pr.printResult(struct {
			client.AccessKey
			Key string `json:"key"`
		}{k, secret}, "")
	case pr.isTerminal(pr.stdout):
		return pr.printResult(nil, "%s: %s. The key is shown only once:\n%s", k.Name, rights, secret)
	}
	return pr.printResult(nil, "%s", secret)
}

// checkNotExists returns an error if the file exists, because it may hold another key.
func checkNotExists(name string) error {
	if _, err := os.Lstat(name); err == nil {
		return fmt.Errorf("%s already exists; specify another file, or remove it", humanize.Key(name))
	}
	return nil
}

// writeSecret writes a secret to a file, which must not exist.
func writeSecret(name, secret string) error {
	target, err := userfile.ResolvePrivate(name)
	if err != nil {
		return explainUnsavedKey(name, err)
	}
	if err := checkNotExists(name); err != nil {
		return err
	}
	return explainUnsavedKey(name, target.Replace(userfile.Private, userfile.Bytes([]byte(secret+"\n"))))
}

// explainUnsavedKey names the key's file in err, instead of a temporary file. err may be nil.
func explainUnsavedKey(name string, err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("cannot save the key to %s: %w", humanize.Key(name), path.Err)
	}
	return err
}
