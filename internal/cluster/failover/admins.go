package failover

import (
	"bytes"
	"maps"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// A fenced member gives its entries to an admin, but its log no longer brings it revocations. It
// therefore asks the survivors for their admin access keys every second, and uses those in place of
// its own.

// maxAdminBytes keeps a reply within the size of a call. Further admins are left out.
const maxAdminBytes = 48 << 10

// adminKeys is a survivor's reply to stepAdmins.
type adminKeys struct {
	// IsCurrent is false if the survivor cannot be sure of its access keys. The rest is then unset.
	IsCurrent  bool              `json:"current"`
	Generation uint64            `json:"generation,omitempty"`
	Revision   uint64            `json:"revision,omitempty"` // 0 if the ledger is unprotected
	Prefix     string            `json:"prefix,omitempty"`
	Values     map[string][]byte `json:"values,omitempty"` // entry values by name
}

// fencedKeys is the access key table of a fenced member.
type fencedKeys struct {
	table       *access.Table
	from        adminKeys
	own         *access.Table // the member's own table, from which table was derived
	confirmedAt time.Time
}

// buildAdminKeys returns the reply to stepAdmins.
func (a *Agent) buildAdminKeys() *adminKeys {
	if !a.host.Ready() {
		return &adminKeys{}
	}
	keys, err := a.host.Access()
	if err != nil {
		return &adminKeys{}
	}
	return &adminKeys{IsCurrent: true, Generation: a.host.Ledger.Signing().Generation(a.host.Identity.ClusterID),
		Revision: keys.Revision(), Prefix: keys.Prefix(), Values: keys.Admins(maxAdminBytes)}
}

// pollAdmins asks the survivors of f for their admin access keys.
func (a *Agent) pollAdmins(f *identity.Failover) {
	for _, m := range f.Members {
		c := a.contactIfDue(contactKey{m.Member, string(stepAdmins)}, usualPause)
		if c == nil {
			continue
		}
		asked := c.called
		a.queueCall(m.Member, message{Step: stepAdmins}, func(reply *message) {
			switch {
			case reply == nil || reply.Cluster == a.host.Identity.ClusterID:
			case reply.Admins == nil && !reply.Fenced: // an older version, which cannot tell
				a.recordAdmins(&adminKeys{}, f, asked)
			case reply.Admins != nil && reply.Admins.IsCurrent:
				a.recordAdmins(reply.Admins, f, asked)
			}
		})
	}
}

// recordAdmins adopts a survivor's admin access keys, unless newer ones are known.
func (a *Agent) recordAdmins(from *adminKeys, f *identity.Failover, asked time.Time) {
	if a.Fenced() != f {
		// The fence was lifted during the call. The member's own access keys apply again.
		return
	}
	own := a.host.Ledger.Access()
	next := &fencedKeys{table: own, from: *from, own: own, confirmedAt: asked}
	was := a.fencedKeys.Load()
	switch {
	case was != nil && (from.Generation < was.from.Generation ||
		(from.Generation == was.from.Generation && (from.Revision < was.from.Revision || asked.Before(was.confirmedAt)))):
		return
	case was != nil && was.own == own && from.Generation == was.from.Generation && from.Revision == was.from.Revision:
		next.table = was.table
	case from.Revision > 0:
		admins := maps.Clone(from.Values)
		// A change that only this member's side made may be a revocation.
		maps.DeleteFunc(admins, func(name string, value []byte) bool {
			return own.Revision() > f.Size && !bytes.Equal(own.Value(name), value) && a.isWrittenSince(own.EntryKey(name), f.Size)
		})
		next.table = own.WithAdmins(from.Prefix, admins)
	}
	a.fencedKeys.Store(next)
}

// isWrittenSince reports whether key may have a version at or after seq.
func (a *Agent) isWrittenSince(key []byte, seq uint64) bool {
	it, err := a.host.Ledger.History(key, ^uint64(0), false)
	if err != nil {
		return true
	}
	defer it.Close()
	return (it.Next() && it.Entry().Seq >= seq) || it.Err() != nil
}

// FencedKeys returns the access keys of a fenced member, and when a survivor last confirmed its
// admins. The time is zero if none has. It takes no lock.
func (a *Agent) FencedKeys() (_ *access.Table, confirmedAt time.Time) {
	own := a.host.Ledger.Access()
	if k := a.fencedKeys.Load(); k != nil && k.own == own {
		return k.table, k.confirmedAt
	} else if k != nil {
		return k.table, time.Time{} // the member has since applied a change of its own
	}
	return own, time.Time{}
}
