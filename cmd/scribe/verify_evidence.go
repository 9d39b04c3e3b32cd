package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/witness"
)

// maxProofFileBytes is the maximum size of an evidence file, the largest kind of proof.
const maxProofFileBytes = 256 << 20

// isEvidence reports whether a file starts like either form of evidence.
func isEvidence(data []byte) bool {
	start := strings.TrimSpace(plaintext.Decode(data[:min(len(data), 1024)]))
	return strings.HasPrefix(start, "{") || strings.HasPrefix(start, "<")
}

// checkSignedFile calls check to verify a file that names its verifier key. check returns the key
// that has signed the file, and the checkpoint. Without keys, the named key or one that has
// endorsed it must have the fingerprint given by the flag, or belong to a known ledger.
func (vc *verifyCmd) checkSignedFile(data []byte, keys []string, check func(keys []string) (signer, note string, _ error)) error {
	vc.exit.hasTrustedKey = true // a file that fails its checks is invalid under any key
	trusted, signer := len(keys) > 0 || vc.flags.fingerprint != "", ""
	fingerprints, err := parseFingerprints(vc.flags.fingerprint)
	if err != nil {
		return err
	}
	isNamed := len(keys) == 0
	if isNamed {
		signer, err = client.EvidenceKey(data)
		keys = []string{signer}
	}
	var note string
	if err == nil {
		keys, err = vc.env.known.checkFile(keys, func(keys []string) (_ string, err error) {
			signer, note, err = check(keys)
			return note, err
		})
	}
	got := client.Fingerprint(signer)
	switch {
	case err != nil:
	case len(fingerprints) > 0:
		isExpected := func(key string) bool {
			return slices.Contains(fingerprints, strings.ReplaceAll(client.Fingerprint(key), " ", ""))
		}
		switch keys = findEndorsers(note, signer, isExpected); {
		case keys != nil:
		case slices.ContainsFunc(trust.ChainKeys(note), isExpected): // the chain would have led to an honest signer
			err = &client.ProofError{Step: "signature", Err: errors.New("the file is signed by a key with another fingerprint, " + got +
				", which the expected key has not endorsed")}
		default: // A fingerprint does not name its ledger.
			err = fmt.Errorf("%w: the file is NOT verified: it is signed by a key with another fingerprint, %s, which may be from a rotation, "+
				"a restore or a failover, or a forger's; ask the ledger's operator to confirm it", client.ErrInconclusive, got)
		}
	case isNamed:
		keys = findEndorsers(note, signer, vc.env.known.hasKey)
		trusted = keys != nil
	}
	if err == nil {
		err = vc.env.known.checkNotRetired(note, keys)
	}
	if client.Refused(err) {
		_ = vc.out.printResult(map[string]bool{"verified": false}, "FAIL") // the error matters more
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", vc.flags.file, err)
	case !trusted:
		return &usageError{fmt.Sprintf("%s is consistent, but anyone could have made it: it is signed by an unknown key with the "+
			"fingerprint %s; get the ledger's key or fingerprint from its operator, and pass it with --verifier-key or --fingerprint",
			vc.flags.file, got)}
	}
	return nil
}

// findEndorsers returns the trusted keys among a checkpoint's signer and the keys of its key chain.
// It returns nil unless one of them has signed the checkpoint, or has endorsed its signer.
func findEndorsers(note, signer string, isTrusted func(key string) bool) []string {
	keys := slices.DeleteFunc(append(trust.ChainKeys(note), signer), func(key string) bool { return !isTrusted(key) })
	if _, err := sign.Open(note, trust.FollowChain(note, keys)...); err != nil {
		return nil
	}
	return keys
}

// verifyEvidence verifies an evidence file without a server.
func (vc *verifyCmd) verifyEvidence(data []byte, keys []string, policy *witness.Policy, args []string) error {
	auditor, err := vc.env.loadAuditorKey(vc.trust.cmd, vc.flags.auditor)
	if err != nil {
		return err
	}
	r := evidenceReport{name: vc.flags.file, trusted: true, policy: policy != nil}
	if err := vc.checkSignedFile(data, keys, func(keys []string) (_, _ string, err error) {
		r.file, err = client.CheckEvidence(data, keys...)
		if err != nil && !errors.Is(err, client.ErrIncomplete) { // That error follows the verdict.
			return "", "", err
		}
		return r.file.VerifierKey, r.file.Checkpoint.Note, cmp.Or(vc.checkExpectations(r.file, policy, args), r.checkAuditor(auditor))
	}); err != nil {
		return err
	}
	if auditor == "" && r.file.HasConfirmation() {
		defer fmt.Fprintln(vc.out.stderr, "scribe: the file claims a confirmation; to check it, pass your auditor's public key with --auditor")
	}
	if err := vc.printVerdict(&r); err != nil {
		return err
	}

	if auditor != "" && !r.audited.Entries {
		return fmt.Errorf("%s is %w; ask its issuer for a file that is made with --auditor", vc.flags.file, client.ErrNotAudited)
	}
	return cmp.Or(checkTotals(r.file), checkCoverage(r.file, vc.flags.allowsIncomplete))
}

// checkTotals returns an error if the file has readable values, and a total to which none contributes.
func checkTotals(f *client.EvidenceFile) error {
	isReadable := func(r client.EvidenceRecord) bool { return r.Op == tlog.OpPut && !r.Erased }
	if f.Claim.NoValues || !slices.ContainsFunc(f.Records, isReadable) {
		return nil
	}

	for _, total := range f.Totals {
		if total.Count == 0 {
			return evidence.NoSummandError(total.Path)
		}
	}
	return nil
}

