// Package bank is a workload that detects transactions that are not serializable. The simulator and
// the end-to-end tests run it through the production client, under their own faults.
//
// Each kind of transaction keeps a rule when it runs alone, and relies on one mechanism to keep it
// under concurrency:
//
//   - A transfer keeps the total constant and no balance negative. It relies on the conditions of
//     its writes. Some transfers go from an account to itself.
//   - A payment is a transfer made of adds, and relies on the minimum of its debit. Some payments
//     debit with a put, and only credit with an add.
//   - A guard goes off duty only if the other guard is on duty. This relies on the check of a key's
//     version; without it, there is write skew.
//   - A vault opens only if the other vault has no key. This relies on the check of an absent key.
//   - A loan is granted only if a range has fewer than maxLoans keys. This relies on the check of a
//     range; without it, there are phantoms.
//
// Tellers also send payments as plain batches. [Bank.DelayRequests] delays and duplicates requests, and
// a payment that was declined must not be applied later.
//
// Audits check the rules in read-only transactions during the run. [Bank.CheckLedger] checks them
// after every committed transaction, and that each transaction was applied exactly once.
package bank
