package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

const subjectsPath = "/v1/admin/subjects"

// A Subject selects a person whose values can be erased. Either Name or ID must be set.
// For its own subjects, a tenant with [AccessKey.ManageSubjects] does not need the admin role.
type Subject struct {
	Name string `json:"subject,omitempty"`    // as in PutOptions.Subject
	ID   string `json:"subject_id,omitempty"` // as in Entry.SubjectID
	// Tenant owns the subject. The default is the tenant of the access key, if it has one.
	Tenant string `json:"tenant,omitempty"`
}

// A SubjectStatus is what the ledger records about a subject. It is not proven.
type SubjectStatus struct {
	ID string `json:"subject_id"`
	// ErasedThrough is the last generation of the subject's keys whose erasure was ordered, and
	// DestroyedThrough is the last that is gone from the key store. Generations start at 1.
	ErasedThrough    uint32 `json:"erased_through"`
	DestroyedThrough uint32 `json:"destroyed_through"`
	Hold             bool   `json:"hold"`
	// Expired indicates that the latest erasure was an expiry, which leaves the subject's newer values.
	// WasErased is set only with Expired, if the person was also erased at an earlier time.
	Expired   bool `json:"expired,omitempty"`
	WasErased bool `json:"was_erased,omitempty"`
	// TenantHold indicates that the subject's whole tenant is held. DescribeSubject sets it with Hold.
	TenantHold bool `json:"tenant_hold,omitempty"`
	// Marker is MarkerTenant or MarkerPeriods for a listed status that belongs to no person.
	Marker string `json:"marker,omitempty"`
	// PendingReason and DestroyAt are as in an [ErasureReceipt]. DescribeSubject sets them only if the
	// time is known, and Subjects never does.
	PendingReason string    `json:"pending_reason,omitempty"`
	DestroyAt     time.Time `json:"destroy_at,omitzero"`
	// LiveKeys is the number of keys that are not erased. Only DescribeSubject sets it.
	LiveKeys int `json:"live_keys,omitempty"`
	// Tenant is set if DescribeSubject got a name without a tenant, and describes this tenant's subject.
	// In a list, it is the tenant of a hold, if that is known.
	Tenant string `json:"tenant,omitempty"`
	// Seq and Time are those of the entry that holds the status. Only Subjects sets them.
	Seq  uint64    `json:"seq,omitempty"`
	Time time.Time `json:"time,omitzero"`
	// LedgerID identifies the ledger that has listed the status. Restores keep it. Only Subjects sets it.
	LedgerID string `json:"ledger_id,omitempty"`
}

// The values of SubjectStatus.Marker. A replay needs these statuses too.
const (
	MarkerTenant  = "tenant"  // the legal hold of a whole tenant
	MarkerPeriods = "periods" // the number of monthly periods that expiry has closed
)

// ErrNoReceipt indicates that the server reports an erasure, but cannot sign a receipt at
// the moment. [Client.ErasureReceipt] returns one later.
var ErrNoReceipt = errors.New("the subject was erased, but no member can sign a receipt at the moment")

// Erase destroys a subject's keys, so that no value that was written for it can be read again. It
// cannot be undone. It requires the admin role, and can fail with CodeSubjectNotFound,
// CodeSubjectAmbiguous or CodeLegalHold, in which case it has changed nothing. After an
// *OutcomeUnknownError, call it again. Check [ErasureReceipt.Left] for values that remain readable.
//
// If the subject's keys have versions without a subject, which stay readable, or if the search for those
// fails, Erase erases the subject and returns the receipt with a [*PlaintextError], which also has it. To
// accept such versions, use [Client.EraseWithOptions].
//
// A name without a tenant also reaches the one tenant's subject that access keys without a tenant have
// written under that name. If there are several, or if the values are under the prefixes of several
// writers, the name may stand for different people. Erase then fails with CodeSubjectAmbiguous; use
// [Client.EraseAllPrefixes] if it is one person.
//
// The receipt's proof is verified as by [Client.ErasureReceipt]. It must be for this subject, and newer
// than every entry that the client knew of. If it is not Complete, the values are erased, and the
// cluster destroys the keys later: at DestroyAt, or when its key store responds again.
func (c *Client) Erase(ctx context.Context, s Subject) (*ErasureReceipt, error) {
	return c.EraseWithOptions(ctx, s, EraseOptions{})
}

