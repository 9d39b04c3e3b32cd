package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/tlog"
)

// verifying is what scribe verify was told.
type verifying struct {
	seq, value, state     string
	keys                  []string
	save, saveValue, file string
	policy                string
	latest                bool
	span                  client.CompleteOptions
	o                     client.VerifyOptions
}

// verifyCmd implements scribe verify.
type verifyCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	cmd   *cobra.Command
	flags verifying
}

func newVerifyCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	vc := &verifyCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "verify KEY | --prefix PREFIX | --proof FILE",
		Short: "Check that a version is in the ledger, with the client's own code",
		Long: `Verify fetches the proof of the newest version of KEY, or of the one with --seq, and checks it step by step
without trusting what the server says of it: the record, the value's hash, the leaf, its place in the ledger tree and,
once sealed, in its segment tree.

That alone shows an answer that agrees with itself. These tie it to the ledger, best together:

--key says whose signature the checkpoint must have: a verifier key, or a file with it. Get it from the ledger's operator,
or once from scribe checkpoint --key. When the ledger has changed its key, and the one given says so, its successor counts.

--policy FILE wants witnesses to have cosigned the checkpoint, who see to it that everybody is shown one ledger: a C2SP tlog-policy
file, in which the ledger's key may stand, too.

--state FILE keeps the newest checkpoint ever seen in FILE, and every later one must continue it: from then on no entry below
it can have been changed or dropped unnoticed. The first checkpoint is trusted, so keep the file. Several commands may
use it at a time; beside it stands a lock, FILE.lock.

--latest proves which version of KEY is the newest, or that it has none. --prefix, --start and --end prove the same of all
keys in a range, and list the live ones; --prefix '' is the whole ledger. The last line says among how many entries that holds.
Both rely on the segment roots that the ledger has signed, which scribe audit checks. An absence that is proven is exit status 0.

--save FILE writes a portable proof (C2SP tlog-proof), with who wrote what and when. It needs no server: anybody checks it with
--proof FILE and --key, in ten years, too. An old proof takes the key of its time. The value is not in it: --save-value FILE
writes that, and --value @FILE checks it.

Exit status with --key, --policy or --proof: 5 when something does not hold, 1 when it could not be checked.`,
		Example: `  scribe verify greeting
  scribe checkpoint --key > ledger.key
  scribe verify greeting --key ledger.key --state ledger.checkpoint
  scribe verify greeting --key ledger.key --save greeting.tlog-proof --save-value greeting.txt
  scribe verify --proof greeting.tlog-proof --key ledger.key --value @greeting.txt
  scribe verify greeting --key ledger.key --latest
  scribe verify --prefix orders/ --key ledger.key
  scribe verify greeting --seq 0 --no-value --json
  scribe verify greeting --bucket s3://archive/ledger --state ledger.checkpoint`,
		Args: func(cmd *cobra.Command, args []string) error {
			if ofRange(cmd) {
				return cobra.ExactArgs(0)(cmd, args)
			}
			if vc.flags.file != "" {
				return cobra.MaximumNArgs(1)(cmd, args)
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
	}
	vc.cmd = cmd
	f := cmd.Flags()
	f.StringVar(&vc.flags.seq, "seq", "", "the version with this seq, not the newest")
	f.StringArrayVar(&vc.flags.keys, "key", nil, "the ledger's `VERIFIER_OR_FILE`: a verifier key, or a file with some; can be repeated")
	f.StringVar(&vc.flags.policy, "policy", "", "the `FILE` that says which witnesses must have cosigned")
	f.StringVar(&vc.flags.state, "state", "", "keep the newest checkpoint seen in `FILE`")
	f.StringVar(&vc.flags.value, "value", "", "the value it must have, not read from the server: `VALUE`, - or @FILE")
	f.BoolVar(&vc.flags.o.NoValue, "no-value", false, "do not read the value to check its hash")
	f.StringVar(&vc.flags.save, "save", "", "write a portable proof to `FILE`, best named .tlog-proof")
	f.StringVar(&vc.flags.saveValue, "save-value", "", "write the value that was checked to `FILE`")
	f.StringVar(&vc.flags.file, "proof", "", "check the portable proof in `FILE`, with no server")
	cmd.MarkFlagsMutuallyExclusive("value", "no-value")
	cmd.MarkFlagsMutuallyExclusive("save-value", "no-value")
	run.withClientOrArchive(cmd, vc.run)
	vc.flags.newestFlags(cmd)
	for _, flag := range []string{"seq", "state", "no-value", "save", "save-value", "bucket"} {
		cmd.MarkFlagsMutuallyExclusive("proof", flag)
	}
	online := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if vc.flags.file == "" {
			return online(cmd, args)
		}
		exit.started = true
		vc.flags.o.HasValue = cmd.Flags().Changed("value")
		return vc.verifyFile(args)
	}
	return cmd
}

