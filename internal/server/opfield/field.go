package opfield

// A Set holds fields of an operation, as bit flags.
type Set uint32

// The fields of an operation.
const (
	Op Set = 1 << iota
	Key
	KeyB64
	Value
	ValueB64
	JSON
	ContentType
	Subject
	NoSubject
	Amount
	Min
	Max
	IfMatch
	IfNoneMatch
	IfUnchanged
	Idempotency
	Start
	StartB64
	End
	EndB64
	Prefix
	PrefixB64
	UnchangedSince
)

// The fields that belong to one kind of operation.
const (
	PutOnly   = Value | ValueB64 | JSON | ContentType | Subject | NoSubject
	AddOnly   = Amount | Min | Max
	CheckOnly = Start | StartB64 | End | EndB64 | Prefix | PrefixB64 | UnchangedSince
)

// Lookup returns the field with this name, or 0 if there is none.
func Lookup(name []byte) Set {
	switch string(name) {
	case "op":
		return Op
	case "key":
		return Key
	case "key_b64":
		return KeyB64
	case "value":
		return Value
	case "value_b64":
		return ValueB64
	case "json":
		return JSON
	case "content_type":
		return ContentType
	case "subject":
		return Subject
	case "no_subject":
		return NoSubject
	case "amount":
		return Amount
	case "min":
		return Min
	case "max":
		return Max
	case "if_match":
		return IfMatch
	case "if_none_match":
		return IfNoneMatch
	case "if_unchanged_since":
		return IfUnchanged
	case "idempotency_key":
		return Idempotency
	case "start":
		return Start
	case "start_b64":
		return StartB64
	case "end":
		return End
	case "end_b64":
		return EndB64
	case "prefix":
		return Prefix
	case "prefix_b64":
		return PrefixB64
	case "unchanged_since":
		return UnchangedSince
	}
	return 0
}
