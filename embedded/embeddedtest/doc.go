// Package embeddedtest gives unit tests a real ledger in memory.
package embeddedtest
