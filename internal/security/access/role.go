package access

import (
	"fmt"
	"strings"
)

// Role is what a key is for.
type Role string

const (
	Reader   Role = "reader"   // reads what lies below its prefixes, and proofs of it
	Writer   Role = "writer"   // reads and writes it
	Auditor  Role = "auditor"  // sees proofs, checkpoints, and entries without their values
	Operator Role = "operator" // sees metrics and health, changes the members, does the admin tasks; sees no data
	Admin    Role = "admin"    // makes keys, and so may do everything
)

// Roles are all there are.
func Roles() []Role { return []Role{Reader, Writer, Auditor, Operator, Admin} }

// ParseRole reads the name of a role, in any letter case.
func ParseRole(s string) (Role, error) {
	for _, r := range Roles() {
		if strings.EqualFold(strings.TrimSpace(s), string(r)) {
			return r, nil
		}
	}
	return "", fmt.Errorf("%.40q is no role: one of reader, writer, auditor, operator, admin", s)
}

// Need is what a request takes. The zero Need is that of a request that nobody has thought of: no key is enough for it.
type Need uint8

const (
	Nothing    Need = iota + 1 // also without a key
	AnyKey                     // any valid key
	Inspect                    // proofs of keys, and entries without their values
	Read                       // values
	Write                      // puts and deletes
	InspectAll                 // Inspect, of what tells about keys anywhere in the ledger
	Operate                    // members, metrics, admin tasks
	Administer                 // keys
)

// grants says what each role is enough for.
var grants = map[Role][]Need{
	Reader:   {Nothing, AnyKey, Inspect, InspectAll, Read},
	Writer:   {Nothing, AnyKey, Inspect, InspectAll, Read, Write},
	Auditor:  {Nothing, AnyKey, Inspect, InspectAll},
	Operator: {Nothing, AnyKey, Operate},
	Admin:    {Nothing, AnyKey, Inspect, InspectAll, Read, Write, Operate, Administer},
}
