package main

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/forward"
	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// forwardCmd implements scribe forward.
type forwardCmd struct {
	env  *environment
	conn *connector
	out  *printer
	exit *exitPolicy

	opts       forward.Options
	url        string
	timeout    time.Duration
	caFile     string
	headerFile string
	metrics    string
	trust      trustFlags
}

func newForwardCommand(env *environment, conn *connector, out *printer, exit *exitPolicy) *cobra.Command {
	fc := &forwardCmd{env: env, conn: conn, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "forward [PREFIX]",
		Short: "Post verified entries and erasures to an HTTP endpoint",
		Long: `Forward posts each put, delete, erasure and expiry to --to as a line of JSON, in
seq order and at least once, until it is stopped. Every entry is proven first.
Receivers drop duplicates by a line's id.

It saves its position only after the receiver has responded with 2xx, and repeats
a batch until then. It waits for a ledger or a receiver that is down, and fails if
a restore or failover has lost an entry that it has forwarded.

After a 400, 413 or 422, it delivers the lines before the rejected one, logs that
line's id, and keeps repeating that line. To omit it, start again with --skip ID.

It sends no subject's name, and omits values that have a subject unless
--subject-values is given. It logs to standard error. After SIGTERM, it finishes
the request in progress and exits.`,
		Example: `  scribe checkpoint --verifier-key > ledger.pub
  scribe forward orders/ --to http://127.0.0.1:4195/scribe --position orders.position --verifier-key ledger.pub`,
		Args:        checkPrefixArgument,
		Annotations: map[string]string{logFormatKey: logAsJSON},
		// runner.withClient would give all requests one start time, as if they were one call.
		RunE: func(cmd *cobra.Command, args []string) error { return fc.run(cmd.Context(), args) },
	}

	flags := cmd.Flags()
	flags.StringVar(&fc.opts.Prefix, "prefix", "", "include only keys with this prefix")
	flags.StringVar(&fc.url, "to", "", "`URL` of the receiver (required)")
	flags.StringVar(&fc.opts.PositionFile, "position", "", "keep the position of the last accepted line in `FILE` (required)")
	flags.Var(positionFlag{&fc.opts.After}, "after", "if there is no position file yet, begin after this `POSITION` (default start)")
	flags.Var(positionFlag{&fc.opts.Skip}, "skip", "omit the line with this `ID` if the receiver does not accept it")
	flags.DurationVar(&fc.timeout, "to-timeout", forward.DefaultTimeout, "how long to wait for the receiver's response, plus 10s for each MB")
	flags.BoolVar(&fc.opts.SubjectValues, "subject-values", false, "also send values that have a subject, which the receiver must then erase")
	flags.StringVar(&fc.headerFile, "header-file", "", "send the headers in `FILE`, one \"Name: value\" per line; changes take effect")
	flags.StringVar(&fc.caFile, "to-ca-file", "", "PEM `FILE` with the CA of the receiver's certificate (default the system CAs)")
	flags.StringVar(&fc.metrics, "metrics", "", "serve Prometheus metrics at `ADDRESS`: 127.0.0.1:9102, or :9102 for anyone who can connect")
	fc.trust.addFlags(cmd)
	return cmd
}

func (fc *forwardCmd) run(ctx context.Context, args []string) (err error) {
	fc.exit.started = true
	fc.opts.Prefix, err = resolvePrefix(fc.opts.Prefix, args)
	if err != nil {
		return err
	}
	if err := fc.checkFlags(); err != nil {
		return err
	}

	fc.opts.Logger = slog.New(slog.NewJSONHandler(fc.env.stderr, nil))
	fc.opts.Receiver, err = fc.newReceiver()
	if err != nil {
		return err
	}

	c, err := fc.conn.newClient(client.Options{})
	if err != nil {
		return err
	}
	defer c.CloseIdleConnections()

	if err := fc.trust.apply(fc.env, fc.exit, c); err != nil {
		return err
	}
	if len(c.Verifiers()) == 0 {
		return &usageError{"forward requires --verifier-key"}
	}

	return fc.forward(ctx, c)
}

func (fc *forwardCmd) checkFlags() error {
	if fc.url == "" || fc.opts.PositionFile == "" {
		return &usageError{"forward requires --to and --position"}
	}

	if fc.timeout <= 0 {
		return &usageError{"--to-timeout must be positive, such as 6m"}
	}

	// The client would wait for the lock that the forwarder holds.
	if filepath.Clean(fc.opts.PositionFile) == filepath.Clean(fc.trust.state) {
		return &usageError{"--position and --state must name different files"}
	}

	if fc.metrics == "" {
		return nil
	}
	return checkMetricsAddress(fc.metrics)
}

func (fc *forwardCmd) newReceiver() (_ *forward.Receiver, err error) {
	o := forward.ReceiverOptions{URL: fc.url, Timeout: fc.timeout}
	if fc.caFile != "" {
		o.TLS, err = certs.ClientConfig(certs.Files{CA: fc.caFile})
		if err != nil {
			return nil, fmt.Errorf("--to-ca-file: %w", err)
		}
	}
	if fc.headerFile != "" {
		o.Header, err = fc.followHeaderFile()
		if err != nil {
			return nil, fmt.Errorf("--header-file %s: %w", fc.headerFile, err)
		}
	}

	receiver, err := forward.NewReceiver(o)
	if err != nil {
		return nil, &usageError{"--to: " + err.Error()}
	}
	return receiver, nil
}

// followHeaderFile returns the source of the receiver's headers, so that a token can be rotated.
func (fc *forwardCmd) followHeaderFile() (func(reread bool) http.Header, error) {
	initial, err := fc.env.awaitText(fc.headerFile, forward.MaxHeaderBytes)
	if err != nil {
		return nil, err
	}

	read := func() (string, error) { return readText(fc.headerFile, forward.MaxHeaderBytes) }
	if reload.IsStream(fc.headerFile) {
		read = func() (string, error) { return initial, nil }
	}
	report := func(err error) {
		if err != nil {
			fc.opts.Logger.Warn("keeping the current headers, because --header-file is invalid", "error", err)
		}
	}

	header, err := reload.NewValue(initial, read, forward.ParseHeader, report)
	if err != nil {
		return nil, err
	}
	return header.Get, nil
}

func (fc *forwardCmd) forward(ctx context.Context, c *client.Client) error {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		logflow.NewDroppedMetric(fc.env.log.countDropped))

	fc.opts.Metrics = registry
	fc.opts.SignedAnswers = fc.trust.acceptsSigned
	fc.opts.IsUnavailable = func(err error) bool { return detailedExitCode(err) == exitUnavailable }
	forwarder, err := forward.Open(c, fc.opts)
	if err != nil {
		return err
	}
	defer forwarder.Close()

	if fc.metrics != "" {
		address, end, err := serveMetrics(fc.metrics, registry)
		if err != nil {
			return err
		}
		defer end()
		fc.opts.Logger.Info("serving metrics", "url", "http://"+address+"/metrics")
	}

	fc.out.status.end() // A silent forwarder is idle.
	fc.env.drainTime.Store(int64(forward.DrainTime))
	return forwarder.Run(ctx)
}
