package main

import (
	"context"
	"encoding/json"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// checkpointCmd implements scribe checkpoint.
type checkpointCmd struct {
	out *printer

	key, fingerprint bool
}

func newCheckpointCommand(run *runner, out *printer) *cobra.Command {
	cc := &checkpointCmd{out: out}
	cmd := &cobra.Command{
		Use:   "checkpoint",
		Short: "Show the latest signed checkpoint or the verifier key",
		Long: `Checkpoint prints the ledger's latest signed checkpoint. This is a C2SP signed
note with the ledger's origin, size, root hash and signatures. Compare it with
the checkpoint that others see, or store it where the ledger's operator cannot
change it.

With --verifier-key, it prints the verifier key instead, or one key per line during a key
rotation. The key comes from the server, so compare it with the one that the
ledger's operator has published before you trust it.

With --fingerprint, it prints the SHA-256 of each key, which evidence files show.
Give it to their recipients by another channel than the file.`,
		Example: `  scribe checkpoint
  scribe checkpoint --verifier-key > ledger.pub
  scribe checkpoint --fingerprint
  scribe verify greeting --verifier-key ledger.pub
  scribe checkpoint --json
  scribe checkpoint --bucket s3://archive/ledger`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().BoolVar(&cc.key, "verifier-key", false, "print the ledger's verifier key")
	cmd.Flags().BoolVar(&cc.fingerprint, "fingerprint", false, "print the fingerprint of the ledger's verifier key")
	cmd.MarkFlagsMutuallyExclusive("verifier-key", "fingerprint")
	return run.withClientOrArchive(cmd, cc.run)
}

func (cc *checkpointCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	if cc.key || cc.fingerprint {
		return cc.printVerifiers(ctx, c)
	}
	s, err := c.Checkpoint(ctx)
	if err != nil {
		return err
	}
	if !cc.out.json {
		_, err = io.WriteString(cc.out.stdout, s.Note)
		return err
	}
	return json.NewEncoder(cc.out.stdout).Encode(struct {
		Origin string `json:"origin"`
		Size   uint64 `json:"tree_size"`
		Root   string `json:"root"`
		Note   string `json:"checkpoint"`
	}{s.Origin, s.Size, s.Root.String(), s.Note})
}

func (cc *checkpointCmd) printVerifiers(ctx context.Context, c *client.Client) error {
	keys, err := c.FetchVerifiers(ctx)
	if err != nil {
		return err
	}
	doc := struct {
		Keys         []string `json:"keys"`
		Fingerprints []string `json:"fingerprints,omitempty"`
	}{Keys: keys}
	lines := keys
	if cc.fingerprint {
		for _, key := range keys {
			doc.Fingerprints = append(doc.Fingerprints, client.Fingerprint(key))
		}
		lines = doc.Fingerprints
	}
	return cc.out.printResult(doc, "%s", strings.Join(lines, "\n"))
}
