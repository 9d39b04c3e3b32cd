package access

import (
	"fmt"
	"strings"
)

// Role determines the permissions of an access key.
type Role string

const (
	Reader   Role = "reader"   // reads entries and proofs under its prefixes
	Writer   Role = "writer"   // reads and writes under its prefixes
	Auditor  Role = "auditor"  // reads proofs, checkpoints, and entries without their values
	Operator Role = "operator" // reads metrics and health, manages members, runs admin tasks; no data access
	Admin    Role = "admin"    // manages access keys, and therefore has every permission
)

// Roles returns all roles.
func Roles() []Role { return []Role{Reader, Writer, Auditor, Operator, Admin} }

// ParseRole parses a role name, ignoring case.
func ParseRole(s string) (Role, error) {
	for _, r := range Roles() {
		if strings.EqualFold(strings.TrimSpace(s), string(r)) {
			return r, nil
		}
	}
	return "", fmt.Errorf("invalid role %.40q: expected reader, writer, auditor, operator or admin", s)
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
	Operate                                // members, metrics, admin tasks
	Administer                             // access key management
)

// grants lists the permissions of each role.
var grants = map[Role][]Permission{
	Reader:   {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, Read},
	Writer:   {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, Read, Write},
	Auditor:  {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll},
	Operator: {Nothing, AnyKey, Operate},
	Admin:    {Nothing, AnyKey, Inspect, InspectNeighbors, InspectAll, Read, Write, Operate, Administer},
}
