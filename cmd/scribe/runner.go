package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
)

// runner connects a cobra command to its body. It opens the client or archive that the body needs,
// and records that the command line has been accepted.
type runner struct {
	env  *environment
	conn *connector
	exit *exitPolicy
}

// withClient makes cmd call body with a client for the ledger.
func (rn *runner) withClient(cmd *cobra.Command, body func(ctx context.Context, c *client.Client, args []string) error,
) *cobra.Command {
	return rn.withClientOptions(cmd, client.Options{}, body)
}

func (rn *runner) withClientOptions(cmd *cobra.Command, o client.Options,
	body func(ctx context.Context, c *client.Client, args []string) error) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := rn.conn.newClient(o)
		if err != nil {
			rn.exit.started = true
			return err
		}
		defer c.CloseIdleConnections()
		rn.exit.started = true
		return body(cmd.Context(), c, args)
	}
	return cmd
}

// withClientOrArchive is like withClient, but adds --bucket for reading from an archive instead of
// a node.
func (rn *runner) withClientOrArchive(cmd *cobra.Command, body func(ctx context.Context, c *client.Client, args []string) error,
) *cobra.Command {
	cmd = rn.withClient(cmd, body)
	fromNode := cmd.RunE
	bucket := cmd.Flags().String("bucket", "", bucketHelp)
	cmd.Long += bucketNote
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *bucket == "" {
			return fromNode(cmd, args)
		}
		if cmd.Flags().Changed("endpoint") {
			return &usageError{"--endpoint cannot be combined with --bucket, which reads without a server"}
		}
		rn.exit.started, rn.exit.offline = true, true
		store, err := rn.env.openBucket(*bucket)
		if err != nil {
			return err
		}
		keys, err := rn.env.openKeyStore(cmd.Context(), *bucket, store)
		if err == nil {
			err = rn.env.withArchive(cmd.Context(), store, keys, func(c *client.Client) error { return body(cmd.Context(), c, args) })
		}
		return errors.Join(err, objopen.Close(store))
	}
	return cmd
}

// withoutClient makes cmd call body, for a command that contacts no node.
func (rn *runner) withoutClient(cmd *cobra.Command, body func(args []string) error) *cobra.Command {
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		rn.exit.started = true
		return body(args)
	}
	return cmd
}
