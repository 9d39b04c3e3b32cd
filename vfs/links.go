package vfs

// CountNames returns the number of names that an open file has, which is 0 after its deletion. It also
// returns 0 if the file or its file system cannot tell, so 0 means deleted only after a higher result.
func CountNames(f File) (n int, err error) {
	counter, ok := f.(interface{ CountNames() (int, error) })
	if !ok {
		return 0, nil
	}
	return counter.CountNames()
}
