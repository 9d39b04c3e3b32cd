package vectors

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// holdsHeader declares the book and the calls of holds.json. holdBalances has their effects.
const holdsHeader = `{
"rules": {"records":"transfers/","accounts":[{"prefix":"wallets/","unit":"EUR","min":"0"},{"prefix":"wallets/bank","min":"none"}],"partial_prefix":true},
"opening": [{"key":"wallets/bank","amount":"-100"},{"key":"wallets/{n}/ann","amount":"100"}],
"key": "transfers/{n}",
"balances": ["wallets/{n}/ann","wallets/{n}/ann+held","wallets/{n}/shop"],
"calls": {
 "reserve": {"action":"reserve","timeout":1,"adds":[{"key":"wallets/{n}/ann","amount":"-50"}]},
 "reserve_longer": {"action":"reserve","timeout":7200,"adds":[{"key":"wallets/{n}/ann","amount":"-50","min":"0"}]},
 "reserve_excess": {"action":"reserve","timeout":3600,"adds":[{"key":"wallets/{n}/ann","amount":"-101"}]},
 "capture_part": {"action":"capture","adds":[{"key":"wallets/{n}/shop","amount":"30"}]},
 "capture_all": {"action":"capture","adds":[{"key":"wallets/{n}/shop","amount":"50"}]},
 "capture_excess": {"action":"capture","adds":[{"key":"wallets/{n}/shop","amount":"51"}]},
 "capture_bounded": {"action":"capture","adds":[{"key":"wallets/{n}/shop","amount":"30","max":"29"}]},
 "void": {"action":"void"},
 "expire": {"action":"expire"}
},
"orders": [
`

// holdBalances has the available amount, the held amount and the payee's balance in each state of a hold.
var holdBalances = map[string]string{
	"none": "100,0,0", "declined": "100,0,0", "voided early": "100,0,0", "open": "50,50,0", "not due": "50,50,0",
	"captured part": "70,0,30", "captured all": "50,0,50", "voided": "100,0,0",
}

// A holdMove is the result of a call, and the state that it leads to, if that is another one.
type holdMove struct{ result, next string }

// holdMoves restates the table of docs/reference/format/transfer.md. "*" stands for all other calls.
var holdMoves = map[string]map[string]holdMove{
	"none": {
		"reserve": {"applied", "open"}, "reserve_excess": {"declined:bound_violated", "declined"},
		"void": {"declined:voided", "voided early"}, "reserve_longer": {"applied", "not due"}, "*": {result: "hold_not_found"},
	},
	"declined": {
		"reserve_excess": {result: "declined:bound_violated"}, "void": {result: "declined:bound_violated"},
		"expire": {result: "declined:bound_violated"}, "*": {result: "conflict"},
	},
	"voided early": {
		"reserve": {result: "declined:voided"}, "reserve_longer": {result: "declined:voided"},
		"reserve_excess": {result: "declined:voided"}, "void": {result: "declined:voided"},
		"expire": {result: "declined:voided"}, "*": {result: "conflict"},
	},
	"open": {
		"reserve": {result: "applied_before"}, "capture_part": {"applied", "captured part"},
		"capture_all": {"applied", "captured all"}, "capture_excess": {result: "hold_exceeded"},
		"capture_bounded": {result: "bound_violated"}, "void": {"applied", "voided"}, "expire": {"applied", "voided"},
		"*": {result: "conflict"},
	},
	"not due": {"reserve_longer": {result: "applied_before"}, "expire": {result: "hold_not_due"}},
	"captured part": {
		"reserve": {result: "applied_before"}, "capture_part": {result: "applied_before"},
		"capture_bounded": {result: "applied_before"},
		"*":               {result: "conflict"},
	},
	"captured all": {
		"reserve": {result: "applied_before"}, "capture_all": {result: "applied_before"},
		"*": {result: "conflict"},
	},
	"voided": {
		"reserve": {result: "applied_before"}, "void": {result: "applied_before"},
		"expire": {result: "applied_before"}, "*": {result: "conflict"},
	},
}

func permute(calls []string) [][]string {
	if len(calls) == 0 {
		return [][]string{nil}
	}

	var orders [][]string
	for i, first := range calls {
		for _, rest := range permute(slices.Concat(calls[:i], calls[i+1:])) {
			orders = append(orders, append([]string{first}, rest...))
		}
	}
	return orders
}

// holdOrders returns the sequences of calls. Each is delivered twice.
func holdOrders() [][]string {
	orders := slices.Concat(
		permute([]string{"reserve", "capture_part", "void", "expire"}),
		permute([]string{"reserve_excess", "capture_part", "void"}),
		[][]string{
			{"reserve", "capture_excess", "capture_bounded", "capture_all", "capture_part", "void"},
			{"reserve", "capture_excess", "capture_bounded", "void"},
			{"reserve", "reserve_longer", "reserve_excess", "capture_part", "capture_all"},
			{"reserve_excess", "reserve", "expire"},
			{"void", "reserve_longer", "reserve_excess"},
			{"reserve_longer", "expire"},
			{"reserve", "capture_part", "capture_bounded"},
		},
	)
	for i, order := range orders {
		orders[i] = slices.Repeat(order, 2)
	}
	return orders
}

func encodeHoldOrder(calls []string) string {
	state := "none"
	var steps []string
	for _, call := range calls {
		move, isListed := holdMoves[state][call]
		if !isListed {
			move = holdMoves[state]["*"]
		}
		if move.next != "" {
			state = move.next
		}
		steps = append(steps, fmt.Sprintf("[%q,%q,[%s]]", call, move.result, holdBalances[state]))
	}
	return " [" + strings.Join(steps, ",") + "]"
}

func TestHoldVectorsAreCurrent(t *testing.T) {
	var lines []string
	for _, order := range holdOrders() {
		lines = append(lines, encodeHoldOrder(order))
	}
	checkText(t, "holds", holdsHeader+strings.Join(lines, ",\n")+"\n]\n}\n")
}
