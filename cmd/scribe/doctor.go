package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/doctor"
	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// The configuration and the user of a node that the package has installed.
const (
	packagedConfig = "/etc/scribe/scribe.toml"
	packagedUser   = "scribe"
)

// examination is what doctor and debug are told to look at.
type examination struct {
	env     *environment
	conn    *connector
	where   doctor.Where
	options doctor.Options
}

func newExamination(cmd *cobra.Command, env *environment, conn *connector) *examination {
	e := &examination{env: env, conn: conn, options: doctor.Options{TLSAdvice: tlsAdvice}}
	cmd.Flags().StringVar(&e.where.ConfigFile, "config", "", "configuration `FILE` of the node on this machine (default $SCRIBE_CONFIG, else "+packagedConfig+")")
	cmd.Flags().StringVar(&e.where.Dir, "data-dir", "", "its data directory `DIR` (default: that of its configuration)")
	cmd.Flags().DurationVar(&e.options.Timeout, "timeout", 5*time.Second, "longest wait for the members, and longest search for damage")
	return e
}

// findNode completes where this machine's node is, and says whether there is one.
func (env *environment) findLocalNode(w *doctor.Where) bool {
	exists := func(name string) bool {
		_, err := os.Stat(name)
		return !errors.Is(err, fs.ErrNotExist)
	}
	w.Environ, w.ConfigFile = env.environ, cmp.Or(w.ConfigFile, env.getenv("SCRIBE_CONFIG"))
	found := cmp.Or(w.ConfigFile, w.Dir, env.getenv("SCRIBE_DATA_DIR"), env.getenv("SCRIBE_NODE_DATA_DIR")) != "" || exists(config.Default().Node.DataDir)
	if !found && exists(packagedConfig) {
		w.ConfigFile, found = packagedConfig, true
	}
	if w.ConfigFile == packagedConfig {
		w.User = packagedUser
	}
	return found
}

// examine reads what is local, and asks the members.
func (e *examination) collectFacts(ctx context.Context) (f doctor.Facts, err error) {
	if e.options.Timeout <= 0 {
		return f, &usageError{"--timeout must be more than 0"}
	}
	r, err := e.conn.resolveTarget()
	if err != nil {
		return f, err
	}
	if e.options.Client, err = r.options(client.Options{}); err != nil {
		return f, err
	}
	localNamed := e.where.ConfigFile != "" || e.where.Dir != ""
	if e.env.findLocalNode(&e.where) {
		ctx, cancel := context.WithTimeout(ctx, e.options.Timeout)
		defer cancel()
		f.Local = doctor.ReadLocal(ctx, e.where)
	}
	// Addresses in local files never get the key of a ledger that was named, or logged in to.
	ledgerNamed := cmp.Or(e.conn.endpoint, e.conn.connectionEnv(endpointEnv), r.kept.Key) != "" || len(r.kept.Endpoints) > 0
	endpoints := r.endpoints
	if f.Local != nil && !ledgerNamed {
		endpoints = nil
		for _, url := range f.Local.Endpoints {
			if e.options.Client.TLS != nil {
				url = strings.Replace(url, "http://", "https://", 1)
			}
			endpoints = append(endpoints, url)
		}
	}
	if len(endpoints) == 0 {
		endpoints = []string{client.DefaultEndpoint}
	}
	if f.Nodes = doctor.Ask(ctx, endpoints, e.options); ledgerNamed && !localNamed && f.LocalIsForeign() {
		f.Local = nil
	}
	return f, ctx.Err()
}

// doctorCmd implements scribe doctor.
type doctorCmd struct {
	out  *printer
	exit *exitPolicy

	exam *examination
}

