package bank

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	accounts       = 8
	openingBalance = 100
	maxLoans       = 2

	accountPrefix = "bank/account/"
	guardPrefix   = "bank/guard/" // 1 if on duty
	loanPrefix    = "bank/loan/"
	vaultPrefix   = "bank/vault/" // exists while the vault is open
	// Every transaction that writes also creates a key with this prefix.
	journalPrefix = "journal/"
)

// A state holds the number that each live key of the bank has.
type state map[string]int

// check returns an error if s breaks a rule.
func (s state) check() error {
	total, onDuty, loans, vaults := 0, 0, 0, 0
	for _, key := range slices.Sorted(maps.Keys(s)) {
		switch n := s[key]; {
		case n < 0:
			return fmt.Errorf("negative balance: %s is %d", key, n)
		case strings.HasPrefix(key, accountPrefix):
			total += n
		case strings.HasPrefix(key, loanPrefix):
			total, loans = total+n, loans+1
		case strings.HasPrefix(key, guardPrefix):
			onDuty += n
		case strings.HasPrefix(key, vaultPrefix):
			vaults++
		}
	}
	switch {
	case total != accounts*openingBalance:
		return fmt.Errorf("the total is %d, want %d: %v", total, accounts*openingBalance, s)
	case onDuty == 0:
		return fmt.Errorf("write skew: no guard is on duty: %v", s)
	case vaults > 1:
		return fmt.Errorf("write skew on absent keys: both vaults are open: %v", s)
	case loans > maxLoans:
		return fmt.Errorf("phantom: there are %d loans: %v", loans, s)
	}
	return nil
}
