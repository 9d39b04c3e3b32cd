package vectors

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// paymentsHeader starts holds.json and sweeps.json.
const paymentsHeader = `{
"rules": {"records":"transfers/","accounts":[{"prefix":"wallets/","unit":"EUR","min":"0"},{"prefix":"wallets/bank","min":"none"}],"partial_prefix":true},
"opening": [{"key":"wallets/bank","amount":"-100"},{"key":"wallets/{n}/ann","amount":"100"}],
"key": "transfers/{n}",
"balances": ["wallets/{n}/ann","wallets/{n}/ann+held","wallets/{n}/shop"],
`

// A holdCall is one of the calls in holds.json.
type holdCall struct {
	name, action, step string
	amount             int    // that it reserves or pays
	timeout            int    // of a reservation
	bound              string // a field of its add
	option             string // "exceed" or "force"
}

var holdCalls = []holdCall{
	{name: "reserve", action: "reserve", amount: 50, timeout: 1},
	{name: "reserve_longer", action: "reserve", amount: 50, timeout: 7200, bound: `,"min":"0"`},
	{name: "reserve_excess", action: "reserve", amount: 101, timeout: 3600},
	{name: "capture_part", action: "capture", amount: 30},
	{name: "capture_all", action: "capture", amount: 50},
	{name: "capture_excess", action: "capture", amount: 51},
	{name: "capture_bounded", action: "capture", amount: 30, bound: `,"max":"29"`},
	{name: "capture_tip", action: "capture", amount: 51, option: "exceed"},
	{name: "capture_overdraft", action: "capture", amount: 101, option: "exceed"},
	{name: "capture_forced", action: "capture", amount: 101, option: "force"},
	{name: "increase", action: "increase", step: "i", amount: 20},
	{name: "increase_other", action: "increase", step: "i", amount: 21},
	{name: "increase_excess", action: "increase", step: "j", amount: 51},
	{name: "increase_forced", action: "increase", step: "k", amount: 51, option: "force"},
	{name: "ship_a", action: "capture", step: "a", amount: 30},
	{name: "ship_a_other", action: "capture", step: "a", amount: 10},
	{name: "ship_b", action: "capture", step: "b", amount: 35},
	{name: "ship_rest", action: "capture", step: "c", amount: 20},
	{name: "ship_as_i", action: "capture", step: "i", amount: 20},
	{name: "void", action: "void"},
	{name: "expire", action: "expire"},
}

func (c holdCall) encode() string {
	text := fmt.Sprintf(` %q: {"action":%q`, c.name, c.action)
	if c.step != "" {
		text += fmt.Sprintf(`,"step":%q`, c.step)
	}
	if c.option != "" {
		text += fmt.Sprintf(`,%q:true`, c.option)
	}

	switch c.action {
	case "reserve":
		text += fmt.Sprintf(`,"timeout":%d,"adds":[{"key":"wallets/{n}/ann","amount":"-%d"%s}]`, c.timeout, c.amount, c.bound)
	case "increase":
		text += fmt.Sprintf(`,"amount":"%d"`, c.amount)
	case "capture":
		text += fmt.Sprintf(`,"adds":[{"key":"wallets/{n}/shop","amount":"%d"%s}]`, c.amount, c.bound)
	}
	return text + "}"
}

func (c holdCall) isVoid() bool { return c.action == "void" || c.action == "expire" }

// A holdModel restates "The calls of a hold" of docs/reference/format/transfer.md, without the node's code.
type holdModel struct {
	available, held, paid int
	first, closing        *decidedCall
	steps                 map[string]*decidedCall
}

// A decidedCall is a call that has stored a record.
type decidedCall struct {
	holdCall
	decline string // its result, if it was declined
}

// redeliver returns the result of a call whose key has the record of d.
func (d *decidedCall) redeliver(c holdCall) string {
	isSame := d.action == c.action && d.amount == c.amount && d.timeout == c.timeout
	switch {
	case !isSame && !(d.isVoid() && c.isVoid()):
		return "conflict"
	case d.decline != "":
		return d.decline
	}
	return "applied_before"
}

func (m *holdModel) call(c holdCall) string {
	switch {
	case m.first == nil && c.action == "reserve":
		m.first = m.reserve(c)
		return m.first.result()
	case m.first == nil && c.action == "void":
		m.first = &decidedCall{c, "declined:voided"}
		return m.first.decline
	case m.first == nil:
		return "hold_not_found"
	case m.first.isVoid() && c.action == "reserve", m.first.decline != "" && c.isVoid():
		return m.first.decline
	case c.action == "reserve":
		return m.first.redeliver(c)
	case m.first.decline != "":
		return "conflict"
	case m.steps[c.step] != nil:
		return m.steps[c.step].redeliver(c)
	case m.closing != nil:
		return m.meetClosing(c)
	case c.action == "increase":
		m.steps[c.step] = m.reserve(c)
		return m.steps[c.step].result()
	}
	return m.release(c)
}

func (d *decidedCall) result() string {
	if d.decline != "" {
		return d.decline
	}
	return "applied"
}

func (m *holdModel) reserve(c holdCall) *decidedCall {
	if c.amount > m.available && c.option != "force" {
		return &decidedCall{c, "declined:bound_violated"}
	}
	m.available -= c.amount
	m.held += c.amount
	return &decidedCall{holdCall: c}
}