func newDoctorCommand(run *runner, env *environment, conn *connector, out *printer, exit *exitPolicy) *cobra.Command {
	dc := &doctorCmd{out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Say what is wrong, and which command mends it",
		Long: `Doctor asks all members how they are, and reads the configuration, certificates and data directory of the node on
this machine, also when that is down. It prints the causes that it finds, the most urgent first, each with what to do
and its heading in docs/runbook.md. It changes nothing. A protected ledger asks for an operator's key.

Exit status: 0 when there are notices at most, 1 for a warning or a critical finding, 2 for a mistake on the command
line. With --detailed-exit-codes a critical finding is 6.`,
		Example: `  scribe doctor
  scribe doctor --config /etc/scribe/scribe.toml
  scribe doctor --endpoint http://10.0.0.1:8001,http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	dc.exam = newExamination(cmd, env, conn)
	return run.withClient(cmd, dc.run)
}

func (dc *doctorCmd) run(ctx context.Context, _ *client.Client, _ []string) error {
	facts, err := dc.exam.collectFacts(ctx)
	if err != nil {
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

	exam *examination
}

func newDebugCommand(run *runner, env *environment, conn *connector, out *printer) *cobra.Command {
	dc := &debugCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:   "debug [FILE]",
		Short: "Pack logs, metrics, profiles and settings of all members into one file",
		Long: `Debug writes a tar.gz for a bug report: what scribe doctor finds, and of every member its recent log lines, metrics,
status, profiles and settings. The file has no secrets and no values of the ledger; it does have addresses, paths and
names. What could not be had is listed, and is no failure while anything could. FILE must not exist yet; the default
is scribe-debug-TIME.tar.gz, and - is standard output. A protected ledger asks for an operator's key.`,
		Example: `  scribe debug --cpu-seconds 1
  scribe debug report.tar.gz --config /etc/scribe/scribe.toml`,
		Args: cobra.MaximumNArgs(1),
	}
	dc.exam = newExamination(cmd, env, conn)
	cmd.Flags().IntVar(&dc.exam.options.CPUSeconds, "cpu-seconds", 5, "length of the CPU profiles; 0 for none")
	return run.withClient(cmd, dc.run)
}

func (dc *debugCmd) run(ctx context.Context, _ *client.Client, args []string) error {
	name := append(args, time.Now().UTC().Format("scribe-debug-20060102-150405.tar.gz"))[0]
	told := dc.out.stdout
	switch {
	case dc.exam.options.CPUSeconds < 0 || dc.exam.options.CPUSeconds > diag.MaxCPUSeconds:
		return &usageError{fmt.Sprintf("--cpu-seconds takes 0 to %d", diag.MaxCPUSeconds)}
	case name == "-" && (dc.out.json || dc.env.isTerminal(dc.out.stdout)):
		return &usageError{"- writes an archive, which is nothing for --json or a terminal; name a file"}
	case name == "-":
		told = dc.env.stderr
	}
	contents, err := dc.writeBundle(ctx, name)
	if err != nil {
		return err
	}
	if dc.out.json {
		return json.NewEncoder(told).Encode(struct {
			File string `json:"file"`
			doctor.Contents
		}{name, contents})
	}
	for _, line := range contents.Missing {
		fmt.Fprintln(told, "missing:", line)
	}
	_, err = fmt.Fprintf(told, "wrote %d files into %s; nodes that answered: %d\n", contents.Files, humanize.Key(name), contents.Nodes)
	return err
}

// pack leaves no file behind when it fails.
func (dc *debugCmd) writeBundle(ctx context.Context, name string) (contents doctor.Contents, err error) {
	out := dc.out.stdout
	if name != "-" {
		var file *os.File
		if file, err = os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
			return contents, fmt.Errorf("%w; name another file", err)
		}
		defer func() {
			if err = cmp.Or(err, file.Close()); err != nil {
				err = errors.Join(err, os.Remove(name))
			}
		}()
		out = file
	}
	facts, err := dc.exam.collectFacts(ctx)
	if err != nil {
		return contents, err
	}
	if contents, err = doctor.Pack(ctx, out, facts, dc.exam.options); err == nil && contents.Nodes == 0 && facts.Local == nil {
		err = fmt.Errorf("no node answers (%s); name one with --endpoint, or its files with --config or --data-dir", strings.Join(contents.Missing, "; "))
	}
	return contents, err
}
