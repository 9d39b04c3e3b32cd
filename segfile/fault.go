package segfile

// recoverFault converts a memory fault into an error. A source that is read in place may be a
// mapped file, and accessing a page that the device cannot read would otherwise crash the process.
// Use it as follows:
//
//	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
//	defer recoverFault(name, offset, &err)
//
// offset is the start of the range being read.
func recoverFault(name string, offset uint64, err *error) {
	r := recover()
	if r == nil {
		return
	}
	if _, ok := r.(interface{ Addr() uintptr }); !ok {
		panic(r)
	}
	*err = corruptError(name, int64(offset), "I/O error while reading the mapped bytes at this offset")
}
