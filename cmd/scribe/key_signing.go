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
		Short: "Generate and rotate the key that signs checkpoints",
		Long: `Signing manages the ledger's signing key, whose public part lets anyone verify
checkpoints and proofs. A new ledger generates one automatically, and scribe
checkpoint --verifier-key shows its public part. To manage access keys, use scribe key.`,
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
		Short: "Write a new signing key to a file and print its verifier key",
		Long: `Keygen writes a new private signing key to a file that only you can read. ORIGIN
is the ledger's name in its checkpoints, such as example.com/ledger. For an
existing ledger, it is the first line of scribe checkpoint.

Keygen does not contact a ledger. A new ledger takes the key and its origin from
--signing-key-file. A ledger that already has a key switches to it with scribe
signing rotate --to.`,
		Example: `  scribe signing keygen example.com/ledger signing.key > ledger.pub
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
	if err := writeSecret(args[1], key.Secret()); err != nil {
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
		Short: "Replace the signing key and print the new verifier key",
		Long: `Rotate switches the ledger to a new signing key. The old key signs the change,
so that clients follow automatically, and also signs checkpoints during the
overlap period. The origin stays the same, and the change is recorded as a
ledger entry. Keep the old verifier key, because old proofs require it.

The queried node must have the old private key, and generates the new one. With
--to, it uses a key from its signing.key_file instead.

After a leak, use --overlap 0s and give clients the new key yourself, because
anyone who has the old key can direct them to a different one.

Use --lost if no copy of the old key remains. The ledger records this, and
clients do not follow automatically.`,
		Example: `  scribe signing rotate --overlap 30d > new.pub
  scribe signing rotate --overlap 0s`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringVar(&sc.overlap, "overlap", "24h", overlapUsage)
	cmd.Flags().StringVar(&sc.to, "to", "", "`VERIFIER_OR_FILE` of the new key, whose private part the node already has")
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
			return &usageError{fmt.Sprintf("--to requires exactly one verifier key, but got %d", len(keys))}
		}
		sc.request.Key = keys[0]
	}
	made, err := c.RotateSigningKey(ctx, sc.request)
	if errors.As(err, new(*client.OutcomeUnknownError)) {
		return fmt.Errorf("%w; scribe checkpoint --verifier-key shows whether the key has changed", err)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(sc.env.stderr, "entry %d records the new key; the previous key expires %s\n", made.Seq,
		formatTime(made.PreviousExpires, "now"))
	return sc.out.printResult(made, "%s", made.Key)
}
