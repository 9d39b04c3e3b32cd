package main

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/server/gateway"
)

// Garbage collection of the gateway, unless GOGC or GOMEMLIMIT is set. Its live heap is usually small, so
// the default would collect many times a second. The limit leaves room for the program's code in 128 MB.
const (
	gatewayGCPercent   = 400
	gatewayMemoryLimit = 64 << 20
)

// gatewayCmd implements scribe gateway.
type gatewayCmd struct {
	env  *environment
	conn *connector
	out  *printer
	exit *exitPolicy

	listen  string
	isProbe bool
	opts    gateway.Options
	trust   trustFlags
}

func newGatewayCommand(env *environment, conn *connector, out *printer, exit *exitPolicy) *cobra.Command {
	gc := &gatewayCmd{env: env, conn: conn, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "gateway",
		Short: "Serve verified calls as JSON to an application on this machine",
		Long: `Gateway gives programs in any language verified transfers, batches and reads. It
listens only on loopback, and requires --verifier-key and --state. If it has an
access key, callers must send that same access key as a bearer token.

GET /openapi.yaml describes the calls. /healthz, /readyz and /metrics are for
monitoring. Each call is logged to standard error. After SIGTERM, the gateway
finishes the calls in progress and exits.`,
		Example: `  scribe checkpoint --verifier-key > ledger.pub
  scribe gateway --verifier-key ledger.pub --state app.trust --listen 127.0.0.1:0
  scribe gateway --verifier-key ledger.pub --state app.trust --access-key-file app.key
  scribe gateway --probe`,
		Args:        cobra.NoArgs,
		Annotations: map[string]string{logFormatKey: logAsJSON},
		// runner.withClient would give all calls one start time, so that an old rejection canceled them.
		RunE: func(cmd *cobra.Command, _ []string) error { return gc.run(cmd.Context()) },
	}
	flags := cmd.Flags()
	flags.StringVar(&gc.listen, "listen", "127.0.0.1:8100", "loopback `ADDRESS` to listen on; port 0 selects a free port")
	flags.BoolVar(&gc.isProbe, "probe", false, "only check that the gateway at --listen is ready")
	flags.IntVar(&gc.opts.MaxCalls, "max-calls", gateway.DefaultMaxCalls, "reject calls with 503 while this many are in progress")
	flags.DurationVar(&gc.opts.CallTimeout, "call-timeout", gateway.DefaultCallTimeout, "time limit of a call, including its retries")
	gc.trust.addFlags(cmd)
	return cmd
}

func (gc *gatewayCmd) run(ctx context.Context) error {
	gc.exit.started = true
	address, err := netip.ParseAddrPort(strings.Replace(gc.listen, "localhost:", "127.0.0.1:", 1))
	if err != nil || !address.Addr().IsLoopback() {
		return &usageError{"--listen must be a loopback address such as 127.0.0.1:8100, because a network could alter the verified results"}
	}
	if gc.isProbe {
		return gateway.Probe(ctx, address)
	}
	hasVerifier := len(gc.trust.keys) > 0 || gc.trust.policy != ""
	if !hasVerifier || gc.trust.state == "" {
		return &usageError{"gateway requires --verifier-key and --state"}
	}
	if gc.opts.MaxCalls <= 0 || gc.opts.CallTimeout <= 0 {
		return &usageError{"--max-calls and --call-timeout must be positive"}
	}
	gc.opts.AccessKey, err = gc.followAccessKey()
	if err != nil {
		return err
	}
	// With one source, the client has switched to a new access key by the time that a caller is admitted with it.
	credentials := client.CredentialSource{Key: gc.opts.AccessKey}
	c, err := gc.conn.newClient(client.Options{MaxResponseBytes: gateway.MaxNodeResponseBytes, Credentials: credentials})
	if err != nil {
		return err
	}
	defer c.CloseIdleConnections()
	if err := gc.trust.apply(gc.env, gc.exit, c); err != nil {
		return err
	}
	_ = gateway.PinKeyName(ctx, c) // Serve logs a failure, and keeps trying.
	return gc.serve(ctx, c, address)
}

// followAccessKey returns the source of the access key that callers must present. It returns nil if the
// gateway has no credential, and so can do nothing that its callers could not.
func (gc *gatewayCmd) followAccessKey() (func(reread bool) string, error) {
	r, err := gc.conn.resolveTarget()
	if err != nil {
		return nil, err
	}
	hasCertificate := r.files.Cert != "" || r.saved.CertKey != ""
	if r.key == "" && hasCertificate {
		return nil, &usageError{"gateway requires an access key with a client certificate, because every local process could " +
			"otherwise use that certificate; add --access-key-file"}
	}
	if r.key == "" {
		return nil, nil
	}
	source, err := r.followCredentials(false, gc.conn.noteCredentialChange)
	if err != nil || source.Key != nil {
		return source.Key, err
	}
	return func(bool) string { return r.key }, nil
}

func (gc *gatewayCmd) serve(ctx context.Context, c *client.Client, address netip.AddrPort) error {
	listener, err := net.Listen("tcp", address.String())
	if err != nil {
		return err
	}
	defer listener.Close()
	if gc.env.getenv("GOGC") == "" {
		debug.SetGCPercent(gatewayGCPercent)
	}
	if gc.env.getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(gatewayMemoryLimit)
	}
	gc.env.drainTime.Store(int64(gc.opts.CallTimeout))
	gc.out.status.end()
	base := "http://" + listener.Addr().String()
	if err := gc.out.printResult(map[string]string{"url": base}, "listening on %s", base); err != nil {
		return err
	}
	gc.opts.Logger = slog.New(slog.NewJSONHandler(gc.env.stderr, nil))
	gc.opts.DroppedLogLines = gc.env.log.countDropped
	if gc.trust.answerLog != "" {
		gc.opts.AnswerLogBytes = gc.measureAnswerLog
	}
	return gateway.Serve(ctx, listener, c, gc.opts)
}

// measureAnswerLog returns the size of the answer log, or 0 if it is missing, as between a rotation and
// the next answer.
func (gc *gatewayCmd) measureAnswerLog() int64 {
	info, err := os.Stat(gc.trust.answerLog)
	if err != nil {
		return 0
	}
	return info.Size()
}
