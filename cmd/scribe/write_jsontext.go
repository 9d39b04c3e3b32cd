package main

import (
	"encoding/json"
	"fmt"
	"regexp"
)

// jsonEscape matches an escape sequence. Its group matches half of a surrogate pair.
var jsonEscape = regexp.MustCompile(`(?i)\\(?:ud[89ab]..\\ud[c-f]..|(ud[89a-f]..)|.)`)

// exactText is a JSON string that rejects half of a surrogate pair. Package json would replace that
// with U+FFFD, so that different keys became the same one.
type exactText string

func (t *exactText) UnmarshalJSON(data []byte) error {
	for _, escape := range jsonEscape.FindAllSubmatch(data, -1) {
		if escape[1] != nil {
			return fmt.Errorf("%s is half of a surrogate pair, which UTF-8 cannot encode", escape[0])
		}
	}
	return json.Unmarshal(data, (*string)(t))
}
