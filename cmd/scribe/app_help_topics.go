package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// The names of the help topics. A topic would hide the help of a command with the same name.
const (
	archivesTopic     = "archives"
	auditingTopic     = "auditing"
	proofsTopic       = "proofs"
	verificationTopic = "verification"
)

const verifyStatusHelp = `With --verifier-key, --policy or --proof, the exit status is 5 if verification
fails, and 1 if it could not be completed, as when the server is behind.`

// addHelpTopics adds the topics to the help command. As children of the root they would be accepted
// as commands, so that a mistake such as "scribe archives" would succeed.
func addHelpTopics(help *cobra.Command) {
	help.AddCommand(newArchivesTopic(), newAuditingTopic(), newProofsTopic(), newVerificationTopic())
	help.Args = checkHelpArgs

	completeCommand := help.ValidArgsFunction
	help.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		names, directive := completeCommand(cmd, args, typed)
		for _, topic := range help.Commands() {
			if len(args) == 0 && strings.HasPrefix(topic.Name(), typed) {
				names = append(names, cobra.CompletionWithDesc(topic.Name(), topic.Short))
			}
		}
		return names, directive
	}
}

// checkHelpArgs rejects words that name no command or topic, and suggests similar ones. Cobra would
// print the help of the last command that it knows, and succeed.
func checkHelpArgs(help *cobra.Command, args []string) error {
	// Find's error only repeats that the first of the remaining words is unknown.
	known, remaining, _ := help.Root().Find(args)
	if len(remaining) == 0 || !known.HasSubCommands() {
		// Words after a complete command are its arguments, as in "scribe help put greeting".
		return nil
	}

	candidates := known.Commands()
	if !known.HasParent() {
		candidates = slices.Concat(candidates, help.Commands())
	}
	path := strings.Fields(known.CommandPath())[1:]
	quote := func(name string) string {
		return strconv.Quote(strings.Join(slices.Concat(path, []string{name}), " "))
	}

	var suggestions []string
	for _, name := range listSimilarNames(candidates, remaining[0]) {
		suggestions = append(suggestions, quote(name))
	}
	if len(suggestions) == 0 {
		return fmt.Errorf("unknown help topic %s", quote(remaining[0]))
	}
	return fmt.Errorf("unknown help topic %s (did you mean %s?)", quote(remaining[0]), strings.Join(suggestions, " or "))
}

// listSimilarNames returns the names of the commands and topics that start with typed, or else of
// those that need the fewest edits, up to two.
func listSimilarNames(candidates []*cobra.Command, typed string) []string {
	if typed == "" {
		return nil // Every name starts with it.
	}

	// Cobra suggests only commands that can run, so each candidate gets a stand-in that can.
	standIns := &cobra.Command{}
	for _, cmd := range candidates {
		standIns.AddCommand(&cobra.Command{Use: cmd.Name(), Hidden: cmd.Hidden, Run: func(*cobra.Command, []string) {}})
	}

	const maxEdits = 2
	for edits := range maxEdits + 1 {
		standIns.SuggestionsMinimumDistance = edits
		if names := standIns.SuggestionsFor(typed); len(names) > 0 {
			return names
		}
	}
	return nil
}

// referToTopics names topics in the last line of the description of cmd. The generator of the man
// pages reads that line, and adds the topics to the command's page.
func referToTopics(cmd *cobra.Command, topics ...string) {
	const opening = "\n\nMore help: "
	for _, topic := range topics {
		separator := opening
		if strings.Contains(cmd.Long, opening) {
			separator = ", "
		}
		cmd.Long += separator + "scribe help " + topic
	}
}

func newArchivesTopic() *cobra.Command {
	return &cobra.Command{
		Use:   archivesTopic,
		Short: "Read a ledger's archive or backup without a server",
		Long: `With --bucket URL, a command reads the latest publication in the ledger's
archive, checked against its checkpoint, and needs no server. The endpoint and
credentials of the object store are configured as for a node: by
SCRIBE_TIER_S3_ENDPOINT, SCRIBE_TIER_S3_PATH_STYLE and related variables, by the
file named in SCRIBE_CONFIG, or by the AWS SDK's default chain. Values with a
subject need the erasure settings too, such as SCRIBE_ERASURE_MASTER_KEY_FILE
and SCRIBE_ERASURE_DIR. For a backup, the master key is enough.`,
		Example: `  scribe get greeting --bucket s3://archive/ledger
  scribe verify greeting --bucket s3://archive/ledger --state ledger.trust`,
	}
}

