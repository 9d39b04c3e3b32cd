package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/tlog"
)

// verifyFlags holds the flags of scribe verify.
type verifyFlags struct {
	fingerprint, auditor  string
	partialPrefix         bool // for an evidence file
	seq, value            string
	save, saveValue, file string
	subject               string
	salt                  []byte
	latest                bool
	requiresErasure       bool
	allowsIncomplete      bool
	span                  client.CompleteOptions
	opts                  client.VerifyOptions
}

// verifyCmd implements scribe verify.
type verifyCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	cmd   *cobra.Command
	flags verifyFlags
	trust *ledgerTrust
}

func newVerifyCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	vc := &verifyCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "verify KEY | --prefix PREFIX | --proof FILE",
		Short: "Verify that a version is in the ledger",
		Long: `Verify proves that an entry is in the ledger, that its value is unchanged, and that it is the newest
version of KEY. It makes each check on this machine, and prints it. With --seq or --inclusion-only,
it does not prove that the version is the newest. For an access key with prefixes, a member only
signs that claim. Without --verifier-key, a ledger's key is trusted on first use.`,
		Example: `  scribe checkpoint --verifier-key > ledger.pub
  scribe verify greeting --verifier-key ledger.pub --state ledger.trust`,
		Args: func(cmd *cobra.Command, args []string) error {
			if isRangeProof(cmd) {
				return cobra.ExactArgs(0)(cmd, args)
			}
			if vc.flags.file != "" {
				return cobra.MaximumNArgs(1)(cmd, args)
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
	}
	referToTopics(cmd, verificationTopic, proofsTopic)
	vc.cmd = cmd
	f := cmd.Flags()
	f.SetNormalizeFunc(acceptSavedPageFlag)
	f.StringVar(&vc.flags.seq, "seq", "", "verify the version with this `SEQ` instead of the newest")
	vc.trust = newLedgerTrust(cmd, run)
	f.StringVar(&vc.flags.value, "value", "", "expected `VALUE` (or - or @FILE) to check instead of the server's")
	f.BoolVar(&vc.flags.opts.NoValue, "no-value", false, "do not fetch the value to check its hash")
	f.StringVar(&vc.flags.save, "save", "", "write a portable proof (*.tlog-proof) to `FILE`; with --latest or a range, an evidence file")
	f.StringVar(&vc.flags.saveValue, "save-value", "", "write the verified value to `FILE`")
	f.StringVar(&vc.flags.auditor, "auditor", "", "public `KEY_OR_FILE` of an auditor who must have confirmed the evidence")
	f.StringVar(&vc.flags.file, "proof", "", "verify the proof, evidence or receipt of erasure in `FILE`, offline")
	f.BoolVar(&vc.flags.requiresErasure, "require-erasure", true, "reject the receipt of an expiry or a pending erasure")
	f.StringVar(&vc.flags.subject, "subject", "", "with --proof and --value, the `NAME` of an encrypted value's subject")
	f.BytesBase64Var(&vc.flags.salt, "salt", nil, "with --subject, the value's `SALT` in base64")
	cmd.MarkFlagsRequiredTogether("subject", "salt")
	f.StringVar(&vc.flags.fingerprint, "fingerprint", "", "with --proof, trust an evidence file's key if it has this `FINGERPRINT`")
	addIncompleteFlag(cmd, &vc.flags.allowsIncomplete)
	addInclusionFlag(cmd, &vc.flags.opts.InclusionOnly)
	cmd.MarkFlagsMutuallyExclusive("value", "no-value")
	cmd.MarkFlagsMutuallyExclusive("save-value", "no-value")
	run.withClientOrArchive(cmd, vc.run)
	vc.flags.addLatestFlags(cmd)
	addPartialPrefixFlag(cmd, &vc.flags.partialPrefix)
	for _, flag := range []string{"seq", "state", "no-value", "save", "save-value", "bucket"} {
		cmd.MarkFlagsMutuallyExclusive("proof", flag)
	}
	online := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("auditor") && vc.flags.file == "" {
			return errAuditorNeedsEvidence
		}
		if cmd.Flags().Changed("require-erasure") && vc.flags.requiresErasure && vc.flags.file == "" {
			return errErasureNeedsReceipt
		}
		if cmd.Flags().Changed("fingerprint") && (vc.flags.file == "" || vc.flags.fingerprint == "") {
			return &usageError{"--fingerprint requires a value, and --proof with an evidence file"}
		}
		if cmd.Flags().Changed("subject") && (vc.flags.file == "" || !cmd.Flags().Changed("value")) {
			return &usageError{"--subject and --salt require --proof and --value"}
		}
		if vc.flags.file == "" {
			return online(cmd, args)
		}
		exit.started = true
		vc.flags.opts.HasValue = cmd.Flags().Changed("value")
		return vc.verifyFile(args)
	}
	return cmd
}

