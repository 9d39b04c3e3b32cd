package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// auditFlags holds the flags of scribe audit.
type auditFlags struct {
	trustFlags
	bucket, dir, metrics string
	cosign               string
	answers              []string
	follow               time.Duration
	all, noValues        bool

	sourceKeys string // verifier keys taken from the source because none was given
}

// usesKnownLedgers reports whether the audit shares the checkpoint that scribe verify remembers. An
// archive or a data directory does not, because it may be behind that checkpoint.
func (f *auditFlags) usesKnownLedgers() bool { return f.state == "" && f.bucket == "" && f.dir == "" }

// auditCmd implements scribe audit.
type auditCmd struct {
	env  *environment
	conn *connector
	out  *printer
	exit *exitPolicy

	cmd      *cobra.Command
	flags    auditFlags
	cosigner cosigner
}

func newAuditCommand(env *environment, conn *connector, out *printer, exit *exitPolicy) *cobra.Command {
	ac := &auditCmd{env: env, conn: conn, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "Independently verify the whole ledger, resuming from the last audit",
		Long: `Audit reads a ledger from a server or from files, and trusts only the ledger's
verifier key and the results of earlier audits. It checks that:
  - the latest checkpoint is signed;
  - the ledger has only grown since the previous checkpoint;
  - every entry and value matches what was signed, by recomputing all hashes;
  - entry times never decrease;
  - every recorded segment is the sorted form of its entries, which proofs of
    the newest version and of absence rely on;
  - key filters, indexes, extracts and subjects' statuses are true.
Each violation is reported with its segment, file, block, entry and key.

Without --verifier-key, the ledger's key is trusted on first use. With --state,
the next audit reads only new entries. Without it, an audit of a server checks
and updates the checkpoint that scribe trust shows.

The ledger is read from --endpoint, from its archive with --bucket URL, or with
--data-dir DIR from the data directory of a stopped node or a copy of one.
The catalog needs about 60 bytes per entry; without --state it is in $TMPDIR.

Exit status: 0 if all checks pass, 5 for a violation, 1 if the audit could not
be completed, 2 for a usage error.`,
		Example: `  scribe checkpoint --verifier-key > ledger.pub
  scribe audit --verifier-key ledger.pub --state ledger.audit
  scribe audit --state ledger.audit --follow 1m --metrics 127.0.0.1:9101
  scribe audit keygen example.com --to auditor-signing.key > auditor.pub
  scribe audit --state ledger.audit --cosign auditor-signing.key
  scribe audit --bucket s3://archive/ledger --verifier-key ledger.pub --json
  scribe audit --data-dir /backup/scribe-data --verifier-key ledger.pub`,
		Args: cobra.NoArgs,
	}
	ac.cmd = cmd
	referToTopics(cmd, auditingTopic, archivesTopic)
	f := cmd.Flags()
	f.StringVar(&ac.flags.bucket, "bucket", "", bucketHelp)
	f.StringVar(&ac.flags.dir, "data-dir", "", "read the segments in data directory `DIR`, which no node may be using")
	ac.flags.addKeyFlags(cmd)
	f.BoolVar(&ac.flags.all, "all", false, "with --state, also reread the entries that were audited before")
	f.BoolVar(&ac.flags.noValues, "no-values", false, "skip the values, and the checks that need them")
	f.DurationVar(&ac.flags.follow, "follow", 0, "repeat the audit at this `INTERVAL` until stopped")
	f.StringVar(&ac.flags.metrics, "metrics", "",
		"with --follow, serve Prometheus metrics at `ADDRESS`: 127.0.0.1:9101, or :9101 for anyone who can connect")
	f.StringArrayVar(&ac.flags.answers, "answers", nil, "check the kept answers in `PATH`, a file or a directory (repeatable)")
	f.StringVar(&ac.flags.cosign, "cosign", "", "confirm each audited checkpoint with the private key in `FILE`")
	cmd.AddCommand(ac.newKeygenCommand())
	cmd.MarkFlagsMutuallyExclusive("bucket", "data-dir", "no-values")
	cmd.RunE = ac.run
	return cmd
}

func (ac *auditCmd) run(cmd *cobra.Command, _ []string) error {
	if (ac.flags.bucket != "" || ac.flags.dir != "") && cmd.Flags().Changed("endpoint") && ac.flags.cosign == "" {
		return &usageError{"--endpoint cannot be combined with --bucket or --data-dir, which read without a server"}
	}
	if err := ac.flags.checkCosign(); err != nil {
		return err
	}
	if ac.flags.follow < 0 || (ac.flags.metrics != "" && ac.flags.follow == 0) {
		return &usageError{"--follow must be a duration such as 1m, and --metrics requires --follow"}
	}
	if ac.flags.metrics != "" {
		if err := checkMetricsAddress(ac.flags.metrics); err != nil {
			return err
		}
	}
	return ac.runAudit(cmd.Context())
}