// EraseAllPrefixes is like [Client.Erase], but states that the subject is one person under the prefixes
// of all writers. A name without a tenant then reaches every tenant's subject that
// access keys without a tenant have written to, with all of its values. It never reaches a subject that
// only a tenant has written to. A legal hold on one of the subjects prevents the erasure of all. If the
// hold is placed during the call, the error names the tenants whose subjects are already erased.
//
// The receipt is for one of the subjects, and is Complete only if all erasures are.
// [ErasureReceipt.Reached] has the ids for [Client.ErasureReceipt].
func (c *Client) EraseAllPrefixes(ctx context.Context, s Subject) (*ErasureReceipt, error) {
	return c.EraseWithOptions(ctx, s, EraseOptions{AllPrefixes: true})
}

// EraseOptions configures [Client.EraseWithOptions].
type EraseOptions struct {
	AllPrefixes bool // see [Client.EraseAllPrefixes]
	// AcceptPlaintext prevents a *PlaintextError. ErasureReceipt.Plaintext still has the count.
	AcceptPlaintext bool
	// ScanOlder extends the search for plaintext to the segments from before feature level 7, which the
	// server must read in full.
	ScanOlder bool
}

// EraseWithOptions is like [Client.Erase], with options.
func (c *Client) EraseWithOptions(ctx context.Context, s Subject, o EraseOptions) (*ErasureReceipt, error) {
	if err := s.check(); err != nil {
		return nil, err
	}

	request := struct {
		Subject
		AllPrefixes bool `json:"all_prefixes,omitempty"`
		ScanOlder   bool `json:"scan_older,omitempty"`
	}{s, o.AllPrefixes, o.ScanOlder}
	var w struct {
		Reached []Subject `json:"reached"`
		SubjectStatus
		Receipt   json.RawMessage `json:"receipt"`
		Left      *Namesakes      `json:"left"`
		Remains   *Remains        `json:"remains"`
		Plaintext *plaintextPart  `json:"plaintext"`
	}
	known := c.own.knownSize()
	if err := c.postErasure(ctx, subjectsPath+"/erase", request, true, &w); err != nil {
		return nil, err
	}
	if w.Receipt == nil {
		return nil, fmt.Errorf("client: %w; its id is %s", ErrNoReceipt, sanitizeText(w.ID))
	}

	// A relay can return a genuine receipt without passing the request on. The receipt must
	// therefore be the result of this erasure.
	r, err := c.values.acceptErasureReceipt(ctx, c.direct(), append(w.Receipt, '\n'), w.ID)
	switch {
	case err != nil:
	case (s.Name != "" && r.Subject != s.Name) || (s.ID != "" && !strings.EqualFold(r.SubjectID, s.ID)):
		err = invalidProof("subject", "the receipt is for another subject")
	case r.Record.Seq < min(known, c.own.knownSize()): // A failover voids what the client knew.
		// Every erasure appends a status, and an older one need not cover the newest values.
		err = invalidProof("status", "the receipt is for an earlier erasure, in entry %d", r.Record.Seq)
	case r.Expired && !r.WasErased:
		// WasErased is accepted, because an expiry can follow this erasure before the receipt is
		// made.
		err = invalidProof("status", "the receipt is for an expiry, which leaves the newer values")
	case !r.Complete && r.ErasedThrough <= w.DestroyedThrough:
		// The response calls the keys destroyed, and its receipt does not. Otherwise an incomplete
		// receipt means that this or a concurrent erasure is pending.
		err = invalidProof("status", "the receipt does not state that the keys were destroyed")
	}
	if err != nil {
		// A receipt that fails verification does not show that nothing was erased.
		return nil, &OutcomeUnknownError{Err: fmt.Errorf("verifying the receipt: %w", err)}
	}

	// No proof covers the other fields of the response.
	if !r.Complete {
		r.PendingReason, r.DestroyAt = sanitizeText(w.PendingReason), w.DestroyAt
	}
	r.Left, r.Tenant, r.Reached = w.Left, w.Tenant, w.Reached
	r.Remains = w.Remains
	c.embedKeyChain(ctx, &r.Checkpoint, &r.document)

	r.Plaintext = c.finishPlaintextSearch(ctx, w.Plaintext)
	if r.Plaintext.mayRemain() && !o.AcceptPlaintext {
		return r, &PlaintextError{Plaintext: *r.Plaintext, Receipt: r}
	}
	return r, nil
}

