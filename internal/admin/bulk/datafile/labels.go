package datafile

import (
	"strings"
	"unicode"
)

// labelKind is what the text of a cell suggests about its row.
type labelKind int

const (
	noLabel     labelKind = iota
	meanLabel             // "Average"
	wordLabel             // "Balance", which only gets a note
	phraseLabel           // "Total Recall" or "Total EUR"
	totalLabel            // "Total", which is also a brand
)

// maxLabelBytes is the length of the longest cell that is examined as a label.
const maxLabelBytes = 80

var labels = func() map[string]labelKind {
	m := make(map[string]labelKind)
	for kind, list := range map[labelKind]string{
		meanLabel: `average avg mean mittelwert durchschnitt moyenne promedio среднее 平均`,
		wordLabel: `record_count row_count balance overall saldo kontostand endsaldo ergebnis solde остаток`,
		totalLabel: `total totals sum summe gesamt insgesamt totale totali totaal totaux totales totais totalt somme
			suma soma somma summa i_alt samtals yhteensä kokku kopā iš_viso razem ogółem łącznie celkem spolu součet
			összesen ukupno skupaj toplam jumlah tổng tổng_cộng σύνολο итого итог всего всього разом общо المجموع
			الإجمالي مجموع סה_כ סך_הכל कुल รวม 合计 合計 总计 總計 総計 計 합계 총계
			subtotal subtotals sub_total grand_total total_due zwischensumme gesamtsumme gesamtbetrag gesamtergebnis
			teilergebnis endsumme sous_total total_général total_general total_geral subtotale totale_complessivo
			totale_generale subtotaal eindtotaal delsumma totalsum totalsumma mezisoučet genel_toplam ara_toplam
			total_amount общий_итог 小计 小計 소계 集計 汇总`,
	} {
		for label := range strings.FieldsSeq(list) {
			m[strings.ReplaceAll(label, "_", " ")] = kind
		}
	}
	return m
}()

// labelOf classifies a cell. A phrase such as "North Total" is the label of a total only if isGroup
// accepts its other words.
func labelOf(cell string, isGroup func(words []string) bool) labelKind {
	if len(cell) > maxLabelBytes {
		return noLabel
	}
	words := splitWords(cell)
	kind := labels[strings.Join(words, " ")]
	for n := 1; n <= 2 && n < len(words) && kind != totalLabel; n++ {
		end := len(words) - n
		first, last := labels[strings.Join(words[:n], " ")], labels[strings.Join(words[end:], " ")]
		if (first == totalLabel && isGroup(words[n:])) || (last == totalLabel && isGroup(words[:end])) {
			return totalLabel
		}
		if word := max(first, last); word >= wordLabel {
			kind = max(kind, min(word, phraseLabel))
		}
	}
	return kind
}

// splitWords returns the runs of letters and digits in text, in lower case.
func splitWords(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !unicode.IsMark(c)
	})
}
