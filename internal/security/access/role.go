package access

import (
	"fmt"
	"strings"
)

// Role determines the permissions of an access key.
type Role string

const (
	Reader      Role = "reader"      // reads entries and proofs under its prefixes
	Writer      Role = "writer"      // reads and writes under its prefixes
	Auditor     Role = "auditor"     // reads proofs, checkpoints, and entries without their values
	Confirmer   Role = "confirmer"   // reads the whole ledger as it is stored, and confirms audits
	Backup      Role = "backup"      // takes backups, and lists the erased and held subjects
	Monitor     Role = "monitor"     // reads metrics and health
	Maintainer  Role = "maintainer"  // a monitor that also reads logs, runs admin tasks and manages existing members
	Operator    Role = "operator"    // a maintainer that also adds members, each of which receives all data
	Admin       Role = "admin"       // manages access keys, and therefore has every permission
	Provisioner Role = "provisioner" // creates tenants on new prefixes, and manages those tenants
	Expirer     Role = "expirer"     // expires the values whose retention has ended
)

// RoleNames lists all roles, for help texts and errors.
const RoleNames = "reader, writer, auditor, confirmer, backup, expirer, monitor, maintainer, operator, provisioner or admin"

// Roles returns all roles.
func Roles() []Role {
	return []Role{Reader, Writer, Auditor, Confirmer, Backup, Expirer, Monitor, Maintainer, Operator, Provisioner, Admin}
}

// CanHavePrefixes reports whether an access key with this role can be restricted to prefixes. A
// confirmer and a backup cannot, because an audit and a backup cover the whole ledger.
func (r Role) CanHavePrefixes() bool { return r == Reader || r == Writer || r == Auditor }

// monitorLevel is the feature level that adds the role Monitor.
const monitorLevel = 11

// Level returns the feature level that a cluster needs before an access key can have the role, or 0 if
// every member knows the role. An older member would reject the key that the others accept.
func (r Role) Level() uint16 {
	if r == Monitor {
		return monitorLevel
	}
	return 0
}

// ParseRole parses a role name, ignoring case.
func ParseRole(s string) (Role, error) {
	for _, r := range Roles() {
		if strings.EqualFold(strings.TrimSpace(s), string(r)) {
			return r, nil
		}
	}
	return "", fmt.Errorf("invalid role %.40q: expected %s", s, RoleNames)
}

// Permission is the privilege that a request requires. No role grants the zero value, so a route
// that does not declare a permission is denied.
type Permission uint8

const (
	Nothing          Permission = iota + 1 // no access key required
	AnyKey                                 // any valid access key
	Inspect                                // proofs of keys, and entries without their values
	ReadStored                             // values as they are stored, which is encrypted if they have a subject
	Read                                   // ReadStored, and the plaintext of values that have a subject
	Write                                  // puts and deletes
	InspectNeighbors                       // Inspect, for proofs that reveal the keys next to the requested ones
	InspectAll                             // Inspect, for data that reveals keys anywhere in the ledger
	Observe                                // metrics, and the details of health
	Operate                                // existing members, logs, settings, admin tasks
	AddMembers                             // joins and member addresses; a member receives all data
	BackUp                                 // snapshots, the wrapped subject keys, and the list of erased and held subjects
	Administer                             // access key management
	ManageSubjects                         // list, hold and erase the subjects of one's tenant; no role grants it
	Provision                              // create tenants, manage their access keys, close them
	Expire                                 // run expiry, but not change a retention or a hold
	ReadRetention                          // see the retention of one's tenant; no role grants it
)

// grants lists the permissions of each role.
var grants = map[Role][]Permission{
	Reader:      {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, ReadStored, Read},
	Writer:      {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, ReadStored, Read, Write},
	Auditor:     {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll},
	Confirmer:   {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, ReadStored},
	Backup:      {Nothing, AnyKey, BackUp},
	Expirer:     {Nothing, AnyKey, Expire},
	Monitor:     {Nothing, AnyKey, Observe},
	Maintainer:  {Nothing, AnyKey, Observe, Operate},
	Operator:    {Nothing, AnyKey, Observe, Operate, AddMembers},
	Admin:       {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, ReadStored, Read, Write, Observe, Operate, AddMembers, BackUp, Administer, Provision, Expire},
	Provisioner: {Nothing, AnyKey, Provision},
}