// MaxErasedSubjects is the most names that FindErasedSubjects takes.
const MaxErasedSubjects = 256

// FindErasedSubjects returns those of the named subjects that were ever erased, even if they have
// had writes since. An expiry does not count. It requires the writer role. The result is not proven.
func (c *Client) FindErasedSubjects(ctx context.Context, names []string) (erased []string, err error) {
	isErased, err := c.findErased(ctx, map[string][]string{"subjects": names})
	for i := range isErased {
		if isErased[i] {
			erased = append(erased, names[i])
		}
	}
	return erased, err
}

// FindErasedPuts reports for each of up to MaxErasedSubjects puts whether [Writer.UnlessErased] would
// reject it. Unlike FindErasedSubjects, it covers the subject of the tenant that owns the put's key.
func (c *Client) FindErasedPuts(ctx context.Context, puts []BatchOp) ([]bool, error) {
	var names, keys []string
	for _, put := range puts {
		// No more of a key can be within a prefix.
		names, keys = append(names, put.Subject), append(keys, put.Key[:min(len(put.Key), access.MaxPrefixBytes)])
	}
	return c.findErased(ctx, map[string][]string{"subjects": names, "keys": keys})
}

func (c *Client) findErased(ctx context.Context, request map[string][]string) ([]bool, error) {
	const path = "/v1/subjects/erased"
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	var w struct {
		Erased []bool `json:"erased"`
	}
	r := &call{method: http.MethodPost, target: path, body: body, header: map[string]string{"Content-Type": "application/json"}}
	if err := c.doJSON(ctx, r, &w); err != nil {
		return nil, err
	}
	if len(w.Erased) != len(request["subjects"]) {
		return nil, &ProtocolError{Path: path, Problem: "the response does not match the request"}
	}
	return w.Erased, nil
}

// DescribeSubject returns the status of a subject, or an *Error with CodeSubjectNotFound. It
// requires the admin role.
func (c *Client) DescribeSubject(ctx context.Context, s Subject) (out SubjectStatus, err error) {
	err = c.callSubject(ctx, "describe", s, false, &out)
	return out, err
}

// Hold places a legal hold on a subject, so that Erase fails with CodeLegalHold. It is idempotent,
// and requires the admin role. Without a tenant, it also covers the tenants' subjects of that name.
func (c *Client) Hold(ctx context.Context, s Subject) (out SubjectStatus, err error) {
	err = c.callSubject(ctx, "hold", s, true, &out)
	return out, err
}

// Release reverses Hold.
func (c *Client) Release(ctx context.Context, s Subject) (out SubjectStatus, err error) {
	err = c.callSubject(ctx, "release", s, true, &out)
	return out, err
}

func (s Subject) check() error {
	if (s.Name == "") == (s.ID == "") {
		return errors.New("client: a Subject must have either a Name or an ID")
	}
	return checkSubject(s.Name)
}

func (c *Client) callSubject(ctx context.Context, action string, s Subject, change bool, out any) error {
	if err := s.check(); err != nil {
		return err
	}
	return c.postErasure(ctx, subjectsPath+"/"+action, s, change, out)
}

