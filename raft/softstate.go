package raft

// SoftState returns the current volatile state. It is cheaper than Status.
func (c *Core) SoftState() SoftState { return c.softState() }
