package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/doctor"
	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// The configuration file and user of a node that was installed from a package.
const (
	packagedConfig = "/etc/scribe/scribe.toml"
	packagedUser   = "scribe"
)

// factCollector gathers the facts that scribe doctor and scribe debug report on.
type factCollector struct {
	env     *environment
	conn    *connector
	where   doctor.Where
	options doctor.Options
}

func newFactCollector(cmd *cobra.Command, env *environment, conn *connector) *factCollector {
	e := &factCollector{env: env, conn: conn, options: doctor.Options{TLSAdvice: tlsHint}}
	cmd.Flags().StringVar(&e.where.ConfigFile, "config", "",
		"configuration `FILE` of the local node (default $SCRIBE_CONFIG, or "+packagedConfig+")")
	cmd.Flags().StringVar(&e.where.Dir, "data-dir", "", "data directory `DIR` of the local node (default from its configuration)")
	cmd.Flags().DurationVar(&e.options.Timeout, "timeout", 5*time.Second,
		"time limit for querying the members, and for the corruption scan")
	return e
}

// findLocalNode fills in the location of the node on this machine, and reports whether there is
// one.
func (env *environment) findLocalNode(w *doctor.Where) bool {
	exists := func(name string) bool {
		_, err := os.Stat(name)
		return !errors.Is(err, fs.ErrNotExist)
	}
	w.Environ, w.ConfigFile = env.environ, cmp.Or(w.ConfigFile, env.getenv("SCRIBE_CONFIG"))
	found := cmp.Or(w.ConfigFile, w.Dir, env.getenv("SCRIBE_DATA_DIR"),
		env.getenv("SCRIBE_NODE_DATA_DIR")) != "" || exists(config.Default().Node.DataDir)
	if !found && exists(packagedConfig) {
		w.ConfigFile, found = packagedConfig, true
	}
	if w.ConfigFile == packagedConfig {
		w.User = packagedUser
	}
	return found
}

// collectFacts reads the local node's files and queries the members.
func (e *factCollector) collectFacts(ctx context.Context) (f doctor.Facts, err error) {
	if e.options.Timeout <= 0 {
		return f, &usageError{"--timeout must be greater than 0"}
	}
	r, err := e.conn.resolveTarget()
	if err != nil {
		return f, err
	}
	if e.options.Client, err = r.clientOptions(client.Options{}); err != nil {
		return f, err
	}
	localNamed := e.where.ConfigFile != "" || e.where.Dir != ""
	if e.env.findLocalNode(&e.where) {
		ctx, cancel := dial.WithTimeout(ctx, e.options.Timeout)
		defer cancel()
		f.Local = doctor.ReadLocal(ctx, e.where)
	}
	// Never send the access key of an explicit or logged-in ledger to addresses found in local
	// files.
	ledgerNamed := cmp.Or(e.conn.endpoint, e.conn.connectionEnv(endpointEnv), r.saved.Key) != "" || len(r.saved.Endpoints) > 0
	endpoints := r.endpoints
	var named []string
	if f.Local != nil && !ledgerNamed {
		endpoints = nil
		for _, url := range f.Local.Endpoints {
			if e.options.Client.TLS != nil {
				url = strings.Replace(url, "http://", "https://", 1)
			}
			endpoints = append(endpoints, url)
			if f.Local.IsOwnEndpoint(url) {
				named = append(named, url)
			}
		}
	}
	if len(endpoints) == 0 {
		endpoints, named = r.namedURLs(), r.namedURLs()
	}
	e.options.CanSendKey = func(url string) bool { return r.canSendKey(url, named...) }
	f.Nodes = doctor.Ask(ctx, endpoints, e.options)
	if ledgerNamed && !localNamed && f.LocalIsForeign() {
		f.Local = nil
	}
	return f, ctx.Err()
}

// doctorCmd implements scribe doctor.
type doctorCmd struct {
	out  *printer
	exit *exitPolicy

	collector *factCollector
}

