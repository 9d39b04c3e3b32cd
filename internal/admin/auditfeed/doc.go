// Package auditfeed reads a running ledger for package audit, which does not depend on the client.
package auditfeed
