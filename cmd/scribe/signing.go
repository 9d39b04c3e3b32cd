package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/sign"
)

func newSigningCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "signing",
		Short: "Make and replace the key that signs the ledger's checkpoints",
		Long: `Signing manages the ledger's own key, by which anybody verifies its checkpoints and proofs. A new ledger makes one by itself, and
scribe checkpoint --key shows its public part. The keys that let people in are those of scribe key.`,
		Example: `  scribe signing keygen example.com/ledger signing.key
  scribe signing rotate --overlap 30d`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newSigningKeygenCommand(env, out, exit), newSigningRotateCommand(run, env, out))
	return cmd
}

// signingKeygenCmd implements scribe signing keygen.
type signingKeygenCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy
}

func newSigningKeygenCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	sc := &signingKeygenCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "keygen ORIGIN FILE",
		Short: "Write a private key to a file, and print the public one",
		Long: `Keygen writes a new private key to a file that only you can read. ORIGIN is the ledger's name in its checkpoints, such as
example.com/ledger; of a ledger that exists it is the first line of scribe checkpoint.

No ledger is asked. A new one takes the key, and its origin, from --signing-key-file; one that has a key, by scribe signing rotate --to.`,
		Example: `  scribe signing keygen example.com/ledger signing.key > ledger.key
  scribe-node --signing-key-file signing.key`,
		Args: cobra.ExactArgs(2),
	}
	cmd.RunE = sc.run
	return cmd
}

func (sc *signingKeygenCmd) run(_ *cobra.Command, args []string) error {
	key, err := sign.NewKey(args[0], rand.Reader)
	if err != nil {
		return err
	}
	sc.exit.started = true
	if err := isFree(args[1]); err != nil {
		return err
	}
	if err := sc.env.writeSecret(args[1], key.Secret()); err != nil {
		return err
	}
	return sc.out.printResult(struct {
		Key  string `json:"key"`
		File string `json:"key_file"`
	}{key.Verifier(), args[1]}, "%s", key.Verifier())
}

// signingRotateCmd implements scribe signing rotate.
type signingRotateCmd struct {
	env *environment
	out *printer

	request client.SigningRotation
	overlap string
	to      string
}

func newSigningRotateCommand(run *runner, env *environment, out *printer) *cobra.Command {
	sc := &signingRotateCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Give the ledger a new key, and print its public part",
		Long: `Rotate has a new key sign the ledger's checkpoints. The old one signs the change, so that clients follow by themselves, and signs beside
the new one for the overlap. The origin stays, and the change is an entry of the ledger. Keep the old public key: old proofs take it.

The node that is asked must have the old private key, and makes the new one. With --to it takes one that is in its signing.key_file.

After a leak, use --overlap 0s and give clients the new key yourself: whoever has the old one can lead them elsewhere.
--lost is for when no copy of the old key is left. The ledger states that, and no client follows by itself.`,
		Example: `  scribe signing rotate --overlap 30d > new.key
  scribe signing rotate --overlap 0s`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringVar(&sc.overlap, "overlap", "24h", overlapUsage)
	cmd.Flags().StringVar(&sc.to, "to", "", "the new public key, a `VERIFIER_OR_FILE`, whose private part the node has")
	cmd.Flags().BoolVar(&sc.request.Lost, "lost", false, "all copies of the old private key are lost")
	cmd.MarkFlagsMutuallyExclusive("overlap", "lost")
	return run.withClient(cmd, sc.run)
}

func (sc *signingRotateCmd) run(ctx context.Context, c *client.Client, _ []string) (err error) {
	if sc.request.Overlap, err = parseOverlap(sc.overlap); err != nil {
		return err
	}
	if sc.to != "" {
		keys, err := sc.env.loadVerifiers("--to", sc.to)
		if err != nil {
			return err
		}
		if len(keys) != 1 {
			return &usageError{fmt.Sprintf("--to takes one public key, not %d", len(keys))}
		}
		sc.request.Key = keys[0]
	}
	made, err := c.RotateSigningKey(ctx, sc.request)
	if errors.As(err, new(*client.OutcomeUnknownError)) {
		return fmt.Errorf("%w; scribe checkpoint --key shows whether the key has changed", err)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(sc.env.stderr, "entry %d states the new key; the one before ends %s\n", made.Seq, when(made.PreviousExpires, "now"))
	return sc.out.printResult(made, "%s", made.Key)
}
