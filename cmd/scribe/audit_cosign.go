package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/witness"
)

func (ac *auditCmd) newKeygenCommand() *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use:   "keygen NAME --to FILE",
		Short: "Make the key with which an auditor confirms what it has checked",
		Long: `Keygen writes a private key for scribe audit --cosign to a new file, and prints
the public key. Give the public key to those who rely on the audit.`,
		Example: `  scribe audit keygen example.com --to auditor-signing.key > auditor.pub`,
		Args:    cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&to, "to", "", "write the private key to `FILE`, which must not exist")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		key, err := witness.NewAuditor(args[0], rand.Reader)
		if err != nil {
			return &usageError{err.Error()}
		} else if to == "" {
			return &usageError{"--to FILE is required, for the private key"}
		}
		ac.exit.started = true
		target, err := userfile.ResolvePrivate(to)
		if err != nil {
			return err
		}
		if err := target.Create(userfile.Bytes([]byte(key.Secret() + "\n"))); err != nil {
			return err
		}
		if ac.out.json {
			return json.NewEncoder(ac.out.stdout).Encode(map[string]string{"auditor": key.Verifier()})
		}
		_, err = fmt.Fprintln(ac.out.stdout, key.Verifier())
		return err
	}
	return cmd
}

// checkCosign returns an error if --cosign is combined with flags under which an audit cannot
// confirm.
func (f *auditFlags) checkCosign() error {
	switch {
	case f.cosign == "":
		return nil
	case f.noValues:
		return &usageError{"--cosign cannot be combined with --no-values, which skips checks"}
	case f.state == "":
		return &usageError{"--cosign requires --state, which keeps the findings that forbid a confirmation"}
	}
	return nil
}

// A cosigner publishes an auditor's confirmations. The zero value, for an audit without --cosign,
// publishes none.
type cosigner struct {
	key    *witness.Auditor
	ledger *client.Client
}

func (ac *auditCmd) openCosigner(policy *witness.Policy) (cosigner, error) {
	if _, err := witness.ParseAuditor(ac.flags.cosign); err == nil {
		return cosigner{}, &usageError{"--cosign expects the path of a key file, but got a private key"}
	}
	secret, err := readLimited(ac.flags.cosign, maxSettingsBytes)
	if err != nil {
		return cosigner{}, fmt.Errorf("--cosign: %w", err)
	}
	key, err := witness.ParseAuditor(plaintext.Decode(secret))
	if err != nil {
		return cosigner{}, fmt.Errorf("--cosign: %w", err)
	}
	if policy != nil && policy.HasKey(key.Verifier()) {
		// A witness cosigns without an audit, and its cosignatures would pass for confirmations.
		return cosigner{}, &usageError{"the key of --cosign is a witness's in --policy; make another with scribe audit keygen"}
	}
	ledger, err := ac.conn.newClient(client.Options{})
	if err != nil {
		return cosigner{}, err
	}
	return cosigner{key: key, ledger: ledger}, nil
}

// confirm cosigns and publishes the checkpoint of r, if c has a key and the audit allows it.
// internal/admin/audit/confirm.go makes that decision.
func (c cosigner) confirm(ctx context.Context, r *audit.Report) error {
	if c.key == nil || !r.Confirmable {
		return nil
	}
	if err := c.publish(ctx, r.Note); err != nil {
		return fmt.Errorf("the first %d entries pass the audit, but publishing the confirmation failed: %w", r.Checkpoint.Size, err)
	}
	r.ConfirmedBy = c.key.Verifier()
	return nil
}

// publish cosigns a checkpoint and sends it to the ledger.
func (c cosigner) publish(ctx context.Context, checkpoint string) error {
	cosigned, err := c.key.Cosign(checkpoint, time.Now())
	if err != nil {
		return err
	}
	return c.ledger.PublishAudit(ctx, c.key.Verifier(), cosigned)
}
