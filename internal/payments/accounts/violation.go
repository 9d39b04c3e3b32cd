package accounts

import "fmt"

// A Rule names one of the rules of a book. The names appear in the HTTP API and in an audit's findings.
type Rule string

// The rules for a write.
const (
	RuleTransfersOnly Rule = "transfers_only" // a book's keys change only through transfers
	RuleRecordFormat  Rule = "record_format"  // a key under the records prefix gets a valid record
	RuleRecordAdds    Rule = "record_adds"    // a record is followed by its data and exactly its adds
	RuleRecordOnce    Rule = "record_once"    // a record is never replaced
	RuleUnit          Rule = "unit"           // every add is to an account of the book that has a unit
	RuleAccountName   Rule = "account_name"   // a new account does not end in a blank or a control character
	RuleBalanced      Rule = "balanced"       // the adds sum to 0 in each unit
	RuleMinimum       Rule = "minimum"        // a debit states or keeps its account's minimum
	RuleMaximum       Rule = "maximum"        // a credit states or keeps its account's maximum
	RuleHold          Rule = "hold"           // only holds change held amounts, and each step matches its hold
	RuleBookRequired  Rule = "book_required"  // a hold is in a book
	RuleExpiryPaused  Rule = "expiry_paused"  // no hold expires while captures may be missing
	RuleDecidedBy     Rule = "decided_by"     // terms, force and steps need a book that the node decides, where only it stores records
	RuleTerms         Rule = "terms"          // a transfer keeps the terms, and no account with held money is closed or deleted
	RuleTermsBy       Rule = "terms_by"       // only the named access keys and admins change terms
	RuleForceBy       Rule = "force_by"       // only the named access keys and admins force a debit
	RuleDecline       Rule = "decline"        // a decline is true at its seq
)

// The rules for declaring, changing or dropping a book.
const (
	RuleDocument     Rule = "document"      // the document is well-formed and consistent
	RuleOverlap      Rule = "overlap"       // a book shares no key with another book, the ledger or a second tenant
	RuleChange       Rule = "change"        // a change keeps every account and its unit
	RuleVersion      Rule = "version"       // a change is based on the current rules
	RuleOpeningState Rule = "opening_state" // the existing keys can be a book's
	RuleOpenHolds    Rule = "open_holds"    // a book with an open hold is not dropped
)

// A Violation says which rule a write or a document breaks.
type Violation struct {
	Rule   Rule
	Key    string // the key or the prefix at fault; "" if a document has none
	Detail string // the cause, and the remedy
	// OpIndex is the position in its write of the operation at fault. Only Table.CheckWrite sets it.
	OpIndex int
}

func (v *Violation) Error() string {
	if v.Key == "" {
		return fmt.Sprintf("the account rule %s is broken: %s", v.Rule, v.Detail)
	}
	return fmt.Sprintf("%q breaks the account rule %s: %s", v.Key, v.Rule, v.Detail)
}

// Violate returns a Violation with a formatted detail.
func Violate(rule Rule, key, format string, args ...any) *Violation {
	return &Violation{Rule: rule, Key: key, Detail: fmt.Sprintf(format, args...)}
}
