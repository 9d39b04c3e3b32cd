// Scribe is the command-line client for a Scribe Ledger; scribe --help lists its commands. Most
// commands send requests to a node. Read commands can also use the ledger's archive in an object
// store without a server, and inspect, fsck and recover work directly on a node's files.
//
// The exit status is 0 on success, 1 on failure (including not found and failed verification), 2
// for a usage error, and 5 if fsck found corruption or verification against a given key failed. An
// error is printed as one line on standard error, which states what failed, where, and what to do.
//
// Each command is a struct that holds its flags and has a run method. app builds the command tree
// and gives each command the parts that it uses: environment, connector, contextStore, prompter,
// printer and exitPolicy.
//
// The prefix of a file's name is its topic:
//
//	app       the command tree, help, arguments, input and output, error messages and exit statuses
//	connect   endpoints, credentials, login, contexts and --bucket
//	read      get, history, range, entries and watch, their filters, and readers
//	write     put, del, add, batch and outcome, and pay, which submits transfers
//	holds     reserve, capture, void and expire, for holds of money
//	books     books and statement, which report on the accounts for a period
//	index     secondary indexes
//	bulk      import, export and migration from other databases
//	trust     verifier keys, checkpoints and remembered ledgers
//	verify    verification of keys, ranges and saved proofs
//	evidence  creation and display of evidence files
//	audit     audit and tamper-demo
//	init      the folders of a new cluster, a further member and a rehearsal
//	cluster   status, membership and upgrades
//	region    replication status, failover, failback and reconcile
//	storage   seal, compact, tier, scrub and store
//	recovery  backup, restore, recover and disaster
//	diag      doctor, debug, inspect, fsck and bench
//	key       access keys, signing keys and TLS certificates
//	subject   subjects, erasure and the key store
//	tenant    tenants, their legal holds, retentions and expiry
//	gateway   the verifying gateway
//	forward   forwarding to an HTTP endpoint
package main