func (vc *verifyCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if err := vc.out.reserveStdout(vc.flags.save, vc.flags.saveValue); err != nil {
		return err
	}
	vc.flags.opts.HasValue = vc.cmd.Flags().Changed("value")
	switch {
	case !isRangeProof(vc.cmd):
		return vc.verifyKey(ctx, c, args[0])
	case vc.flags.save != "":
		return vc.saveRange(ctx, c)
	}
	return vc.verifyRange(ctx, c)
}

func (vc *verifyCmd) verifyKey(ctx context.Context, c *client.Client, key string) (err error) {
	if vc.flags.opts.Seq, err = optionalSeq("--seq", vc.flags.seq); err != nil {
		return err
	}
	if vc.flags.opts.HasValue {
		if vc.flags.opts.Value, err = vc.env.awaitValue([]string{vc.flags.value}); err != nil {
			return err
		}
	}
	if vc.flags.latest && vc.flags.save != "" {
		return vc.saveLatest(ctx, c, key)
	}
	if err := vc.trust.establish(ctx, c); err != nil {
		return err
	}
	if vc.flags.latest {
		return vc.verifyLatest(ctx, c, key)
	}
	e, err := vc.verifyVersion(ctx, c, key)
	if err == nil {
		var file string
		file, err = vc.trust.remember(ctx, c)
		if file != "" {
			e.Steps = append(e.Steps, client.Step{Name: "state", Detail: "the checkpoint is remembered in " + file})
		}
	}
	if err == nil {
		err = vc.trust.checkSigned()
	}
	if err == nil {
		err = vc.saveEvidence(ctx, c, e)
	}
	printed := vc.printEvidence(key, e, err)
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(key), err)
	}
	return printed
}

// verifyVersion verifies the version that the flags select. It does not skip a value that the
// server withholds, because a server could hide a modified value that way.
func (vc *verifyCmd) verifyVersion(ctx context.Context, c *client.Client, key string) (*client.Evidence, error) {
	e, err := c.Verify(ctx, key, vc.flags.opts)
	if vc.trust.continueUnsigned(c, err) {
		e, err = c.Verify(ctx, key, vc.flags.opts)
	}
	if e == nil {
		return nil, err
	}
	e.Signed = e.Signed && vc.trust.keyed
	if client.IsCode(err, client.CodeForbidden) && !e.ValueChecked && !vc.flags.opts.NoValue {
		err = fmt.Errorf("%w; the auditor role cannot read values: add --no-value, or give the expected one with --value", err)
	}
	return e, err
}