func newDoctorCommand(run *runner, env *environment, conn *connector, out *printer, exit *exitPolicy) *cobra.Command {
	dc := &doctorCmd{out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose problems and suggest fixes",
		Long: `Doctor queries the health of all members, and reads the configuration,
certificates and data directory of the local node, even if that node is down. It
prints the problems that it finds, most urgent first, each with a remedy and its
section in docs/runbook.md. It changes nothing. A protected ledger requires an
access key with the maintainer role or higher.

Each member also checks that its key service still delivers the master key. That
runs erasure.master_key_command, unless erasure.master_key_probe is off.

Exit status: 0 if there are only notices, 1 for a warning or a critical finding,
2 for a usage error. With --detailed-exit-codes, a critical finding is 6.`,
		Example: `  scribe doctor
  scribe doctor --config /etc/scribe/scribe.toml
  scribe doctor --endpoint http://10.0.0.1:8001,http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	dc.collector = newFactCollector(cmd, env, conn)
	return run.withClient(cmd, dc.run)
}

func (dc *doctorCmd) run(ctx context.Context, _ *client.Client, _ []string) error {
	facts, err := dc.collector.collectFacts(ctx)
	if err != nil {
		return err
	}
	doctor.ProbeKeys(ctx, facts.Nodes, dc.collector.options)
	if err := ctx.Err(); err != nil {
		return err
	}
	report := doctor.Diagnose(facts)
	if dc.out.json {
		err = json.NewEncoder(dc.out.stdout).Encode(report)
	} else {
		_, err = fmt.Fprint(dc.out.stdout, report)
	}
	if err != nil || report.Status < doctor.Warning {
		return err
	}
	failure := &statusError{exitFailure, humanize.Line(report.Findings[0].Problem)}
	if report.Status == doctor.Critical && dc.exit.detailed {
		failure.code = exitUnavailable
	}
	return failure
}

// debugCmd implements scribe debug.
type debugCmd struct {
	env *environment
	out *printer

	collector *factCollector
}

func newDebugCommand(run *runner, env *environment, conn *connector, out *printer) *cobra.Command {
	dc := &debugCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:   "debug [FILE]",
		Short: "Collect logs, metrics, profiles and settings from all members",
		Long: `Debug writes a tar.gz file for a bug report. It contains the findings of scribe
doctor, and the recent log lines, metrics, status, profiles and settings of
every member. It contains no secrets or ledger values, but does contain
addresses, paths and names. Anything that could not be collected is listed, and
the command fails only if nothing could be.

FILE must not exist. The default is scribe-debug-TIME.tar.gz, and - means
standard output. A protected ledger requires an access key with the maintainer
role or higher.`,
		Example: `  scribe debug --cpu-seconds 1
  scribe debug report.tar.gz --config /etc/scribe/scribe.toml`,
		Args: cobra.MaximumNArgs(1),
	}
	dc.collector = newFactCollector(cmd, env, conn)
	cmd.Flags().IntVar(&dc.collector.options.CPUSeconds, "cpu-seconds", 5,
		"duration of the CPU profiles in seconds; 0 skips them")
	return run.withClient(cmd, dc.run)
}

func (dc *debugCmd) run(ctx context.Context, _ *client.Client, args []string) error {
	name := append(args, time.Now().UTC().Format("scribe-debug-20060102-150405.tar.gz"))[0]
	switch {
	case dc.collector.options.CPUSeconds < 0 || dc.collector.options.CPUSeconds > diag.MaxCPUSeconds:
		return &usageError{fmt.Sprintf("--cpu-seconds must be from 0 to %d", diag.MaxCPUSeconds)}
	case name == "-" && (dc.out.json || dc.env.isTerminal(dc.out.stdout)):
		return &usageError{"cannot write the archive to standard output with --json or on a terminal; specify a file"}
	}
	var contents doctor.Contents
	err := dc.out.writeResult(name, func(w io.Writer) (err error) {
		contents, err = dc.writeBundle(ctx, w)
		return err
	}, userfile.Target.Create)
	if errors.As(err, new(*fs.PathError)) {
		return fmt.Errorf("%w; specify another file", err)
	}
	if err != nil {
		return err
	}
	report := dc.out.stdout
	if dc.out.json {
		return json.NewEncoder(report).Encode(struct {
			File string `json:"file"`
			doctor.Contents
		}{name, contents})
	}
	for _, line := range contents.Missing {
		fmt.Fprintln(report, "missing:", line)
	}
	_, err = fmt.Fprintf(report, "wrote %d files into %s; nodes that answered: %d\n", contents.Files,
		humanize.Key(name), contents.Nodes)
	return err
}

// writeBundle writes the debug archive to out.
func (dc *debugCmd) writeBundle(ctx context.Context, out io.Writer) (contents doctor.Contents, err error) {
	facts, err := dc.collector.collectFacts(ctx)
	if err != nil {
		return contents, err
	}
	if contents, err = doctor.Pack(ctx, out, facts, dc.collector.options); err == nil && contents.Nodes == 0 && facts.Local == nil {
		err = fmt.Errorf("no node responded (%s); specify one with --endpoint, or its files with --config or --data-dir", strings.Join(contents.Missing, "; "))
	}
	return contents, err
}
