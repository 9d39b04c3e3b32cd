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

// MayBeReplaced reports whether name has another device or inode number than an open file. That is only a
// hint, because some file systems change the numbers of a file. It reports false if the file cannot tell.
func MayBeReplaced(f File, name string) (bool, error) {
	comparer, ok := f.(interface{ MayBeReplaced(string) (bool, error) })
	if !ok {
		return false, nil
	}
	return comparer.MayBeReplaced(name)
}
