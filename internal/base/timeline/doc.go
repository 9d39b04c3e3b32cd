// Package timeline records when a request waited, and for what. A tracer turns the record into spans
// after the request has ended, so the code that waits does not depend on a tracing library.
//
// Only a sampled request has a [Timeline], which travels in its context. For any other context,
// [Begin] neither reads the clock nor allocates. A wait consists of a [Stage] and two times, so no
// key or value can reach a trace through this package.
package timeline