func newAuditingTopic() *cobra.Command {
	return &cobra.Command{
		Use:   auditingTopic,
		Short: "Resume, repeat and confirm audits, and check kept answers",
		Long: `These flags of scribe audit set what it trusts, remembers and checks.

--verifier-key is the verifier key that the ledger's operator has published, or
a file that contains it. Without --verifier-key, the key that the source
presents is trusted on first use. A new key is trusted if the previous key
signed the change. After a lost key or a restore, the audit exits with 1 until
you pass the new key, and accept any lost entries with scribe trust accept-loss.

--state FILE stores the key, the checkpoint, the progress and the violations.
The next audit reads only new entries, also after a violation. Keep the file and
the folder FILE.catalog where the ledger's operator cannot change them. --all
rereads everything. It clears the violations in a copy that was repaired, and
those about an answer or an extract that it proves true. Other commands can use
the same file, but they wait while an audit runs. Without --state, an audit of a
server checks and updates the checkpoint that scribe verify remembers.

--answers checks the signed answers that clients have kept with --answer-log.
False ones are copied to FILE.lies, which anyone can pass to --answers. If a log
is damaged, the audit checks and confirms everything else, and then exits with
1.

--cosign confirms each checkpoint that passes every check, with a key from
scribe audit keygen, and publishes the confirmation at --endpoint.

A protected ledger requires an access key with the confirmer role, which cannot
decrypt subjects' values, or with the reader role and no prefixes. --no-values
is for access keys with the auditor role, which cannot read values. It skips
values, indexes, subjects' statuses and queries.

--follow INTERVAL repeats the audit until it is stopped. With --metrics ADDRESS
it serves Prometheus metrics, of which scribe_audit_findings is nonzero
if there is a violation. After a restore it continues without a restart, once
you have replaced the file of --verifier-key and accepted any loss in --state.`,
		Example: `  scribe audit --verifier-key ledger.pub --state ledger.audit
  scribe audit --state ledger.audit --all`,
	}
}

func newProofsTopic() *cobra.Command {
	return &cobra.Command{
		Use:   proofsTopic,
		Short: "Save proofs and evidence to files, and check them offline",
		Long: `These flags of scribe verify write and check files that prove a result.

--save FILE writes a portable proof (C2SP tlog-proof) of who wrote what and
when. Anyone can check it at any later time with --proof FILE and
--verifier-key, without a server. It takes the key that signed the proof, or an
earlier one. The proof does not contain the value: --save-value FILE writes it,
and --value @FILE checks it. An encrypted value also needs the --subject and
--salt that get --json prints.

With --latest or a range, --save FILE writes an evidence file instead, as scribe
evidence does: a page if FILE ends in .html, and otherwise JSON. It contains the
values, unless you add --no-value. --proof FILE checks both forms. It needs the
ledger's key from --verifier-key, from --fingerprint, or from a remembered
ledger. It checks a receipt of scribe erase likewise; an argument is then the
subject. The receipt of an expiry or a pending erasure fails, unless you add
--require-erasure=false.

` + verifyStatusHelp,
		Example: `  scribe verify greeting --verifier-key ledger.pub --save greeting.tlog-proof --save-value greeting.txt
  scribe verify --proof greeting.tlog-proof --verifier-key ledger.pub --value @greeting.txt
  scribe verify --proof statement.html --verifier-key ledger.pub`,
	}
}

func newVerificationTopic() *cobra.Command {
	return &cobra.Command{
		Use:   verificationTopic,
		Short: "Choose which keys and witnesses to trust, and what to prove",
		Long: `scribe verify remembers each ledger's key and latest checkpoint, as SSH
remembers host keys. It trusts them on first use, and fails if a known ledger's
history is later rewritten, or if a different ledger is at a known address.
scribe trust shows and forgets what is remembered. These flags are stricter:

--verifier-key gives the verifier key, or a file with it, that must have signed
the checkpoint. Get it from the ledger's operator, or once from scribe
checkpoint --verifier-key. If that key has signed a key change, its successor is
also accepted.

--policy FILE requires cosignatures from witnesses, which ensure that everyone
sees the same ledger. FILE is a C2SP tlog-policy, and can also contain the
ledger's key. With --verifier-key, both must be satisfied.

--state FILE keeps the keys and the checkpoint in FILE instead, and fails for
any other ledger. Several commands can share it, using the lock file FILE.lock.

--latest prints only the conclusion, and also succeeds if KEY has no version.
--prefix, --start and --end prove the newest versions in a range, and list the
live ones; --prefix '' selects the whole ledger. The last line states how many
entries the result covers. These proofs rely on the signed segment roots, which
scribe audit checks. A proven absence has exit status 0.

` + verifyStatusHelp + `

With --verifier-key, scribe get proves that the value is the newest one, or was
at the given seq or time, or that there is none. With --inclusion-only, it shows
only that the value is a version of KEY. The field "proven" of --json says
which. If --max-staleness is also given, a signed time proves that the result is
at most that stale. Only a ledger with regions signs times.`,
		Example: `  scribe checkpoint --verifier-key > ledger.pub
  scribe verify greeting --verifier-key ledger.pub --state ledger.trust
  scribe verify greeting --verifier-key ledger.pub --latest
  scribe verify greeting --seq 0 --no-value --json`,
	}
}
