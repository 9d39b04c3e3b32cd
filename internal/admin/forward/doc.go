// Package forward posts a ledger's verified entries and erasures to an HTTP endpoint, as lines of
// JSON, in seq order and at least once.
//
// A feed reads a verified watch into a bounded queue. The forwarder posts one batch of that queue at
// a time, repeats it until the receiver has accepted it, and only then saves the position of its last
// line. Concurrent requests would be faster, but a later batch could overtake a rejected one, and
// the saved position would then skip the rejected lines.
//
// If the receiver rejects the content of a batch, the forwarder halves its batches until one line is
// rejected alone. Only the operator can have that line skipped.
//
// The position file is the only state. Whenever a watch ends, the lines that are still queued are
// dropped, and the next watch starts at the saved position.
//
// Logs and metrics contain no key, value or subject, and neither the receiver's URL nor its
// responses, because those can hold secrets or repeat a line.
package forward
