package bulk

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// labelStrength is how strongly the text of a cell alone suggests a row of totals.
type labelStrength int

const (
	noLabel      labelStrength = iota
	partialLabel               // "Total North", but also "Total Recall"
	wholeLabel                 // "Total", which is also a brand
	certainLabel               // "Subtotal" or "Total:"
)

var labels = func() map[string]labelStrength {
	m := make(map[string]labelStrength)
	for strength, list := range map[labelStrength]string{
		partialLabel: `average avg mean median count balance overall all saldo kontostand endsaldo ergebnis anzahl
			mittelwert durchschnitt solde moyenne promedio остаток среднее 平均`,
		wholeLabel: `total totals sum summe gesamt insgesamt totale totali totaal totaux totales totais totalt totalsum
			somme suma soma somma summa i_alt yhteensä kokku razem ogółem łącznie celkem spolu součet összesen ukupno
			skupaj toplam jumlah tổng tổng_cộng σύνολο итого итог всего всього разом общо المجموع الإجمالي مجموع
			סה_כ סך_הכל कुल รวม 合计 合計 总计 總計 総計 計 합계 총계`,
		certainLabel: `subtotal subtotals sub_total grand_total zwischensumme gesamtsumme gesamtergebnis teilergebnis
			endsumme sous_total total_général total_general total_geral subtotale totale_complessivo totale_generale
			subtotaal eindtotaal delsumma totalsumma mezisoučet genel_toplam ara_toplam общий_итог 小计 小計 소계`,
	} {
		for label := range strings.FieldsSeq(list) {
			m[strings.ReplaceAll(label, "_", " ")] = strength
		}
	}
	return m
}()

// maxLabelBytes is the length of the longest cell that is examined as a label.
const maxLabelBytes = 80

func strengthOf(cell string) labelStrength {
	if len(cell) > maxLabelBytes {
		return noLabel
	}
	words := splitWords(cell)
	if len(words) == 0 {
		return noLabel
	}
	strength := labels[strings.Join(words, " ")]
	switch {
	case strength == noLabel && labels[words[0]] == noLabel && labels[words[len(words)-1]] == noLabel &&
		(len(words) < 3 || labels[words[0]+" "+words[1]] == noLabel):
		return noLabel
	case strings.HasSuffix(strings.TrimSpace(cell), ":"):
		return certainLabel
	}
	return max(strength, partialLabel)
}

// splitWords returns the runs of letters and digits in text, in lower case.
func splitWords(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !unicode.IsMark(c)
	})
}

var (
	// trailer matches the closing lines of database shells and reports, and DOS's end-of-file mark.
	trailer = regexp.MustCompile(`(?i)^\s*(\(\d+ (rows?|records?|zeilen?|lignes?|filas?|righe|riga|linhas?|registros?|` +
		`rijen|строк.?|行)[^)]*\)|\d+ (rows?|records?)(\(s\))? (selected|affected|returned|exported|in set).*|` +
		`(page|seite) \d+ (of|von|/) \d+|\W*end of (report|file|data|list)\W*|completion time: .*|\x1a)\s*$`)
	// remark matches the start of a footnote or comment.
	remark = regexp.MustCompile(`(?i)^\s*([#*]+ |©|(generated|exported|printed|created|downloaded|erstellt) (on|at|by|am)\b|` +
		`(generated|exported|sources?|notes?|quelle|stand):)`)
)

// describeSummary returns what the current row looks like if it is a total, a footer or a rule, and
// otherwise "".
func (t *table) describeSummary(r row) string {
	switch {
	case t.isRule(r):
		return "a rule"
	case t.isTotal(r):
		return "a row of totals"
	case t.isFooter(r):
		return "a footer"
	}
	return ""
}

// isRule reports whether r is a line of dashes, such as sqlcmd and Markdown put below a header.
func (t *table) isRule(r row) bool {
	hasText := func(cell string) bool { return strings.Trim(cell, "-=_+:| ─┼") != "" }
	if slices.ContainsFunc(r.cells, hasText) {
		return false
	}
	text := strings.Join(r.cells, " ")
	return strings.Contains(text, "--") || strings.Contains(text, "==") || strings.Contains(text, "__") || strings.Contains(text, "──")
}

