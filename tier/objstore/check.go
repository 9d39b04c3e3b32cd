package objstore

import "fmt"

// CheckPut validates the arguments of Put against the limits common to all stores.
func CheckPut(key string, body Body, opts PutOptions) error {
	if err := CheckKey(key); err != nil {
		return err
	}
	if body.Size < 0 || body.Bytes == nil {
		return fmt.Errorf("%w: body of %d bytes", ErrInvalid, body.Size)
	}
	return opts.Metadata.Check()
}

// CheckReplace validates the arguments of Replace against the limits common to all stores.
func CheckReplace(key string, body Body, opts PutOptions) error {
	if body.Size > MaxReplaceBytes {
		return fmt.Errorf("%w: %d bytes exceeds the replace limit of %d", ErrTooLarge, body.Size, MaxReplaceBytes)
	}
	return CheckPut(key, body, opts)
}

// PageLimit returns the effective page size for a requested limit.
func PageLimit(limit int) int {
	if limit <= 0 {
		return MaxListed
	}
	return min(limit, MaxListed)
}
