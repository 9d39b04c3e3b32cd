package quota

import "context"

// A Gate stands between one client's request and the object store. The code that is about to send a
// request to the store passes the gate, so a read that finds its data locally never waits. A Gate is
// safe for concurrent use, and must not be used after the client's request has ended.
type Gate interface {
	// Admit waits until the client may read from the store. It returns an error if the client has gone,
	// or has waited for too long. That error implies nothing about the store or the data.
	Admit() error
	// Context returns a context that is done once the client has gone. It remains valid after the request.
	Context() context.Context
}

// Pass calls g.Admit. A nil gate stands for the node's own work, which never waits and is never canceled.
func Pass(g Gate) error {
	if g == nil {
		return nil
	}
	return g.Admit()
}

// ContextOf returns g.Context, or a context that never ends if g is nil.
func ContextOf(g Gate) context.Context {
	if g == nil {
		return context.Background()
	}
	return g.Context()
}
