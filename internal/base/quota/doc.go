// Package quota bounds what each of many callers takes: how much a second (Rates), and how much at a time (Open).
//
//	who := callers.At(address)
//	if wait := rates.Admit(now, who); wait > 0 {     // 429, and wait is when to come again
//
// Invariants:
//   - Nobody is refused for what others take.
//   - Memory and work do not grow with the number of callers, so a crowd of addresses costs no more than one. When more callers owe
//     something than Rates can hold, those that owe the least are let off.
//   - A caller cannot choose whom it is taken for: hashes are made under a seed that nobody outside the process knows.
//
// All methods are safe for concurrent use. A nil *Rates or *Open has no bound. The caller tells the time, and does the waiting.
package quota
