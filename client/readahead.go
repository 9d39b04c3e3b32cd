package client

import "context"

// A prefetch is a read that runs in a goroutine until its result is needed.
type prefetch[T any] struct {
	cancel context.CancelFunc
	done   chan struct{}
	result T
	err    error
}

func startPrefetch[T any](ctx context.Context, read func(context.Context) (T, error)) *prefetch[T] {
	ctx, cancel := context.WithCancel(ctx)
	p := &prefetch[T]{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		defer cancel()
		p.result, p.err = read(ctx)
	}()
	return p
}

func (p *prefetch[T]) wait() (T, error) {
	<-p.done
	return p.result, p.err
}

// stop cancels p, which may be nil, and waits for its goroutine.
func (p *prefetch[T]) stop() {
	if p != nil {
		p.cancel()
		<-p.done
	}
}
