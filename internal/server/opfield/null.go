package opfield

// OmittedNulls returns the nulls that a parser must treat as omitted. kind is the operation's "op",
// seen holds all its fields, and nulls holds those that are null. The parser interprets or rejects
// the remaining nulls.
func OmittedNulls(kind string, seen, nulls Set) Set {
	omitted := (PutOnly | AddOnly | CheckOnly) &^ exclusiveFields(kind)
	if seen&(IfMatch|IfNoneMatch) != 0 {
		// These conditions exclude if_unchanged_since, so the encoder is one that omits nothing.
		omitted |= IfUnchanged
	}
	return nulls & omitted
}

// exclusiveFields returns the fields that only this kind of operation has.
func exclusiveFields(kind string) Set {
	switch kind {
	case "put":
		return PutOnly
	case "add":
		return AddOnly
	case "check":
		return CheckOnly
	}
	return 0
}