// Subjects iterates over the subjects that were ever erased or held, or whose values have expired, and
// over the markers (see SubjectStatus.Marker), in the order of their ids.
//
// It requires the admin or backup role, or [AccessKey.ManageSubjects]. A tenant gets the subjects with a
// value under its prefixes. To save the list for a restore, use [Client.WriteErasureList].
func (c *Client) Subjects(ctx context.Context) iter.Seq2[SubjectStatus, error] {
	return c.listSubjects(ctx, false)
}

// HeldSubjects is like [Client.Subjects], but lists only the legal holds that are in effect.
func (c *Client) HeldSubjects(ctx context.Context) iter.Seq2[SubjectStatus, error] {
	return c.listSubjects(ctx, true)
}

func (c *Client) listSubjects(ctx context.Context, onlyHeld bool) iter.Seq2[SubjectStatus, error] {
	return func(yield func(SubjectStatus, error) bool) {
		err := c.visitSubjectPages(ctx, onlyHeld, func(page *subjectPage) bool {
			for _, s := range page.Subjects {
				if !yield(s, nil) {
					return false
				}
			}
			return true
		})
		if err != nil {
			yield(SubjectStatus{}, err)
		}
	}
}

// ReplaySubject repeats the erasure and the hold that s records, in a ledger that was restored to an
// earlier time. It never releases a hold. It is idempotent, and requires the admin role. It fails with
// CodeBadRequest if s.LedgerID is another ledger's. [Client.ReplayErasures] repeats a whole list, and
// then ends the withholding of values.
func (c *Client) ReplaySubject(ctx context.Context, s SubjectStatus) (out SubjectStatus, err error) {
	request := map[string]any{"subject_id": s.ID, "erased_through": s.ErasedThrough, "hold": s.Hold}
	if s.LedgerID != "" {
		request["ledger_id"] = s.LedgerID
	}
	err = c.postErasure(ctx, subjectsPath+"/replay", request, true, &out)
	return out, err
}

// postErasure sends a request to an admin route of erasure. A nil request has no body.
func (d *dispatcher) postErasure(ctx context.Context, target string, request any, change bool, out any) (err error) {
	r := &call{method: http.MethodPost, target: target, change: change, lastsLong: CodeKeyStoreUnavailable}
	if request != nil {
		r.header = map[string]string{"Content-Type": "application/json"}
		if r.body, err = json.Marshal(request); err != nil {
			return err
		}
	}
	return d.doJSON(ctx, r, out)
}

// checkSubject validates an optional name, which a header or JSON could otherwise alter.
func checkSubject(name string) error {
	if name == "" {
		return nil
	}
	if err := erasure.CheckName(name); err != nil {
		return fmt.Errorf("client: %w", err)
	}
	return nil
}

// A Namesake is a subject with the same name as another, but not the same tenant.
type Namesake struct {
	ID     string `json:"subject_id"`
	Tenant string `json:"tenant,omitempty"`
	Count  int    `json:"count"` // of the values found that are not erased
	Seq    uint64 `json:"seq"`   // of the first of them
	Key    string `json:"key"`   // of that entry, for display: invalid UTF-8 is replaced
	// Shared indicates that an access key without a tenant wrote one of the values.
	Shared bool `json:"shared,omitempty"`
}

// Namesakes is the result of [Client.FindNamesakes]. It is not proven.
type Namesakes struct {
	Subjects []Namesake `json:"subjects"`
	// Incomplete, unless it is empty, states why there may be more subjects or values.
	Incomplete string `json:"incomplete,omitempty"`
}

// FindNamesakes returns the other subjects of the same name as s, that have readable values.
// It searches the prefixes of the tenant of s or, without one, of all tenants. It requires the same
// permission as DescribeSubject, but nothing needs to have been written for s.
func (c *Client) FindNamesakes(ctx context.Context, s Subject) (Namesakes, error) {
	if err := checkSubject(s.Name); err != nil {
		return Namesakes{}, err
	}
	var w struct {
		Namesakes Namesakes `json:"namesakes"`
	}
	err := c.postErasure(ctx, subjectsPath+"/describe", struct {
		Subject
		Namesakes bool `json:"namesakes"`
	}{s, true}, false, &w)
	return w.Namesakes, err
}
