package main

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/bulk"
)

// columnTypePattern matches the first item of --types. A name may contain commas and colons.
var columnTypePattern = regexp.MustCompile(`(?s)^\s*(.+?)\s*[:=]\s*(\w+)\s*(?:,|$)`)

// addTypeFlags adds the flags that give types to the columns of a table.
func addTypeFlags(cmd *cobra.Command, o *bulk.TypeOptions) {
	f := cmd.Flags()
	o.Named = make(map[string]bulk.Type)
	f.Func("types", "column `TYPES`, such as price:number,day:date,paid:boolean,zip:text (default text)", func(list string) error {
		return parseColumnTypes(list, o.Named)
	})
	f.BoolVar(&o.Infer, "infer-types", false, "give each column that --types omits the type of its cells")
	addVariant := func(variant *string, name, what, a, b string) {
		f.Func(name, fmt.Sprintf("%s: '%s' or '%s' (default from the column's cells)", what, a, b), func(text string) error {
			if *variant = text; text != a && text != b {
				return fmt.Errorf("expected '%s' or '%s'", a, b)
			}
			return nil
		})
	}
	addVariant(&o.DecimalMark, "decimal-mark", "decimal `MARK` in number columns", ".", ",")
	addVariant(&o.DateOrder, "date-order", "`ORDER` of day and month in date columns", "dmy", "mdy")
	f.Func("time-zone", "`ZONE`, such as UTC or Europe/Paris, of the times in date columns that have none", func(name string) (err error) {
		o.Zone, err = time.LoadLocation(name)
		return err
	})
}

// parseColumnTypes adds the items of a list such as "price:number,day:date" to types.
func parseColumnTypes(list string, types map[string]bulk.Type) error {
	for list != "" {
		match := columnTypePattern.FindStringSubmatch(list)
		if match == nil {
			return errors.New("expected NAME:TYPE, such as price:number; --infer-types detects the types")
		}
		switch named := bulk.Type(strings.ToLower(match[2])); named {
		case bulk.Number, bulk.Date, bulk.Boolean, bulk.Text:
			types[match[1]], list = named, list[len(match[0]):]
		default:
			return fmt.Errorf("the type must be number, date, boolean or text, not %q", match[2])
		}
	}
	return nil
}
