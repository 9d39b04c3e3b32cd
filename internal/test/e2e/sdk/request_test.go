//go:build sdk

package sdk

import (
	"fmt"
	"maps"
	"math/big"
	"time"
)

// An sdkRequest is a request to a driver. Its keys and values are of type []byte.
type sdkRequest map[string]any

func (r sdkRequest) String() string {
	text := fmt.Sprint(r["op"])
	for name, v := range r {
		switch v.(type) {
		case []byte, [][]byte:
			text += fmt.Sprintf(" %s=%.60q", name, v)
		default:
			if name != "op" {
				text += fmt.Sprintf(" %s=%v", name, v)
			}
		}
	}
	return text
}

// fieldOf returns a field of a request, or the zero value if it is absent.
func fieldOf[T any](r sdkRequest, name string) (v T) {
	if r[name] != nil {
		v = r[name].(T)
	}
	return v
}

func (r sdkRequest) text(name string) string { return string(fieldOf[[]byte](r, name)) }

// seq returns a field that is a seq, or nil if it is absent.
func (r sdkRequest) seq(name string) *uint64 {
	if r[name] == nil {
		return nil
	}
	return new(r[name].(uint64))
}

func (r sdkRequest) duration(name string) time.Duration {
	return time.Duration(fieldOf[int](r, name)) * time.Millisecond
}

// integer returns a field that is a decimal string, or nil if it is absent.
func (r sdkRequest) integer(name string) *big.Int {
	n, _ := new(big.Int).SetString(fieldOf[string](r, name), 10)
	return n
}

func putRequest(key, value string) sdkRequest {
	return sdkRequest{"op": "put", "key": []byte(key), "value": []byte(value)}
}

func keyRequest(op, key string) sdkRequest { return sdkRequest{"op": op, "key": []byte(key)} }

func prefixRequest(op, prefix string) sdkRequest {
	r := sdkRequest{"op": op, "prefix": []byte(prefix)}
	if op == "entries" || op == "watch" {
		r["from"] = uint64(0)
	}
	return r
}

func transferRequest(from, to string, amount int) sdkRequest {
	return sdkRequest{"op": "transfer", "from": []byte(from), "to": []byte(to), "amount": amount}
}

func batchRequest(ops ...sdkRequest) sdkRequest { return sdkRequest{"op": "batch", "ops": ops} }

// with returns a copy of r with one more field.
func (r sdkRequest) with(name string, v any) sdkRequest {
	out := sdkRequest{}
	maps.Copy(out, r)
	out[name] = v
	return out
}