// printVerdict prints the records and the verdict of a valid file.
func (vc *verifyCmd) printVerdict(r *evidenceReport) error {
	if vc.out.json {
		return r.printJSON(vc.out.stdout, true)
	}
	if err := r.printRecords(vc.out.stdout); err != nil {
		return err
	}
	count, subject := humanize.Count(len(r.file.Records), "such record", "such records"), "these keys and this period"
	source := ", according to the issuer"
	if r.audited.Entries {
		source = ""
	}
	if x := r.file.Index; x != nil && !x.Coverage.IsComplete() {
		return r.printSummary(vc.out.stdout, "verified: the index has "+count+" for this query"+describeLimit(x)+", and none is altered; the answer "+
			describeOmissions(x.Coverage)+source)
	} else if x != nil {
		subject = "this query" + describeLimit(x)
	}
	return r.printSummary(vc.out.stdout, "verified: the ledger has "+count+" for "+subject+"; none is altered or missing"+source)
}

// checkExpectations checks a valid file against the flags and the KEY argument.
func (vc *verifyCmd) checkExpectations(f *client.EvidenceFile, policy *witness.Policy, args []string) error {
	if policy != nil {
		if err := f.CheckPolicy(policy); err != nil {
			return err
		}
	}
	isArg := func(e client.EvidenceRecord) bool { return string(e.Key) == args[0] }
	if len(args) > 0 && f.Index != nil && !slices.ContainsFunc(f.Records, isArg) {
		return &client.ProofError{Step: "record", Err: fmt.Errorf("the result recorded in the file does not include %s", humanize.Key(args[0]))}
	}
	if len(args) > 0 && !hasKeyInRange(&f.Claim, args[0]) {
		return &client.ProofError{Step: "record",
			Err: fmt.Errorf("the file covers %s, not %s", describeKeys(&f.Claim), humanize.Key(args[0]))}
	}
	if !vc.flags.opts.HasValue {
		return nil
	}
	if len(args) == 0 {
		return &usageError{"with an evidence file, --value requires KEY"}
	}
	value, err := vc.env.awaitValue([]string{vc.flags.value})
	if err != nil {
		return err
	}
	return checkNewestValue(f, args[0], value)
}

// checkNewestValue checks that the newest record of key in f is a put of value.
func checkNewestValue(f *client.EvidenceFile, key string, value []byte) error {
	bySeq := slices.SortedFunc(slices.Values(f.Records), func(a, b client.EvidenceRecord) int { return cmp.Compare(b.Seq, a.Seq) })
	for _, e := range bySeq {
		if string(e.Key) != key {
			continue
		}
		switch {
		case e.SubjectID != "" && e.Subject == "":
			return errEncryptedValue(&e)
		case e.SubjectID != "" && bytes.Equal(e.Value, value), e.SubjectID == "" && e.Op == tlog.OpPut && e.ValueHash == sha256.Sum256(value):
			return nil
		}
		return &client.ProofError{Step: "value", Err: fmt.Errorf("entry %d, the key's newest version, is not a put of that value", e.Seq)}
	}
	return &client.ProofError{Step: "value", Err: errors.New("the key has no live version")}
}

// parseFingerprints returns the hex digits of each fingerprint in text. A ledger has two during a
// key rotation.
func parseFingerprints(text string) (fingerprints []string, err error) {
	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(":-\ufeff", r) }
	sums, err := hex.DecodeString(strings.Join(strings.FieldsFunc(text, isSeparator), ""))
	if text != "" && (err != nil || len(sums) == 0 || len(sums)%sha256.Size != 0) {
		return nil, &usageError{"--fingerprint must have all 64 hex digits that scribe checkpoint --fingerprint prints"}
	}
	for sum := range slices.Chunk(sums, sha256.Size) {
		fingerprints = append(fingerprints, hex.EncodeToString(sum))
	}
	return fingerprints, nil
}

// saveRange implements --save for a range: it writes an evidence file.
func (vc *verifyCmd) saveRange(ctx context.Context, c *client.Client) error {
	saver, span := evidenceSaver{vc.out, vc.trust}, &vc.flags.span
	f, err := saver.fetch(ctx, c, client.EvidenceOptions{Prefix: span.Prefix, Start: span.Start, End: span.End,
		PartialPrefix: vc.flags.partialPrefix, NoValues: vc.flags.opts.NoValue})
	if err != nil {
		return err
	}
	return saver.save(f, vc.flags.save, "")
}

// saveLatest implements --latest with --save: it writes an evidence file for one key.
func (vc *verifyCmd) saveLatest(ctx context.Context, c *client.Client, key string) error {
	saver, flags := evidenceSaver{vc.out, vc.trust}, &vc.flags
	f, err := saver.fetch(ctx, c, client.EvidenceOptions{Start: key, End: key + "\x00", NoValues: flags.opts.NoValue || (flags.opts.HasValue && flags.saveValue == "")})
	switch {
	case err != nil || !flags.opts.HasValue:
	case len(f.Records) > 0 && f.Records[0].SubjectID != "": // The file may lack the salt.
		_, err = c.Verify(ctx, key, client.VerifyOptions{Seq: &f.Records[0].Seq, Value: flags.opts.Value, HasValue: true})
	default:
		err = checkNewestValue(f, key, flags.opts.Value)
	}
	switch {
	case err != nil || flags.saveValue == "":
	case len(f.Records) == 0:
		err = errors.New("cannot save the value: the key has no live version")
	case f.Records[0].Erased:
		err = errEncryptedValue(&f.Records[0])
	default:
		err = vc.out.overwriteResult(flags.saveValue, userfile.ModeOfValue(f.Records[0].Subject), f.Records[0].Value)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(key), err)
	}
	return saver.save(f, flags.save, "")
}
