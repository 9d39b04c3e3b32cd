package httpapi

import (
	"cmp"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// A Backend is what the API serves, as a set of narrow parts. Its fields must not change once
// Options.Backend has returned it, and a Backend is identified by its address. There are three kinds:
//
//   - A member, from package wiring, has every part.
//   - An archive reader, from ArchiveBackend, has no Member, Lookups or Extracts.
//   - A node that is not open has only Status, Keys and Closed.
//
// call.checkBackend rejects a request whose route needs a part that is missing, so most handlers
// never test for one.
type Backend struct {
	Status StatusReporter
	Keys   KeyReader
	// Closed is the error of every request that needs a ledger, or nil if there is one.
	Closed error

	View
	// WithGate returns the same View for one client, whose reads pass gate before each request to the
	// object store; see ledger.Ledger.WithGate. Code that wraps a part of View must also wrap that part
	// of the result. If WithGate is nil, all requests use View.
	WithGate func(gate quota.Gate) View
	Store    ColdStore
	Replica  Replica
	// Subjects is nil without a key store. Its lookups pass no gate, so a read uses call.gatedSubjectKeys.
	Subjects *subject.Keys

	Member *Member
	// Applications is nil unless applications wait for the operator after a restore.
	Applications ApplicationGate
	// ReservedPrefix returns the ledger's reserved prefix. It is set if Keys can ignore the ledger's
	// access keys, as a command that reads a bucket does.
	ReservedPrefix func() string
}

// A View has the parts that read the ledger's files, and can therefore wait for the object store.
// Their methods return the errors of package ledger and *vfs.CorruptError. For data that exists only
// in the object store, they may return tier.ErrUnavailable, possibly wrapped in a *ledger.ColdError.
type View struct {
	Reads    EntryReader
	Tree     TreeReader
	Proofs   Prover
	Lookups  Lookups       // nil on an archive reader
	Extracts ExtractProver // nil on an archive reader
}

// A Member has the parts that only a member of the cluster can provide.
type Member struct {
	Writes   Writer
	Keys     KeyManager
	Indexes  IndexManager
	Books    BookManager
	Signer   Signer
	Cluster  Membership
	Storage  Maintainer
	Recovery Recovery
	Rejoiner Rejoiner // nil unless a process can reopen the node, as scribe-node does
}

// Always returns an Options.Backend function that always returns b.
func Always(b *Backend) func() *Backend { return func() *Backend { return b } }

// An Archive is the published data of a ledger. *readonly.Archive implements it.
type Archive[Gated any] interface {
	StatusReporter
	KeyReader
	EntryReader
	TreeReader
	Prover
	ColdStore
	Replica
	WithGate(gate quota.Gate) Gated
	Subjects() *subject.Keys
	ReservedPrefix() string
}

// ArchiveBackend returns the backend of an archive reader.
func ArchiveBackend[A Archive[A]](archive A) *Backend {
	viewOf := func(a A) View { return View{Reads: a, Tree: a, Proofs: a} }
	return &Backend{
		Status:         archive,
		Keys:           archive,
		View:           viewOf(archive),
		WithGate:       func(gate quota.Gate) View { return viewOf(archive.WithGate(gate)) },
		Store:          archive,
		Replica:        archive,
		Subjects:       archive.Subjects(),
		ReservedPrefix: archive.ReservedPrefix,
	}
}

// IsProtected reports whether the ledger requires an access key for every request, as far as b knows.
func (b *Backend) IsProtected() bool {
	keys, err := b.Keys.Access()
	return err != nil || keys.Protected()
}

// RequireMember returns b.Member, or the reason why b has none.
func (b *Backend) RequireMember() (*Member, error) {
	switch {
	case b.Closed != nil:
		return nil, b.Closed
	case b.Member == nil:
		return nil, &nodeapi.Unavailable{Reason: nodeapi.ReadOnly, Detail: "this server reads a ledger's archive in an " +
			"object store, so it accepts no writes and belongs to no cluster; send the request to a member of the cluster"}
	}
	return b.Member, nil
}

// isArchive reports whether b has only the ledger's published data.
func (b *Backend) isArchive() bool { return b.Member == nil && b.Closed == nil }

// subjectKeys returns b.Subjects, or nodeapi.ErrNoErasure.
func (b *Backend) subjectKeys() (*subject.Keys, error) {
	if b.Subjects == nil {
		return nil, nodeapi.ErrNoErasure
	}
	return b.Subjects, nil
}

// checkBackend returns an error unless the backend has the parts that the route needs.
func (c *call) checkBackend() error {
	rt, b := c.req.route, c.backend
	switch {
	case rt.whileClosed:
		return nil
	case b.Closed != nil && rt.public:
		// The caller is anonymous, so it must not learn why a protected ledger is closed.
		_, err := b.Keys.Access()
		return cmp.Or(err, b.Closed)
	case rt.member:
		_, err := b.RequireMember()
		return err
	}
	return b.Closed
}
