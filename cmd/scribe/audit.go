package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/witness"
)

// auditing is what scribe audit was told.
type auditing struct {
	bucket, dir, state, policy, metrics string
	keys                                []string
	follow                              time.Duration
	all, noValues                       bool

	shown string // the keys that are trusted because the source shows them
}

// auditCmd implements scribe audit.
type auditCmd struct {
	env  *environment
	conn *connector
	out  *printer
	exit *exitPolicy

	flags auditing
}

func newAuditCommand(env *environment, conn *connector, out *printer, exit *exitPolicy) *cobra.Command {
	ac := &auditCmd{env: env, conn: conn, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "Check the whole ledger from outside, and go on from where the last audit ended",
		Long: `Audit reads a ledger from a server, or from files without one, and trusts nothing but the log's public key and what it has
audited before. It checks that the newest checkpoint is signed; that the ledger has only grown since the last one; that every entry and value
is the one that was signed, by all hashes computed again; and that each segment that the ledger records is the sorted form of its entries, on
which proofs of the newest version and of absence stand. What does not hold is told with its place: segment, file, block, entry and key.

--key is the log's public key, or a file with it, as the ledger's operator has published it. Without one, the key that the source shows is
taken the first time. A new key is trusted when the one before has handed over to it; after a lost key or a restore, give the new one.

--state FILE remembers the key, the checkpoint and how far the audit has come, in a few kilobytes. The next audit reads what is new, and one
that was cut short goes on. Keep the file where the ledger's operator cannot change it. --all reads the older entries again, too.

--no-values is for an access key of the role auditor, which gets no values: all else is checked, with the hashes of values in their place.

--follow INTERVAL audits again and again until it is stopped. With --metrics ADDRESS it serves Prometheus metrics on this machine:
scribe_audit_findings is not 0 when something does not hold.

The ledger is read from --endpoint; from its archive with --bucket URL; or from the data directory of a node that is stopped, or a copy of
one, with --data-dir DIR. Temporary files in $TMPDIR take some 60 bytes for each new entry.

Exit status: 0 when all holds, 5 when something does not, 1 when it could not be audited, 2 for a mistake on the command line.`,
		Example: `  scribe checkpoint --key > ledger.key
  scribe audit --key ledger.key --state ledger.audit
  scribe audit --state ledger.audit --follow 1m --metrics 127.0.0.1:9101
  scribe audit --bucket s3://archive/ledger --key ledger.key --json
  scribe audit --data-dir /backup/scribe-data --key ledger.key`,
		Args: cobra.NoArgs,
	}
	f := cmd.Flags()
	f.StringVar(&ac.flags.bucket, "bucket", "", bucketHelp)
	f.StringVar(&ac.flags.dir, "data-dir", "", "read the segments in this data `DIR`, which no node uses")
	f.StringArrayVar(&ac.flags.keys, "key", nil, "the ledger's `VERIFIER_OR_FILE`: a verifier key, or a file with some; can be repeated")
	f.StringVar(&ac.flags.state, "state", "", "go on from what `FILE` says, and keep it there")
	f.StringVar(&ac.flags.policy, "policy", "", "C2SP tlog-policy `FILE`: enough of its witnesses must have signed the checkpoint, too")
	f.BoolVar(&ac.flags.all, "all", false, "with --state: read the entries again that were audited before")
	f.BoolVar(&ac.flags.noValues, "no-values", false, "ask the server for no values, and check all else")
	f.DurationVar(&ac.flags.follow, "follow", 0, "audit again after this `INTERVAL`, until it is stopped")
	f.StringVar(&ac.flags.metrics, "metrics", "", "with --follow: serve Prometheus metrics at this loopback `ADDRESS`, like 127.0.0.1:9101")
	cmd.MarkFlagsMutuallyExclusive("bucket", "data-dir", "no-values")
	cmd.RunE = ac.run
	return cmd
}

func (ac *auditCmd) run(cmd *cobra.Command, _ []string) error {
	if (ac.flags.bucket != "" || ac.flags.dir != "") && cmd.Flags().Changed("endpoint") {
		return &usageError{"--bucket and --data-dir read without a server, and --endpoint names one: give one of them"}
	}
	if ac.flags.follow < 0 || ac.flags.metrics != "" && ac.flags.follow == 0 {
		return &usageError{"--follow takes a time such as 1m, and --metrics goes with it"}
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
	state, err := ac.env.readAuditState(ac.flags.state)
	if err != nil {
		return err
	}
	opts := audit.Options{Scratch: auditScratch, All: ac.flags.all, NoValues: ac.flags.noValues}
	var policy *witness.Policy
	if opts.Keys, policy, err = loadTrust(ac.env, ac.exit, ac.flags.keys, ac.flags.policy); err != nil {
		return err
	}
	if policy != nil {
		opts.Policy = func(note string, keys []string) error {
			_, err := policy.Open(note, keys...)
			return err
		}
	}
	if len(opts.Keys) == 0 && (state == nil || len(state.Keys) == 0) {
		if opts.Keys, err = from.keys(ctx); audit.Damaged(err) != nil {
			return ac.finishAudit(from.name(), "", "", audit.Damaged(err))
		} else if err != nil {
			return err
		}
		ac.flags.shown = strings.Join(opts.Keys, " ")
	}
	var end func()
	if ac.flags.follow == 0 {
		var move func(done, total int64)
		if move, end = ac.out.startProgressWith("auditing", progressbar.OptionShowIts(), progressbar.OptionSetItsString("entries")); move != nil {
			opts.Progress = func(done, total uint64) { move(int64(done), int64(total)) }
		}
	}
	auditor := ac.newPersistentAuditor(state, opts)
	if ac.flags.follow > 0 {
		err := ac.followLedger(ctx, from, auditor)
		return errors.Join(err, auditor.Close())
	}
	known, r, err := auditor.step(ctx, from)
	end()
	if err = errors.Join(err, auditor.Close()); err != nil {
		return err
	}
	return ac.finishAudit(from.name(), known, ac.flags.shown, r)
}

// endAudit prints a report, and returns what decides the exit status.
func (ac *auditCmd) finishAudit(source, known, shown string, r *audit.Report) error {
	if err := ac.out.printAuditReport(source, known, shown, r); err != nil {
		return err
	}
	if !r.Clean() {
		return &statusError{exitDamage, fmt.Sprintf("%s in %s", humanize.Count(len(r.Findings), "thing does not hold", "things do not hold"), source)}
	}
	return lagOf(source, r)
}

// lagOf is the error of a source that shows less than was seen before; nil for others.
func lagOf(source string, r *audit.Report) error {
	if !r.Behind {
		return nil
	}
	return fmt.Errorf("%s shows %d entries, and more were seen before: it lags, or was put back; ask another node, or again later", source,
		r.Checkpoint.Size)
}

func auditScratch() (audit.Scratch, error) {
	f, err := newScratch()
	if err != nil {
		return nil, err
	}
	return f.(scratch), nil
}

// auditOnce is a step. A source that is too damaged to be opened has a report, too.
func auditOnce(ctx context.Context, from auditSource, auditor *audit.Auditor) (*audit.Report, error) {
	r, err := from.step(ctx, auditor)
	if damaged := audit.Damaged(err); damaged != nil {
		return damaged, nil
	}
	return r, err
}
