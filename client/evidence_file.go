package client

import (
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxEvidenceBytes limits an evidence file in either form.
const maxEvidenceBytes = 256 << 20

// The HTML form is a page with the JSON document between these tags. The files are generated from
// sdk/typescript/page.
const documentOpen, documentClose = `<script type="application/json" id="evidence">`, "</script>"

// looksOpen starts the settings that determine how a page looks. They cannot change what it says.
const looksOpen = `<script type="application/json" id="looks">`

var (
	//go:embed evidence_page.html
	evidencePage string // the template that HTML writes
	//go:embed evidence_pages.txt
	knownPages string // the SHA-256 of every released page, one per line
)

// pageVersion finds the position that a page claims to have in knownPages, counted from 1.
var pageVersion = regexp.MustCompile(`<meta name="scribe-page" content="([0-9]{1,4})"`)

// An EvidenceFile is a verified statement of the records that a key range has in a period, or of
// the answer to an index query. Its fields describe the file; changing them does not affect the
// file itself.
type EvidenceFile struct {
	ID    merkle.Hash     // names the claim and the checkpoint, such as on paper
	Claim EvidenceOptions // exactly one of AsOfTime, ToTime and Query is set
	// Records has all records that Claim selects: in the order of the index with Query, in seq order
	// with History, and otherwise in key order.
	Records     []EvidenceRecord
	Checkpoint  SignedCheckpoint
	VerifierKey string          // the key with which the checkpoint was verified; see [Fingerprint]
	Cosigners   []string        // names of the other signers, such as witnesses; verified only by a Policy
	Totals      []EvidenceTotal // those that the file's maker has named
	// HasNeighbors indicates version 1 of the format, whose proofs also reveal records that are not in
	// Records. They show all fields of those records except the values.
	HasNeighbors bool
	NeighborKeys []string       // their keys outside the claimed range, sorted
	OtherRecords int            // their number inside the range: superseded, deleted or outside the period
	Index        *IndexEvidence // set if Claim.Query is; NeighborKeys then has all keys that are not in Records

	document  string
	extract   *stateproof.Extract // nil with HasNeighbors
	recorded  []uint64            // as in verify.Attestation
	auditNote string              // likewise
}

// An EvidenceTotal is the exact sum of a JSON field over the records of an evidence file.
type EvidenceTotal struct {
	Path  string `json:"path"`
	Sum   string `json:"sum"`   // in decimal
	Count int    `json:"count"` // the records that have a number there; the others are not included
}

func totalsOf(a *verify.Attestation) (totals []EvidenceTotal) {
	for _, t := range a.AddTotals() {
		totals = append(totals, EvidenceTotal(t))
	}
	return totals
}

// An attestation is a file that is valid under the key that it names, which need not be trusted.
type attestation struct{ file EvidenceFile }

// checkDocument verifies a document in either format with the key that it names.
func checkDocument(document string) (*attestation, error) {
	s, err := converted(verify.CheckStatement(document))
	if err == nil {
		return rangeAttestation(s), nil
	}
	answer, indexErr := converted(verify.CheckIndexStatement(document))
	switch {
	case errors.Is(indexErr, verify.ErrOtherFormat):
		return nil, err
	case indexErr != nil:
		return nil, indexErr
	}
	return wholeAnswer(answer)
}

// trust returns the file if one of the verifier keys has signed its checkpoint.
func (a *attestation) trust(verifiers []string) (*EvidenceFile, error) {
	f := new(a.file)
	var err error
	if f.VerifierKey, err = trustedSigner(f.Checkpoint, f.VerifierKey, verifiers); err != nil {
		return nil, err
	}
	return f, nil
}

// An EvidenceRecord is a put or a delete in an evidence file.
type EvidenceRecord struct {
	tlog.Record
	Value []byte // nil for a delete, for an erased value, and with NoValues
	// ContentType is that of Value. If the value is encrypted, SubjectID is set, Record.ContentType
	// is the envelope, and Record.ValueHash is that of the ciphertext.
	ContentType string
	SubjectID   string
	Subject     string // set together with Value
	Erased      bool   // proven; never set with NoValues
	Expired     bool   // as in Entry; proven
}

// CheckEvidence verifies an evidence file offline, in the JSON or the HTML form. One of the verifier
// keys must have signed it, or have endorsed its signer through the file's key chain. The
// caller must check that the file's Claim is the one that it expects. [Refused] reports true for
// all errors except those that match [ErrInconclusive] or [ErrIncomplete].
//
// ErrIncomplete comes with the verified file, whose index could not evaluate some documents. To accept
// such a file, ignore that error.
func CheckEvidence(data []byte, verifiers ...string) (*EvidenceFile, error) {
	document, err := documentOf(data)
	if err != nil {
		return nil, err
	}
	a, err := checkDocument(document)
	if err != nil {
		return nil, err
	}
	verifiers = trust.FollowChain(a.file.Checkpoint.Note, strings.Fields(strings.Join(verifiers, " ")))
	f, err := a.trust(verifiers)
	if err != nil {
		return f, excuseSigner(err, a.file.Checkpoint.Note, verifiers)
	}
	return f, f.checkComplete()
}

// EvidenceKey returns the verifier key that an evidence file or a receipt of erasure names, without
// verifying the file. Anyone can make a valid file with a key of their own, so compare the key's
// [Fingerprint] with one from the ledger's operator before you pass it to CheckEvidence.
func EvidenceKey(data []byte) (string, error) {
	document, err := documentOf(data)
	if err != nil {
		return "", err
	}
	return converted(verify.NamedKey(document))
}

// documentOf returns the JSON document of a file. It accepts only an unaltered page, because any
// other page could display something other than the document.
func documentOf(data []byte) (string, error) {
	if len(data) > maxEvidenceBytes {
		return "", invalidProof("document", "an evidence file has at most %d MiB", maxEvidenceBytes>>20)
	}
	const space = " \t\r\n"
	file := plaintext.DecodeDocument(data)
	if strings.HasPrefix(strings.TrimLeft(file, space), "{") {
		return file, nil
	}
	head, rest, _ := strings.Cut(file, documentOpen)
	document, tail, found := strings.Cut(rest, documentClose)
	if !found {
		return "", invalidProof("document", "the file is not evidence in the JSON or the HTML form")
	}
	known := strings.Fields(knownPages)
	if !strings.Contains(document, "<") && slices.Contains(known, templateHash(head, strings.TrimRight(tail, space)+"\n")) {
		return document, nil
	}
	if version := pageVersion.FindStringSubmatch(head); version != nil {
		if n, _ := strconv.Atoi(version[1]); n > len(known) {
			return "", fmt.Errorf("%w for this page; upgrade to check this, or ask for the JSON form", ErrClientTooOld)
		}
	}
	return "", invalidProof("page", "the page was altered, or was saved again by a browser; use the original file")
}

// templateHash identifies the text around a page's document, apart from its looks.
func templateHash(head, tail string) string {
	page := head + documentOpen + documentClose + tail
	if before, looks, ok := strings.Cut(page, looksOpen); ok {
		_, after, _ := strings.Cut(looks, "<")
		page = before + looksOpen + "<" + after
	}
	sum := sha256.Sum256([]byte(page))
	return hex.EncodeToString(sum[:])
}

// JSON returns the file in the JSON form.
func (f *EvidenceFile) JSON() []byte { return []byte(f.document) }

// HTML returns the file as a self-contained page that verifies and shows the records. It fails if
// the page would be too large for verifiers. A verifier that is older than this package may
// reject the page as too new, but accepts the JSON form.
func (f *EvidenceFile) HTML() ([]byte, error) {
	const escaped = `\u003c`
	if len(evidencePage)+len(f.document)+strings.Count(f.document, "<")*(len(escaped)-1) > maxEvidenceBytes {
		return nil, fmt.Errorf("client: the page would have more than %d MiB; use the JSON form", maxEvidenceBytes>>20)
	}
	head, tail, _ := strings.Cut(evidencePage, documentOpen)
	return []byte(head + documentOpen + strings.ReplaceAll(f.document, "<", escaped) + tail), nil
}

// CheckPolicy checks the file's checkpoint against a policy.
func (f *EvidenceFile) CheckPolicy(p Policy) error {
	return checkPolicy(p, f.Checkpoint, f.VerifierKey)
}

func checkPolicy(p Policy, s SignedCheckpoint, verifier string) error {
	if _, err := p.Open(s.Note, verifier); err != nil {
		return &UnwitnessedError{Checkpoint: s.Checkpoint, Err: err}
	}
	return nil
}

// Fingerprint returns the SHA-256 of a verifier key as 8 groups of 8 hex digits, for people to
// compare.
func Fingerprint(verifier string) string {
	sum := sha256.Sum256([]byte(strings.TrimSpace(verifier)))
	var groups []string
	for group := range slices.Chunk(sum[:], 4) {
		groups = append(groups, hex.EncodeToString(group))
	}
	return strings.Join(groups, " ")
}
