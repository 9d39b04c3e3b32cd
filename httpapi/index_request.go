package httpapi

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/keyprefix"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// maxIndexBody is large enough for the longest definition, with every byte escaped.
const maxIndexBody = 32 << 10

// An indexRequest adds an index, or rebuilds the one that has its name.
type indexRequest struct {
	index.Definition
	clear     []string
	isRebuild bool
}

// readIndexRequest reads a definition strictly. If a misspelled prefix were ignored, the index would
// permanently publish field values of the whole ledger.
func readIndexRequest(c *call) (d indexRequest, err error) {
	if err := checkJSONType(c.req.Header.Get("Content-Type")); err != nil {
		c.body.unread = true
		return d, err
	}
	body, err := c.body.readAll(maxIndexBody, func() error {
		return badRequest("the definition of an index must be at most " + strconv.Itoa(maxIndexBody) + " bytes")
	})
	if err != nil {
		return d, err
	}
	hasPrefix := false
	err = request.DecodeObject(body, func(s *request.Scanner, name string) (known bool, err error) {
		switch name {
		case "name":
			d.Name, err = s.Text()
		case "prefix", "prefix_b64":
			if hasPrefix {
				return true, s.Errorf("prefix and prefix_b64 are mutually exclusive")
			}
			hasPrefix = true
			d.Prefix, err = scanIndexPrefix(s, name == "prefix_b64")
		case "fields":
			err = s.Array(func(int) error {
				f, err := scanIndexField(s)
				d.Fields = append(d.Fields, f)
				return err
			})
		case "clear":
			err = s.Array(func(int) error {
				path, err := s.Text()
				d.clear = append(d.clear, path)
				return err
			})
		case "rebuild":
			d.isRebuild, err = s.Boolean()
		default:
			return false, nil
		}
		return true, err
	})
	if err != nil {
		return d, err
	}
	switch {
	case d.isRebuild && (hasPrefix || d.Fields != nil):
		return d, badRequest("a rebuild keeps the prefix and the fields of the index; omit them")
	case d.isRebuild:
		err = index.CheckName(d.Name)
	default:
		err = cmp.Or(d.Validate(), d.SetClear(d.clear))
	}
	if err != nil {
		return d, badRequest(access.Redact(err.Error()))
	}
	return d, keyprefix.Check(d.Prefix, keyprefix.Index, false)
}

func scanIndexPrefix(s *request.Scanner, isBase64 bool) (string, error) {
	text, err := s.Text()
	if err != nil || !isBase64 {
		return text, err
	}
	prefix, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil {
		return "", s.Errorf("prefix_b64 must be standard base64 with padding")
	}
	return string(prefix), nil
}

func scanIndexField(s *request.Scanner) (index.Field, error) {
	var path, kind string
	err := s.Object(func(name string) (known bool, err error) {
		switch {
		case name == "path":
			path, err = s.Text()
		case name != "type":
			return false, nil
		case !s.Null():
			kind, err = s.Text()
		}
		return true, err
	})
	if err != nil {
		return index.Field{}, err
	}
	if i := strings.LastIndexByte(path, ':'); i >= 0 && kind == "" {
		switch t := index.Type(path[i+1:]); t { // the syntax of scribe index add
		case index.Text, index.Number, index.Time:
			return index.Field{}, badRequest(fmt.Sprintf(`field %.80q ends with a type: send %s in "type"`, path, t))
		}
	}
	f, err := index.ParseField(path, cmp.Or(index.Type(strings.ToLower(kind)), index.Text))
	if err != nil {
		return f, badRequest(err.Error())
	}
	return f, nil
}