func (ac *auditCmd) runAudit(ctx context.Context) error {
	from, err := openAuditSource(ac.env, ac.conn, ac.exit, &ac.flags)
	if err != nil {
		return err
	}
	ac.exit.started = true
	defer from.close()
	state, err := readAuditState(ac.flags.state)
	if err != nil {
		return err
	}
	opts := audit.Options{Scratch: auditScratch, All: ac.flags.all, NoValues: ac.flags.noValues, Answers: ac.flags.answers}
	sources, policy, err := loadTrust(ac.env, ac.exit, ac.flags.keys, ac.flags.policy)
	if err != nil {
		return err
	}
	opts.Keys = sources.Keys()
	opts.Confirm = ac.flags.cosign != ""
	if opts.Confirm {
		if ac.cosigner, err = ac.openCosigner(policy); err != nil {
			return err
		}
		defer ac.cosigner.ledger.CloseIdleConnections()
	}
	opts.NoticeRepair = ac.flags.follow > 0 && !opts.Confirm // Only its operator lets an auditor cosign again.
	opts.Policy = func(note string, keys []string) error {
		err := ac.env.known.checkNotRetired(note, keys)
		if err != nil {
			return err
		}
		if policy != nil {
			_, err = policy.Open(note, keys...)
		}
		return err
	}
	if len(opts.Keys) == 0 && (state == nil || len(state.Keys.Current) == 0) {
		if opts.Keys, err = from.verifierKeys(ctx); audit.CorruptionReport(err) != nil {
			return ac.finishAudit(from.name(), "", "", audit.CorruptionReport(err))
		} else if err != nil {
			return err
		}
		ac.flags.sourceKeys = strings.Join(opts.Keys, " ")
	}
	var end func()
	if ac.flags.follow == 0 {
		var move func(done, total int64)
		move, end = ac.out.startProgressWith("auditing", progressbar.OptionShowIts(), progressbar.OptionSetItsString("entries"))
		if move != nil {
			opts.Progress = func(done, total uint64) { move(int64(done), int64(total)) }
		}
	}
	auditor := ac.newPersistentAuditor(state, sources, opts)
	if ac.flags.follow > 0 {
		err := ac.followLedger(ctx, from, auditor)
		return errors.Join(err, auditor.Close())
	}
	missingLog := ac.flags.missingLogError() // It does not prevent the other checks.
	known, r, err := auditor.auditStep(ctx, from)
	end()
	if err = errors.Join(err, auditor.Close()); err != nil {
		return err
	}
	return cmp.Or(ac.finishAudit(from.name(), known, ac.flags.sourceKeys, r), missingLog)
}

// finishAudit prints a report and returns the error that determines the exit status.
func (ac *auditCmd) finishAudit(source, known, shown string, r *audit.Report) error {
	if err := ac.out.printAuditReport(source, known, shown, r); err != nil {
		return err
	}
	if !r.Clean() {
		return &statusError{exitCorrupt,
			fmt.Sprintf("%s in %s%s", humanize.Count(len(r.Findings), "violation", "violations"), source, ac.historyHint(r))}
	}
	return cmp.Or(ac.lagError(source, r), answerLogError(r))
}

// historyHint says where the earlier checkpoint of a finding comes from, unless the user has named its file.
func (ac *auditCmd) historyHint(r *audit.Report) string {
	isOfHistory := func(f audit.Finding) bool { return f.Kind == audit.KindHistory }
	if ac.flags.usesKnownLedgers() && slices.ContainsFunc(r.Findings, isOfHistory) {
		return "; scribe trust shows the remembered checkpoint, and scribe trust forget accepts the change"
	}
	return ""
}

// answerLogError returns an error if an answer log could not be checked in full.
func answerLogError(r *audit.Report) error {
	switch n := len(r.LogProblems); n {
	case 0:
		return nil
	case 1:
		return r.LogProblems[0]
	default:
		return fmt.Errorf("%w (and %s)", r.LogProblems[0], humanize.Count(n-1, "other log", "other logs"))
	}
}

// missingLogError returns an error if a path of --answers does not exist. It does not apply to --follow,
// because a client may create the log later.
func (f *auditFlags) missingLogError() error {
	for _, path := range f.answers {
		if _, err := os.Stat(path); err != nil {
			return fmt.Errorf("--answers: %w", err)
		}
	}
	return nil
}

// lagError returns an error if the source has fewer entries than an earlier audit saw.
func (ac *auditCmd) lagError(source string, r *audit.Report) error {
	if !r.Behind {
		return nil
	}

	status := exitFailure
	if ac.exit.detailed {
		status = exitBehind
	}
	return &statusError{status, fmt.Sprintf("%s has %d entries, fewer than seen before: the source is lagging or was "+
		"restored from an old copy; use another node, or try again later", source, r.Checkpoint.Size)}
}

func auditScratch() (audit.Scratch, error) {
	f, err := backup.NewScratch()
	if err != nil {
		return nil, err
	}
	return f.(backup.ScratchFile), nil
}

// auditOnce runs one audit. A source that is too corrupt to open also produces a report.
func auditOnce(ctx context.Context, from auditSource, auditor *audit.Auditor) (*audit.Report, error) {
	r, err := from.auditStep(ctx, auditor)
	if corrupt := audit.CorruptionReport(err); corrupt != nil {
		return corrupt, nil
	}
	return r, err
}
