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

// command gives a cobra command its body.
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

// reading is command for one that reads, from a node or from an archive.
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
			return &usageError{"--bucket reads without a server, and --endpoint names one: give one of them"}
		}
		rn.exit.started, rn.exit.offline = true, true
		store, err := rn.env.openBucket(*bucket)
		if err != nil {
			return err
		}
		err = withArchive(cmd.Context(), store, func(c *client.Client) error { return body(cmd.Context(), c, args) })
		return errors.Join(err, objopen.Close(store))
	}
	return cmd
}

// local gives its body to a command that asks no node.
func (rn *runner) withoutClient(cmd *cobra.Command, body func(args []string) error) *cobra.Command {
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		rn.exit.started = true
		return body(args)
	}
	return cmd
}
