package timeline

import "time"

// A Request describes a finished request. Its strings are constants of the program. Add no field that
// a caller can choose: paths, queries, headers and error details can all contain personal data.
type Request struct {
	Method    string // empty for a method that HTTP does not define
	Route     string // the pattern, such as "/v1/kv/{key}"; empty if no route matched
	Status    int    // 0 if no response was started
	Code      string // of the problem that was sent, if any
	IsAborted bool   // the response is missing or incomplete

	Start, End   time.Time
	Waits        []Wait // in the order of their starts
	OmittedWaits int    // those beyond the limit of their stage
}

// A Wait is a period in which a request waited for a stage.
type Wait struct {
	Stage      Stage
	Start, End time.Time
}
