// Package client is the Go client for Scribe Ledger. It reads and writes over HTTP, retries
// requests that are safe to retry, and verifies proofs locally.
//
// # Everyday use
//
// [New] connects to a node or a cluster. With the ledger's verifier key (scribe checkpoint --verifier-key),
// every read is proven:
//
//	c, err := client.New([]string{"http://127.0.0.1:8001"}, client.Options{Verifiers: []string{key}})
//	...
//	receipt, err := c.Put(ctx, "orders/1", []byte("one book"), client.PutOptions{})
//	...
//	v, err := c.Get(ctx, "orders/1", client.GetOptions{})
//	switch {
//	case client.IsCode(err, client.CodeKeyNotFound): // the key has no value
//	case client.Refused(err): // the response failed verification
//	}
//
// Package [github.com/scribe-ledger/scribe/embedded] returns the same Client for a ledger inside
// your program or your tests. The examples use it, so they run without a server. The
// [Go client guide] is a tour. The sections after the index specify the client's guarantees.
//
// # Index by task
//
// To store and read data:
//
//   - One key, optionally with a [Condition] or at an earlier version ([Selector]): [Client.Put],
//     [Client.Get], [Client.Delete].
//   - Large values: [Client.PutReader], [Client.GetReader].
//   - Several keys atomically: [Client.Batch], [Client.BatchProven], [Client.BatchProvenAfter],
//     [Client.Transact], [Client.TransactWith], [Client.GetMany].
//   - Bulk writes: [Client.NewWriter].
//   - Look up a write whose outcome is unknown: [Client.Outcome].
//   - List keys, versions or entries: [Client.Range], [Client.History], [Client.Entries],
//     [Client.SizeBefore].
//   - Follow new entries: [Client.Watch], [Client.WatchBatches].
//   - Query JSON documents: [Client.Query], [Client.Uncovered].
//   - Manage the indexes of queries: [Client.AddIndex], [Client.AwaitIndex], [Client.Indexes],
//     [Client.RebuildIndex], [Client.DropIndex].
//   - Move money: [Client.SubmitTransfer], [Client.SubmitTransfers], [Client.SubmitTransferList].
//   - Hold money: [Client.Reserve], [Client.Increase], [Client.Capture], [Client.Void], [Client.ExpireHold].
//   - Make the ledger enforce double entry: [Client.SetAccountRules], [Client.Books], [Client.Unit],
//     [Client.DropAccountRules].
//   - Change the terms of one account: [Client.LimitAccount], [Client.FreezeAccount],
//     [Client.UnfreezeAccount], [Client.CloseAccount], [Client.ReopenAccount].
//   - Change one balance, or list its changes with their amounts: [Client.Add], [Client.Statement].
//   - List what was posted to an account, and what is pending: [Client.PostedStatement], [Client.OpenHolds].
//   - Close the client: [Client.Close], [Client.CloseIdleConnections].
//
// To erase personal data:
//
//   - Erase a subject, and prove it: [Client.Erase], [Client.EraseAllPrefixes],
//     [Client.EraseWithOptions], [Client.ErasureReceipt].
//   - Find subjects and their data: [Client.Subjects], [Client.DescribeSubject],
//     [Client.SubjectRecords], [Client.FindNamesakes], [Client.FindWriterPrefixes].
//   - Prevent an erasure with a legal hold: [Client.Hold], [Client.Release], [Client.HeldSubjects].
//   - Check which data is erased: [Client.FindErasedSubjects], [Client.FindErasedPuts].
//   - Find unencrypted values, which no erasure reaches: [Client.PlaintextVersions],
//     [Client.SearchPlaintext], [Client.CountPlaintext].
//
// To prove and audit:
//
//   - Prove records to someone else: [Client.MakeEvidence], [Client.FetchProof].
//   - Get the proof of a read: [Client.Verify], [Client.VerifyLatest], [Client.VerifyRange].
//   - Fetch and compare checkpoints: [Client.Checkpoint], [Client.CurrentCheckpoint],
//     [Client.ConsistencyProof], [Client.Accept].
//   - Audit the ledger: [Client.Audited], [Client.PublishAudit], [Client.ReplayRoot],
//     [Client.FetchBundle], [Client.KeepAnswers].
//
// To control what the client trusts, beyond its [Options]:
//
//   - Verifier keys: [Client.Verifiers], [Client.SetVerifiers], [Client.AddVerifierFiles],
//     [Client.FetchVerifiers], [Client.FetchKeyChanges], [Client.AddKeyChain].
//   - The pin and the state file: [Client.Pin], [Client.PinNote], [Client.SetPin],
//     [Client.SetStateFile], [Client.LoadState], [Client.SaveState], [Client.AcceptLoss].
//   - Requirements for a response: [Client.SetPolicy], [Client.RequireSignedTime],
//     [Client.AcceptSignedAnswers], [Client.AcceptUnsigned].
//   - The client's own access key: [Client.KeyPrefixes], [Client.PinKeyName],
//     [Client.CheckKeyName]. The prefix of all access keys: [Client.ReservedPrefix].
//
// To operate a cluster:
//
//   - Monitor it: [Client.Ping], [Client.Health], [Client.Status], [Client.Document].
//   - Change its members: [Client.Members], [Client.Join], [Client.Promote], [Client.Demote],
//     [Client.Leave], [Client.ForceLeave], [Client.LeaveAcceptingSplitBrain].
//   - Move the leader: [Client.TransferLeadership].
//   - Finish an upgrade: [Client.ConfirmUpgrade].
//   - Manage access keys: [Client.AddKey], [Client.Keys], [Client.ListKeys], [Client.RotateKey],
//     [Client.RevokeKey].
//   - Manage tenants: [Client.CreateTenant], [Client.CreateTenantIfAbsent],
//     [Client.CreateTenantWithOptions], [Client.Tenant], [Client.Tenants], [Client.HoldTenant],
//     [Client.ReleaseTenant], [Client.CloseTenant], [Client.CloseTenantWithProgress],
//     [Client.CloseTenantWithOptions].
//   - Expire values: [Client.SetRetention], [Client.ShortenRetention], [Client.Retentions],
//     [Client.Expire], [Client.ResumeExpiry].
//   - Rotate the ledger's own keys: [Client.RotateSigningKey], [Client.RotateMasterKey].
//   - Maintain storage: [Client.Seal], [Client.Compact], [Client.Scrub], [Client.Tier],
//     [Client.TierStatus].
//   - Back up: [Client.Snapshot], [Client.SnapshotFor], [Client.ConfirmBackup],
//     [Client.BackUpKeyStore], [Client.WriteErasureList].
//   - Finish a restore or a recovery: [Client.InspectStores], [Client.TakeStores],
//     [Client.RestoreKeyStore], [Client.RecordKeyLoss], [Client.ReplayErasures],
//     [Client.ReplaySubject], [Client.ReplayRetention], [Client.MarkChecklist].
//   - Fail over between regions: [Client.Failover], [Client.Failback], [Client.Tail],
//     [Client.Reconcile].
//
// # Writes and retries
//
// Every write carries an Idempotency-Key, either the caller's or a random one. After a lost
// connection or a 429, 502, 503 or 504 response, the client retries on the next endpoint with the
// same idempotency key, and waits for a bounded, jittered time between rounds. If the outcome is
// still unknown after the last attempt, the write returns an [OutcomeUnknownError] that holds the
// idempotency key to retry with. Any other error means that the client has evidence, for every
// attempt, that nothing was appended. Server errors are of type [Error] and carry the API's error
// code. A proxy that retries requests itself can hide an attempt that was applied, so after a 5xx,
// repeat the call with Error.IdempotencyKey.
//
// A resend states how long ago the first attempt was sent. If the ledger may have forgotten the
// idempotency key since, as after a long suspension of the process, it appends nothing, and the
// outcome is unknown. The [retry reference] has the rules.
//
// A [Writer] gives the same guarantees for many writes sent in few requests. [Client.Watch] follows
// the ledger and resumes on another node after a failure. [Client.PutReader] and [Client.GetReader]
// transfer large values without holding them in memory.
//
// # Transfers
//
// [Client.SubmitTransfer] moves amounts between balances, and gives each payment id one outcome,
// however often and by whichever client it is submitted. The node decides that outcome, with the bounds
// of the book and the [AccountTerms], and a client with verifier keys proves it. [TermsOf] returns the
// terms in a balance that was read. See the [transfers guide].
//
// # Transactions
//
// [Client.Transact] runs a function as a serializable transaction, and runs it again after a
// conflict. [Client.GetMany] reads several keys from one state. See the [transactions guide].
//
// # Unresponsive endpoints
//
// With several endpoints, a call that has waited for one second probes its endpoint's /livez. If
// the probe takes another second and a different endpoint responds, the call moves to that
// endpoint. A near deadline shortens both waits. A call to a responsive endpoint is never abandoned
// for being slow, but if it reaches its deadline, the next call starts at the next endpoint. An
// idle watch probes in the same way. A watch or download tolerates at most 30 seconds of silence.
// In its last round, a call that no other endpoint has served returns to an abandoned endpoint if
// that endpoint responds again.
//
// # Regions
//
// Once a response names a region, a client with several endpoints measures their latency through
// /health. It does so while a call is running, at most once per second. Reads go to the nearest
// endpoint that is fresh enough, or follow Options.Regions. Writes go to the leader's region. A
// call abandons a silent endpoint after 1.4 seconds. After a client has seen the cluster created by
// a failover, it sends only probes to the previous cluster ([ErrOutdated]).
//
// # Access keys
//
// A protected ledger requires an access key, Options.Key, with every request. The client sends it
// only to the configured endpoints, never over plain HTTP to another machine, and never includes it
// in an error. A missing or insufficient access key results in an [Error] with
// [CodeUnauthenticated] or [CodeForbidden]. [Client.AddKey] and related methods manage access keys.
// With Options.Credentials, a running client follows a rotated access key and renewed certificates.
//
// # Verified reads
//
// If Options.Verifiers holds the ledger's verifier keys, every Get fetches a proof and fails
// unless:
//
//   - the value, time and content type match a record of the requested key and version;
//   - the record is in the ledger at its seq, under a checkpoint signed by one of the verifier
//     keys;
//   - that checkpoint is consistent with the pin, which is the newest checkpoint accepted so far.
//
// [Refused] reports whether an error is evidence of misbehavior, such as a [ProofError], a
// [SignatureError], or a [ForkError] for a different history. An error that an honest ledger can
// cause matches [ErrInconclusive] instead, such as a [RollbackError] for a server that is behind or
// a [StaleError] for a ledger that may be too old. The ledger signs at most once per second or on
// demand, so many reads share a checkpoint, whose signature and consistency are verified only once.
//
// To bind a later client to the same history, set Options.StateFile. The file keeps the pin, the
// verifier keys and their expiry.
//
// # What is proven
//
// A verified read proves that the ledger's signing key has signed a history that contains the
// entry, and that no entry covered by the pin has since been changed, removed, inserted or moved.
//
// [Client.VerifyLatest] proves that a version is the newest of its key, or that the key has no
// version. [Client.VerifyRange] proves the same for all keys in a range. Both cover at least the
// pin and report the size that they cover. They rely on the segment roots that the ledger has
// signed, which an auditor checks. Such proofs also back Get, History and Range, including "not
// found", and [Proven] says what each result is proven to be. Range is proven in either order, and
// as of a seq or a time. Entries and Watch prove each entry by its position in the ledger. They
// also prove that no entry is omitted, even with a Prefix. The client applies a [Filter] itself, to
// the proven list. A read whose proof the caller may not fetch fails with [ErrUnprovable].
// The [proof reference] specifies the proofs, and the checks of receipts.
//
// The following is not proven:
//
//   - that the ledger has no entries beyond the pin and the client's own writes. A server can
//     withhold them, except from a read with MaxStaleness in a ledger with regions;
//   - that a version is the newest or that a history is complete, if Options.InclusionOnly is set;
//   - that a result is complete and current, if [Proven].Signed is set. An access key with prefixes gets
//     a member's signature of that instead, because the proof would show other keys;
//   - that other clients see the same history, because a holder of the signing key could sign two.
//     Options.Policy requires cosignatures from witnesses, which cosign only one history. Without
//     witnesses, use [Client.Accept] to compare against a checkpoint that another client received.
//     The signed notes in a [ForkError] are evidence of the fork;
//   - that the time and principal in a record are true. They are the values that the ledger
//     recorded, and it cannot change them later.
//
// While no node can sign, a call that needs a new signature fails with an [Error] that has
// [CodeNoSigner]. The ledger is then unavailable for that call, and [Refused] reports false. A
// write is applied, but fails with [ErrUnproven] if its proof is still missing at its deadline.
// Options.UnprovenWrites makes writes independent of the signer.
//
// Without verifier keys, Get trusts the server. Verify performs every check except the signature
// check: it trusts the first checkpoint that the server sends, and checks later ones against the
// pin. While no node can sign, it fails too, unless [Client.AcceptUnsigned] was called.
//
// # Evidence files
//
// [Client.MakeEvidence] returns the records of a key range and a period, with the ledger's statement that they
// are complete. Anyone can verify that file offline with [CheckEvidence], or open its HTML form.
// [EvidenceFile.ConfirmedBy] reports whether an auditor has confirmed it, as [Client.Audited] does for a read.
//
// # Erasure
//
// A write with a subject ([PutOptions].Subject) is encrypted by the node, and [Client.Erase] makes
// all values of that subject unreadable. A verified read still proves the plaintext and its
// subject. It accepts "erased" only if the proven record is encrypted, and an [ErasureReceipt]
// covers that record and is consistent with the pin. No proof shows that a subject is not erased.
//
// # Bounding the age of a result
//
// A ledger with regions signs times. A signed time states that every write acknowledged before that
// time is among the ledger's first n entries. With Verifiers and [Consistency].MaxStaleness, a
// replica alone can prove a result as of a signed time within the bound. This applies to Get of the
// newest version, Range, VerifyLatest, VerifyRange and the first version of History. The bound is
// as accurate as the clocks of the leader and the client. Once the client has seen a signed time,
// it rejects responses without one. Until then, it cannot distinguish a ledger without signed times
// from a server that hides them; set Options.RequireSignedTime to close that gap.
//
// A checkpoint has no timestamp, but every entry has one, assigned by the leader and never
// decreasing. A checkpoint is signed after its newest entry was written. With Options.MaxAge, the
// client therefore accepts a response only if it can prove that the checkpoint covers an entry no
// older than MaxAge. As a consequence:
//
//   - reads of a ledger that has had no write for longer than MaxAge fail with a [StaleError]. To
//     avoid this, write regularly. A signed answer has its own time, and needs no writes;
//   - ages are as accurate as the clocks of the leader and the client. A timestamp more than MaxAge
//     in the future is ignored;
//   - MaxAge does not apply to a version requested by seq, which never changes.
//
// # Signing key changes
//
// The ledger records each change of its signing keys in an entry, and in a note signed by the old
// and the new signing key. When a client receives a checkpoint signed by an unknown key, it fetches
// these notes. It trusts a new key if two conditions hold: a trusted key has signed the change, and
// the change retires that trusted key, by omitting it or setting its expiry. This adds no risk,
// because a holder of the old key could already deceive the client. After the old key expires, the
// client no longer trusts it. The client never follows a change backwards, to a key that a trusted
// key replaced.
//
// A lost signing key cannot sign its replacement. A restored ledger may lack entries that it had
// signed, so it continues under a new origin. The client follows neither change automatically: the
// ledger's operator must provide the new verifier key. Old proofs verify with the key that was
// current when they were made, or with an earlier one if they carry a key chain.
//
// After a failover, a survivor that holds the old signing key signs the size and root at which the
// old origin ends. The client follows that statement if it is consistent with the pin, and then
// rejects checkpoints of the old origin past that size ([EndedError]). If the pin itself is past
// that size, the client returns a [LostTailError]. It does the same after a restore that lacks pinned
// entries. [Client.AcceptLoss] continues without them.
//
// A client that rejects a checkpoint rereads Options.VerifierFiles and Options.StateFile, and so
// continues once the operator has replaced the key and accepted the loss there. An endpoint gets
// no proven write before it has presented a trusted checkpoint. If none does, the write fails with a
// [NoTrustedEndpointError], which matches [ErrNoTrustedEndpoint].
//
// # Concurrency
//
// A Client is safe for concurrent use. Only its connections and its probes have goroutines that
// outlive a call. A probe continues for up to 5 seconds, so that its connection can be reused;
// [Client.Close] and [Client.CloseIdleConnections] end it. Keys are strings of arbitrary bytes. The
// caller must not modify a value until the call that received it has returned.
//
// [Go client guide]: https://github.com/scribe-ledger/scribe/blob/main/docs/guides/go-client.md
// [retry reference]: https://github.com/scribe-ledger/scribe/blob/main/docs/reference/retries.md
// [transfers guide]: https://github.com/scribe-ledger/scribe/blob/main/docs/guides/transfers.md
// [transactions guide]: https://github.com/scribe-ledger/scribe/blob/main/docs/guides/transactions.md
// [proof reference]: https://github.com/scribe-ledger/scribe/blob/main/docs/reference/proofs.md
package client

