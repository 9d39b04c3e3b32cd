// Package books implements scribe books and scribe statement. It verifies nothing itself: its results
// are as strong as the reads of the client that it is given.
//
// [Check] reads the opening balances of each book, or of the keys that the user names (check.go, scope.go).
// One pass then reads the period's records and balances of all books in seq order (pass.go). Package journal
// does the accounting. replaced.go finds the records that the period has deleted, overwritten or written
// again, and holds.go the overdue holds. [ReadStatement] lists the changes of one account. Both reports get
// their state from readPeriod (period.go).
//
// # Invariants
//
//   - All parts of a report describe one state. For a period that had ended, that state has every entry
//     of the period that the client has seen by the end of the report.
//   - In a complete result, every change of a balance belongs to a counted transfer or is reported.
//   - An account's opening balance, debits, credits and other changes add up to its closing balance.
//   - Memory grows with the numbers of accounts, open holds and replaced records, but not with that of
//     transfers, other findings or lines, apart from a keyFilter of at most 32 MiB.
package books