// saveEvidence writes the files requested by --save and --save-value.
func (vc *verifyCmd) saveEvidence(ctx context.Context, c *client.Client, e *client.Evidence) error {
	v := &vc.flags
	if v.save != "" {
		text, err := e.Portable()
		if err != nil {
			return fmt.Errorf("cannot save the proof: %w", err)
		}
		_, note, _ := strings.Cut(text, "\n\n")
		if err := vc.out.overwriteResult(v.save, userfile.Public, []byte(text+trust.ChainLine(note, vc.trust.keyChanges(ctx, c)))); err != nil {
			return err
		}
	}
	if v.saveValue == "" {
		return nil
	}
	if e.Expired {
		return fmt.Errorf("cannot save the value: entry %d has expired", e.Record.Seq)
	}
	if e.Erased {
		return fmt.Errorf("cannot save the value: entry %d was erased", e.Record.Seq)
	}
	if !e.ValueChecked {
		return fmt.Errorf("cannot save the value: entry %d is a delete", e.Record.Seq)
	}
	return vc.out.overwriteResult(v.saveValue, userfile.ModeOfValue(e.Subject), e.Value)
}

// checkValue checks the value of a portable proof.
func (v *verifyFlags) checkValue(e *client.Evidence, value []byte) error {
	if erasure.IsEnvelope(e.Record.ContentType) && v.subject == "" {
		return &usageError{"the value is encrypted, so --value also requires --subject and --salt, which scribe get --json prints"}
	}
	return e.CheckPlaintext(value, v.subject, v.salt)
}

var errAuditorNeedsEvidence = &usageError{"--auditor applies only to --proof with an evidence file"}

// verifyFile verifies a portable proof, an evidence file or a receipt without a server.
func (vc *verifyCmd) verifyFile(args []string) error {
	sources, policy, err := loadTrust(vc.env, vc.exit, vc.trust.flags.keys, vc.trust.flags.policy)
	if err != nil {
		return err
	}
	keys := sources.Keys()
	data, err := readInterruptibly(vc.env.interrupted, func() ([]byte, error) { return readLimited(vc.flags.file, maxProofFileBytes) })
	switch {
	case err != nil:
		return err
	case isEvidence(data) && vc.flags.subject != "":
		return &usageError{"--subject and --salt apply only to a portable proof; give the subject of a receipt as the argument"}
	case vc.trust.cmd.Flags().Changed("auditor") && (isErasureReceipt(data) || !isEvidence(data)):
		return errAuditorNeedsEvidence
	case isErasureReceipt(data):
		return vc.verifyReceipt(data, keys, policy, args)
	case vc.cmd.Flags().Changed("require-erasure") && vc.flags.requiresErasure:
		return errErasureNeedsReceipt
	case isEvidence(data):
		return vc.verifyEvidence(data, keys, policy, args)
	case vc.flags.fingerprint != "":
		return &usageError{vc.flags.file + " is not an evidence file, so it requires --verifier-key instead of --fingerprint"}
	case len(keys) == 0:
		return &usageError{"--proof requires --verifier-key, the verifier key of the ledger that signed the proof"}
	}
	text, err := publicText(vc.flags.file, data[:min(len(data), tlog.MaxProofBytes+1)], tlog.MaxProofBytes)
	if err != nil {
		return err
	}
	var e *client.Evidence
	_, note, _ := strings.Cut(text, "\n\n")
	keys, err = vc.env.known.checkFile(keys, func(keys []string) (_ string, err error) {
		e, err = client.CheckPortable(text, keys...)
		return note, err
	})
	if err == nil {
		err = vc.env.known.checkNotRetired(note, keys)
	} else if errors.Is(err, client.ErrInconclusive) {
		e = &client.Evidence{} // The steps may have passed under an earlier key.
	}
	if err == nil && policy != nil {
		err = e.CheckPolicy(policy, keys...)
	}
	if err == nil && len(args) > 0 && string(e.Record.Key) != args[0] {
		err = &client.ProofError{Step: "record",
			Err: fmt.Errorf("the proof is for key %s, not %s", humanize.Key(string(e.Record.Key)), humanize.Key(args[0]))}
	}
	if err == nil && vc.flags.opts.HasValue {
		var value []byte
		if value, err = vc.env.awaitValue([]string{vc.flags.value}); err == nil {
			err = vc.flags.checkValue(e, value)
		}
	}
	printed := vc.printEvidence(string(e.Record.Key), e, err)
	if err != nil {
		return fmt.Errorf("%s: %w", vc.flags.file, err)
	}
	return printed
}