func (vc *verifyCmd) run(ctx context.Context, c *client.Client, args []string) error {
	vc.flags.o.HasValue = vc.cmd.Flags().Changed("value")
	if ofRange(vc.cmd) {
		return vc.verifyRange(ctx, c)
	}
	return vc.verifyKey(ctx, c, args[0])
}

func (vc *verifyCmd) verifyKey(ctx context.Context, c *client.Client, key string) (err error) {
	if vc.flags.o.Seq, err = optionalSeq("--seq", vc.flags.seq); err != nil {
		return err
	}
	if vc.flags.o.HasValue {
		if vc.flags.o.Value, err = vc.env.awaitValue([]string{vc.flags.value}); err != nil {
			return err
		}
	}
	known, err := configureTrust(vc.env, vc.exit, c, &vc.flags)
	if err != nil {
		return err
	}
	if vc.flags.latest {
		return vc.verifyLatest(ctx, c, key, known)
	}
	e, err := c.Verify(ctx, key, vc.flags.o)
	if err == nil && vc.flags.state != "" {
		err = keepState(ctx, vc.env.fs, vc.flags.state, c, known)
	}
	if err == nil {
		err = vc.flags.keep(e)
	}
	printed := vc.printEvidence(key, e, err == nil)
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(key), err)
	}
	return printed
}

// bind gives the client what it is to check against: keys, policy, and the checkpoint of the state file, which it returns.
func configureTrust(env *environment, exit *exitPolicy, c *client.Client, v *verifying) (known tlog.Checkpoint, err error) {
	keys, policy, err := loadTrust(env, exit, v.keys, v.policy)
	if err != nil {
		return known, err
	}
	if err := c.SetVerifiers(keys...); err != nil {
		return known, err
	}
	if policy != nil {
		c.SetPolicy(policy)
	}
	if v.state != "" {
		known, err = readState(env.fs, v.state)
		c.SetPin(known)
	}
	return known, err
}

// keep writes what was proven to the files that it was to be saved in.
func (v *verifying) keep(e *client.Evidence) error {
	if v.save != "" {
		text, err := e.Portable()
		if err != nil {
			return fmt.Errorf("no proof is saved: %w", err)
		}
		if err := writeOutput(v.save, []byte(text)); err != nil {
			return err
		}
	}
	if v.saveValue == "" {
		return nil
	}
	if !e.ValueChecked {
		return fmt.Errorf("no value is saved: entry %d is a delete", e.Record.Seq)
	}
	return writeOutput(v.saveValue, e.Value)
}

// verifyFile checks a portable proof without a server.
func (vc *verifyCmd) verifyFile(args []string) error {
	keys, policy, err := loadTrust(vc.env, vc.exit, vc.flags.keys, vc.flags.policy)
	if err != nil {
		return err
	}
	if len(keys) == 0 {
		return &usageError{"--proof needs --key: a proof shows what the ledger with that key has signed"}
	}
	text, err := vc.env.awaitText(vc.flags.file, tlog.MaxProofBytes)
	if err != nil {
		return err
	}
	e, err := client.CheckPortable(text, keys...)
	if err == nil && policy != nil {
		err = e.CheckPolicy(policy, keys...)
	}
	if err == nil && len(args) > 0 && string(e.Record.Key) != args[0] {
		err = &client.ProofError{Step: "record", Err: fmt.Errorf("it is of the key %s, not %s", humanize.Key(string(e.Record.Key)), humanize.Key(args[0]))}
	}
	if err == nil && vc.flags.o.HasValue {
		var value []byte
		if value, err = vc.env.awaitValue([]string{vc.flags.value}); err == nil {
			err = e.CheckValue(value)
		}
	}
	printed := vc.printEvidence(string(e.Record.Key), e, err == nil)
	if err != nil {
		return fmt.Errorf("%s: %w", vc.flags.file, err)
	}
	return printed
}