// For contributors: a file's prefix names its subsystem.
//
//	client       options and construction; provers.go connects the components that verify
//	errors       server errors and verdicts
//	credentials  the client's access key and certificates, and their renewal
//	transport    sending, retrying and choosing an endpoint
//	share        combining concurrent calls into one request
//	kv           single keys, batches and adds
//	list         ranges, histories and entries
//	index        indexes and queries
//	watch        watches
//	tx           transactions
//	writer       bulk writes
//	accounts     the rules of books, and the terms of accounts
//	transfer     transfers between balances, singly and in lists
//	statement    the changes of a balance, with their batches and transfers; posted lines and open holds
//	subject      erasure and its receipts
//	remains      what stays readable after an erasure, a tenant's closing or an expiry
//	evidence     evidence files
//	answerlog    the file of signed answers that a client keeps for an audit
//	admin        operator calls, including those for tenants and their expiry
//	trust        verifier keys, the pin, freshness, witnesses and the state file
//	proof        choosing a kind of proof, fetching it, and checking it against that trust
//	read         verified reads, built from those proofs
//	receipt      verified writes and rejections
//	offline      checks that need no server
//
// Start with proof_choice.go, which decides the proof of every read, and trust_accept.go, which decides
// the checkpoints to believe. Package internal/security/verify checks the proofs themselves.
//
// Two commands build on this package, and have packages of their own: internal/payments/books implements
// scribe books, and internal/server/gateway implements the verifying gateway.
