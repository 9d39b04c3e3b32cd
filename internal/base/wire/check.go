package wire

// FailIf makes the bytes malformed when a value is one that they may not have.
func (d *Decoder) FailIf(wrong bool) {
	if wrong {
		d.Fail()
	}
}

// Items reads the number of items that follow, big-endian in four bytes: at most limit, each of at least size bytes.
func (d *Decoder) Items(size, limit int) int {
	n := uint64(d.BE32())
	d.FailIf(n > uint64(limit))
	return d.Count(n, size)
}
