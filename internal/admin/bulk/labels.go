package bulk

import (
	"slices"
	"strings"
	"unicode"
)

// labelKind is what the text of a cell alone suggests about its row.
type labelKind int

const (
	noLabel      labelKind = iota
	meanLabel              // "Average"
	nameLabel              // "total_retries", which only gets a note
	partialLabel           // "Total North", but also "Total Recall"
	totalLabel             // "Total", which is also a brand
)

// maxLabelBytes is the length of the longest cell that is examined as a label.
const maxLabelBytes = 80

var labels = func() map[string]labelKind {
	m := make(map[string]labelKind)
	for kind, list := range map[labelKind]string{
		meanLabel:    `average avg mean mittelwert durchschnitt moyenne promedio среднее 平均`,
		nameLabel:    `record_count row_count`,
		partialLabel: `balance overall saldo kontostand endsaldo ergebnis solde остаток`,
		totalLabel: `total totals sum summe gesamt insgesamt totale totali totaal totaux totales totais totalt somme
			suma soma somma summa i_alt samtals yhteensä kokku kopā iš_viso razem ogółem łącznie celkem spolu součet
			összesen ukupno skupaj toplam jumlah tổng tổng_cộng σύνολο итого итог всего всього разом общо المجموع
			الإجمالي مجموع סה_כ סך_הכל कुल รวม 合计 合計 总计 總計 総計 計 합계 총계
			subtotal subtotals sub_total grand_total zwischensumme gesamtsumme gesamtbetrag gesamtergebnis
			teilergebnis endsumme sous_total total_général total_general total_geral subtotale totale_complessivo
			totale_generale subtotaal eindtotaal delsumma totalsum totalsumma mezisoučet genel_toplam ara_toplam
			общий_итог 小计 小計 소계`,
	} {
		for label := range strings.FieldsSeq(list) {
			m[strings.ReplaceAll(label, "_", " ")] = kind
		}
	}
	return m
}()

// labelStems occur within the labels of totals, in languages that form compound words.
var labelStems = []string{"gesamt", "合計", "合计", "小計", "小计", "集計", "汇总", "합계"}

func labelOf(cell string) labelKind {
	if len(cell) > maxLabelBytes {
		return noLabel
	}
	words := splitWords(cell)
	kind := labels[strings.Join(words, " ")]
	if kind == noLabel && len(words) > 0 && hasLabelAffix(words) {
		if strings.Contains(cell, "_") {
			return nameLabel
		}
		return partialLabel
	}
	return kind
}

// hasLabelAffix reports whether a phrase starts or ends with a label.
func hasLabelAffix(words []string) bool {
	first, last := words[0], words[len(words)-1]
	return labels[first] > meanLabel || labels[last] > meanLabel || len(words) > 2 && labels[first+" "+words[1]] > meanLabel ||
		slices.ContainsFunc(labelStems, func(stem string) bool { return strings.HasPrefix(first, stem) || strings.HasSuffix(last, stem) })
}

// splitWords returns the runs of letters and digits in text, in lower case.
func splitWords(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !unicode.IsMark(c)
	})
}