// printEvidence prints the verification steps that passed, and then a verdict: "verified", or
// "FAIL" if the proof was rejected. If the verification could not be completed, it prints only the
// steps. The caller prints the error.
func (vc *verifyCmd) printEvidence(key string, e *client.Evidence, failure error) error {
	if e == nil {
		return nil
	}
	if vc.out.json {
		return vc.printEvidenceJSON(key, e, failure == nil)
	}
	for _, s := range e.Steps {
		fmt.Fprintf(vc.out.stdout, "ok    %-10s  %s\n", s.Name, s.Detail)
	}
	if client.Refused(failure) {
		_, err := fmt.Fprintln(vc.out.stdout, "FAIL")
		return err
	}
	if failure != nil {
		return nil
	}
	_, err := fmt.Fprintf(vc.out.stdout, "%s: entry %d of %s is in the ledger of %d entries, root %s\n",
		vc.describeVerdict(e.Pinned || e.Signed), e.Record.Seq, humanize.Key(key), e.Checkpoint.Size, e.Checkpoint.Root)
	return err
}

// describeVerdict returns the verdict to print. The wording shows whether the root was checked
// against a signature or an earlier root, or only comes from the server or archive.
func (vc *verifyCmd) describeVerdict(bound bool) string {
	switch {
	case bound && !vc.trust.unsigned:
		return "verified"
	case vc.exit.offline:
		return "verified against the archive's own checkpoint"
	}
	return "verified against the server's own root"
}

type jsonStep struct {
	Name   string `json:"name"`
	Detail string `json:"detail"`
}

// recordJSON holds the fields of a record other than its key and seq.
type recordJSON struct {
	Op          string `json:"op"`
	Time        string `json:"time"`
	Principal   string `json:"principal,omitempty"`
	ContentType string `json:"content_type,omitempty"`
	Size        uint64 `json:"size"`
	ValueHash   string `json:"value_sha256"`
}

// newRecordJSON returns nil for the zero Record.
func newRecordJSON(r *tlog.Record) *recordJSON {
	if r.Op == 0 {
		return nil
	}
	return &recordJSON{r.Op.String(), time.UnixMicro(r.Time).UTC().Format(humanize.TimeLayout), r.Principal,
		r.ContentType, r.ValueSize,
		r.ValueHash.String()}
}

func (vc *verifyCmd) printEvidenceJSON(key string, e *client.Evidence, ok bool) error {
	steps := make([]jsonStep, len(e.Steps))
	for i, s := range e.Steps {
		steps[i] = jsonStep(s)
	}
	return json.NewEncoder(vc.out.stdout).Encode(struct {
		humanize.JSONKey
		Verified     bool        `json:"verified"`
		Seq          uint64      `json:"seq"`
		TreeSize     uint64      `json:"tree_size"`
		Root         string      `json:"root"`
		ValueChecked bool        `json:"value_checked"`
		Erased       bool        `json:"erased,omitempty"`
		Expired      bool        `json:"expired,omitempty"`
		Pinned       bool        `json:"pinned"`
		Signed       bool        `json:"signed"`
		Sealed       bool        `json:"sealed"`
		Written      *recordJSON `json:"written,omitempty"`
		Steps        []jsonStep  `json:"steps"`
	}{humanize.KeyJSON(key), ok, e.Record.Seq, e.Checkpoint.Size, e.Checkpoint.Root.String(), e.ValueChecked, e.Erased, e.Expired,
		e.Pinned, e.Signed, e.Segment != nil, newRecordJSON(&e.Record), steps})
}

// acceptSavedPageFlag makes --key stand for --verifier-key. Saved evidence pages, which cannot change,
// tell their readers to run scribe verify --proof FILE --key KEYFILE.
func acceptSavedPageFlag(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	if name == "key" {
		return "verifier-key"
	}
	return pflag.NormalizedName(name)
}