// isTotal reports whether r looks like a total or subtotal. The weaker its label, the more the row
// must differ from the records above it.
func (t *table) isTotal(r row) bool {
	p := &t.profile
	first := slices.IndexFunc(p.columns, func(c columnProfile) bool { return c.kind != blankCell })
	if first < 0 || r.line == t.LastLine && t.Totals == Undecided { // the user named it as the last row
		return false
	}
	_, sums := p.countSums(0)
	if lead := &p.columns[0]; sums > 0 && p.rows > 1 && (lead.isVacated() || lead.isOutOfPlace() && lead.kind == wordCell) {
		return true // no label, or one in an unknown language
	}
	vacated := slices.ContainsFunc(p.columns, func(c columnProfile) bool { return c.isVacated() })
	for i := first; i < len(p.columns) && (i == first || sums > 0 || vacated); i++ {
		if kind := p.columns[i].kind; kind != wordCell && kind != codeCell {
			continue
		}
		if strength := strengthOf(r.cells[i]); strength != noLabel && t.confirmsLabel(r, i, strength, i == first, vacated) {
			return true
		}
	}
	return false
}

// confirmsLabel reports whether the rest of r suggests that the label in a column marks a total.
func (t *table) confirmsLabel(r row, column int, strength labelStrength, leads, vacated bool) bool {
	p := &t.profile
	amounts, sums := p.countSums(column)
	onlyFigures := !slices.ContainsFunc(p.columns[column+1:], func(c columnProfile) bool { return c.kind == wordCell })
	switch {
	case p.columns[column].isOutOfPlace(), sums > 0 && sums == amounts && (leads || p.groupRows > 1 || strength > partialLabel && t.skippedTotals.count > 0):
		return true
	case !leads || strength == certainLabel:
		return strength == certainLabel && amounts > 0 && onlyFigures || strength > partialLabel && vacated && sums > 0
	case sums > 0 && p.rows > 1, vacated && onlyFigures && (amounts > 0 || strength == wholeLabel):
		return true
	case strength == partialLabel:
		return r.apart && onlyFigures && amounts > 0
	case p.rows == 0:
		t.top = r
		return kindOf(t.window.ahead.cell(column)) == figureCell
	}
	return (r.apart || t.window.isAtEnd()) && onlyFigures && !slices.Contains(t.before.cells, r.cells[column])
}

// isFooter reports whether r looks like a row count, a footnote or a comment.
func (t *table) isFooter(r row) bool {
	p, text := &t.profile, r.cells[0]
	lead, lone := &p.columns[0], r.isLone()
	switch {
	case len(p.columns) == 1:
		return (r.apart || t.window.isAtEnd() || lead.kind != figureCell && strings.HasSuffix(text, ")")) && trailer.MatchString(text)
	case lone && (trailer.MatchString(text) || remark.MatchString(text)):
		return true
	case lead.isOutOfPlace() && remark.MatchString(text):
		return true
	case lone && lead.isOutOfPlace():
		return lead.kind == wordCell || strings.Contains(strings.TrimSpace(text), " ")
	}
	return lone && r.apart && p.columns[1].isVacated() && lead.kind != figureCell
}

// skipSummary skips a total, footer or rule if the options say so.
func (t *table) skipSummary(r row, kind string) error {
	switch {
	case t.Totals == Drop:
		t.skippedTotals.add(r.line)
		t.profile.beginGroup()
		return nil
	case t.window.isAtEnd():
		return fmt.Errorf("line %d looks like %s: %s; --totals skip or --last-line %d skips it, --totals keep imports it",
			r.line, kind, t.quoteRow(r), r.line-1)
	}
	return fmt.Errorf("line %d looks like %s: %s; --totals skip skips such rows, --totals keep imports them, and "+
		"--skip-lines %s or --keep-lines %[1]d decides this one", r.line, kind, t.quoteRow(r), r.lines())
}

// checkTopTotal fails if the first row is the total of the rows below it. The row has been emitted
// by now, so Totals cannot drop it.
func (t *table) checkTopTotal() error {
	if t.Totals == Keep || t.profile.rows < 3 {
		return nil
	}
	for i, c := range t.profile.columns {
		if cell := t.top.cell(i); kindOf(cell) == figureCell && isSameAmount(2*amountOf(cell), c.sum) {
			return fmt.Errorf("line %d looks like the total of the rows below it: %s; --skip-lines %s skips it, "+
				"--keep-lines %[1]d imports it", t.top.line, t.quoteRow(t.top), t.top.lines())
		}
	}
	return nil
}
