package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// destination is where a new key goes.
type destination struct {
	file     string // empty for standard output
	replaces bool   // the file may be there: it has the key before this one
}

func (d *destination) flag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&d.file, "to", "", "write the key to `FILE`, which only you can read, and do not print it")
}

// pending is where the key stands until the ledger has taken it.
func (d *destination) pending() string { return d.file + ".new" }

// handOut draws a secret, has the ledger take it, and gives it to whoever runs the command. Nobody else has it, and the first key of a
// ledger closes it for good: so it is written down before the ledger is asked, and given out unless the ledger has surely refused it.
func issueKey(env *environment, out *printer, to destination, ask func(secret string) (key client.AccessKey, rights string, err error)) error {
	secret := client.DrawSecret()
	if to.file != "" {
		if err := isFree(to.file); err != nil && !to.replaces {
			return err
		}
		if isFree(to.pending()) != nil { // it may hold the only key of the ledger
			return fmt.Errorf("%s holds the key of an earlier attempt, which the ledger may have taken; if scribe key list works with it, "+
				"rename the file and use it, else remove it", humanize.Key(to.pending()))
		}
		if err := env.writeSecret(to.pending(), secret); err != nil {
			return err
		}
	}
	k, rights, err := ask(secret)
	unknown := errors.As(err, new(*client.OutcomeUnknownError))
	switch {
	case err != nil && !unknown:
		if to.file != "" {
			err = errors.Join(err, env.fs.Remove(to.pending()))
		}
		return err
	case unknown && to.file != "":
		return fmt.Errorf("%w; if scribe key list works with the key in %s, it was made", err, humanize.Key(to.pending()))
	case unknown:
		if _, printed := fmt.Fprintln(out.stdout, secret); printed != nil {
			return errors.Join(err, printed)
		}
		return fmt.Errorf("%w; if scribe key list works with the key that was printed, it was made", err)
	case to.file != "":
		if err := env.fs.Rename(to.pending(), to.file); err != nil {
			return fmt.Errorf("%w: the key is in %s", err, humanize.Key(to.pending()))
		}
		return out.printResult(struct {
			client.AccessKey
			File string `json:"key_file"`
		}{k, to.file}, "%s: %s; the key is in %s", k.Name, rights, humanize.Key(to.file))
	}
	if err := out.printNewKey(k, rights, secret); err != nil { // a full disk, or a pipe that nobody reads
		file := k.Name + ".key"
		if isFree(file) == nil && env.writeSecret(file, secret) == nil {
			return fmt.Errorf("%w; the key is in %s instead", err, humanize.Key(file))
		}
		return fmt.Errorf("%w: the key is there, and is lost: rotate it, or revoke it", err)
	}
	return nil
}

// show prints a key: alone, for scripts, or with what it is for.
func (pr *printer) printNewKey(k client.AccessKey, rights, secret string) error {
	switch {
	case pr.json:
		return pr.printResult(struct {
			client.AccessKey
			Key string `json:"key"`
		}{k, secret}, "")
	case pr.isTerminal(pr.stdout):
		return pr.printResult(nil, "%s: %s. The key is shown this once:\n%s", k.Name, rights, secret)
	}
	return pr.printResult(nil, "%s", secret)
}

// isFree refuses a name that a file has: it may hold another key.
func isFree(name string) error {
	if _, err := os.Lstat(name); err == nil {
		return fmt.Errorf("%s is there already: name another file, or remove it", humanize.Key(name))
	}
	return nil
}

// keep writes a secret to a new file.
func (env *environment) writeSecret(name, secret string) error {
	err := writeFile(env.fs, name, []byte(secret+"\n"))
	var path *fs.PathError
	if errors.As(err, &path) {
		return fmt.Errorf("cannot keep the key in %s: %w", humanize.Key(name), path.Err)
	}
	return err
}
