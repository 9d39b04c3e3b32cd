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
	Maintainer  Role = "maintainer"  // reads metrics and health, runs admin tasks, manages existing members
	Operator    Role = "operator"    // a maintainer that also adds members, each of which receives all data
	Admin       Role = "admin"       // manages access keys, and therefore has every permission
	Provisioner Role = "provisioner" // creates tenants on new prefixes, and manages those tenants
)

// LevelMaintainer is the feature level that introduces Maintainer. To an older binary, an access
// key with that role grants nothing.
const LevelMaintainer = 5

// Roles returns all roles.
func Roles() []Role { return []Role{Reader, Writer, Auditor, Maintainer, Operator, Provisioner, Admin} }

// CanHavePrefixes reports whether an access key with this role can be restricted to prefixes.
func (r Role) CanHavePrefixes() bool { return r == Reader || r == Writer || r == Auditor }

// ParseRole parses a role name, ignoring case.
func ParseRole(s string) (Role, error) {
	for _, r := range Roles() {
		if strings.EqualFold(strings.TrimSpace(s), string(r)) {
			return r, nil
		}
	}
	return "", fmt.Errorf("invalid role %.40q: expected reader, writer, auditor, maintainer, operator, provisioner or admin", s)
}

// Permission is the privilege that a request requires. No role grants the zero value, so a route
// that does not declare a permission is denied.
type Permission uint8

const (
	Nothing          Permission = iota + 1 // no access key required
	AnyKey                                 // any valid access key
	Inspect                                // proofs of keys, and entries without their values
	Read                                   // values
	Write                                  // puts and deletes
	InspectNeighbors                       // Inspect, for proofs that reveal the keys next to the requested ones
	InspectAll                             // Inspect, for data that reveals keys anywhere in the ledger
	Operate                                // existing members, metrics, admin tasks
	AddMembers                             // joins and member addresses; a member receives all data
	Administer                             // access key management
	ManageSubjects                         // list, hold and erase the subjects of one's tenant; no role grants it
	Provision                              // create tenants, manage their access keys, close them
)

// grants lists the permissions of each role.
var grants = map[Role][]Permission{
	Reader:      {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, Read},
	Writer:      {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, Read, Write},
	Auditor:     {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll},
	Maintainer:  {Nothing, AnyKey, Operate},
	Operator:    {Nothing, AnyKey, Operate, AddMembers},
	Admin:       {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, Read, Write, Operate, AddMembers, Administer, Provision},
	Provisioner: {Nothing, AnyKey, Provision},
}
