package nodeapi

import "github.com/scribe-ledger/scribe/client"

// A BackupRequest describes an existing backup to a node.
type BackupRequest = client.BackupRequest