func (m *holdModel) meetClosing(c holdCall) string {
	if c.step == "" && m.closing.redeliver(c) != "conflict" {
		return "applied_before"
	}
	return "conflict:" + map[string]string{"capture": "hold_captured", "void": "hold_voided", "expire": "hold_expired"}[m.closing.action]
}

// release makes a capture or a void of the open hold.
func (m *holdModel) release(c holdCall) string {
	switch {
	case c.action == "expire" && m.first.timeout > 1:
		return "hold_not_due"
	case c.amount > m.held && c.option == "":
		return "hold_exceeded"
	case c.bound != "", c.amount > m.held && c.amount > m.held+m.available && c.option != "force":
		return "bound_violated"
	}

	m.paid += c.amount
	m.held -= c.amount
	if c.step != "" {
		m.steps[c.step] = &decidedCall{holdCall: c}
		return "applied"
	}

	m.available += m.held
	m.held, m.closing = 0, &decidedCall{holdCall: c}
	return "applied"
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
		permute([]string{"reserve", "ship_a", "void"}),
		permute([]string{"reserve", "increase", "capture_excess"}),
		[][]string{
			{"reserve", "capture_excess", "capture_bounded", "capture_all", "capture_part", "void"},
			{"reserve", "capture_excess", "capture_bounded", "void"},
			{"reserve", "reserve_longer", "reserve_excess", "capture_part", "capture_all"},
			{"reserve_excess", "reserve", "expire", "increase", "ship_a"},
			{"void", "reserve_longer", "reserve_excess", "increase"},
			{"reserve_longer", "expire"},
			{"reserve", "capture_part", "capture_bounded"},
			{"reserve", "increase", "increase_other", "ship_as_i", "ship_a", "ship_a_other", "expire", "ship_b"},
			{"reserve", "increase_excess", "ship_a", "increase_forced", "void"},
			{"reserve", "ship_a", "ship_rest", "ship_b", "void"},
			{"reserve", "ship_a", "ship_rest", "increase", "capture_tip"},
			{"reserve", "capture_excess", "capture_tip"},
			{"reserve", "capture_overdraft", "capture_forced"},
			{"reserve", "increase", "capture_forced", "capture_tip"},
		},
	)
	for _, steps := range permute([]string{"increase", "ship_a", "ship_b", "capture_part"}) {
		orders = append(orders, append([]string{"reserve"}, steps...))
	}

	for i, order := range orders {
		orders[i] = slices.Repeat(order, 2)
	}
	return orders
}

func encodeHoldOrder(names []string) string {
	m := holdModel{available: 100, steps: make(map[string]*decidedCall)}
	var steps []string
	for _, name := range names {
		i := slices.IndexFunc(holdCalls, func(c holdCall) bool { return c.name == name })
		result := m.call(holdCalls[i])
		steps = append(steps, fmt.Sprintf("[%q,%q,[%d,%d,%d]]", name, result, m.available, m.held, m.paid))
	}
	return " [" + strings.Join(steps, ",") + "]"
}

func TestHoldVectorsAreCurrent(t *testing.T) {
	var calls, orders []string
	for _, c := range holdCalls {
		calls = append(calls, c.encode())
	}
	for _, order := range holdOrders() {
		orders = append(orders, encodeHoldOrder(order))
	}
	checkText(t, "holds", fmt.Sprintf("%s\"calls\": {\n%s\n},\n\"orders\": [\n%s\n]\n}\n",
		paymentsHeader, strings.Join(calls, ",\n"), strings.Join(orders, ",\n")))
}

const sweepVectors = `"calls": {
 "sweep": {"action":"sweep","from":"wallets/{n}/ann","to":"wallets/{n}/shop"},
 "sweep_capped": {"action":"sweep","from":"wallets/{n}/ann","to":"wallets/{n}/shop","up_to":"30"},
 "sweep_high_cap": {"action":"sweep","from":"wallets/{n}/ann","to":"wallets/{n}/shop","up_to":"500"},
 "sweep_back": {"action":"sweep","from":"wallets/{n}/shop","to":"wallets/{n}/ann"},
 "sweep_overdrawn": {"action":"sweep","from":"wallets/bank","to":"wallets/{n}/shop"},
 "reserve": {"action":"reserve","timeout":60,"adds":[{"key":"wallets/{n}/ann","amount":"-50"}]}
},
"orders": [
 [["sweep","applied:100",[0,0,100]],["sweep","applied_before:100",[0,0,100]],["sweep_high_cap","conflict",[0,0,100]],["sweep_back","conflict",[0,0,100]]],
 [["sweep_capped","applied:30",[70,0,30]],["sweep_capped","applied_before:30",[70,0,30]],["sweep","conflict",[70,0,30]],["reserve","conflict",[70,0,30]]],
 [["sweep_high_cap","applied:100",[0,0,100]],["sweep_capped","conflict",[0,0,100]],["sweep_high_cap","applied_before:100",[0,0,100]]],
 [["sweep_back","declined:key_not_found",[100,0,0]],["sweep_back","declined:key_not_found",[100,0,0]],["sweep","conflict",[100,0,0]]],
 [["sweep_overdrawn","applied:0",[100,0,0]],["sweep_overdrawn","applied_before:0",[100,0,0]]],
 [["reserve","applied",[50,50,0]],["sweep","conflict",[50,50,0]]]
]
}
`

func TestSweepVectorsAreCurrent(t *testing.T) { checkText(t, "sweeps", paymentsHeader+sweepVectors) }
