package wire

// FailIf calls Fail if wrong is true.
func (d *Decoder) FailIf(wrong bool) {
	if wrong {
		d.Fail()
	}
}

// Items reads a four-byte big-endian item count. It fails if the count exceeds limit or the
// remaining input cannot hold that many items of at least size bytes.
func (d *Decoder) Items(size, limit int) int {
	n := uint64(d.BE32())
	d.FailIf(n > uint64(limit))
	return d.Count(n, size)
}
