package bulk

import (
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

// maxLabelBytes is the length of the longest cell that is examined as a label or a column name.
const maxLabelBytes = 80

var labels = func() map[string]labelStrength {
	m := make(map[string]labelStrength)
	for strength, list := range map[labelStrength]string{
		partialLabel: `average avg mean median count balance overall trailer eof saldo kontostand endsaldo ergebnis
			anzahl mittelwert durchschnitt solde moyenne promedio остаток среднее 平均`,
		wholeLabel: `total totals sum summe gesamt insgesamt totale totali totaal totaux totales totais totalt somme
			suma soma somma summa i_alt samtals yhteensä kokku kopā iš_viso razem ogółem łącznie celkem spolu součet
			összesen ukupno skupaj toplam jumlah tổng tổng_cộng σύνολο итого итог всего всього разом общо المجموع
			الإجمالي مجموع סה_כ סך_הכל कुल รวม 合计 合計 总计 總計 総計 計 합계 총계`,
		certainLabel: `subtotal subtotals sub_total grand_total zwischensumme gesamtsumme gesamtbetrag gesamtergebnis
			teilergebnis endsumme sous_total total_général total_general total_geral subtotale totale_complessivo
			totale_generale subtotaal eindtotaal delsumma totalsum totalsumma mezisoučet genel_toplam ara_toplam
			общий_итог 小计 小計 소계`,
	} {
		for label := range strings.FieldsSeq(list) {
			m[strings.ReplaceAll(label, "_", " ")] = strength
		}
	}
	return m
}()

// labelStems occur within the labels of totals, in languages that form compound words.
var labelStems = []string{"gesamt", "合計", "合计", "小計", "小计", "集計", "汇总", "합계"}

// totaledWords often follow "Total" in the label of a total, but rarely in a name.
var totaledWords = strings.Fields(`sales revenue income expenses amount value price cost costs due paid payable
	net gross incl including excl excluding for hours quantity qty units items orders ht ttc`)

func strengthOf(cell string) labelStrength {
	if len(cell) > maxLabelBytes {
		return noLabel
	}
	words := splitWords(cell)
	strength := labels[strings.Join(words, " ")]
	if strength == noLabel && len(words) > 0 && hasLabelAffix(words) {
		strength = partialLabel
		if len(words) > 1 && labels[words[0]] == wholeLabel && slices.Contains(totaledWords, words[1]) {
			strength = wholeLabel
		}
	}
	if strength != noLabel && strings.HasSuffix(strings.TrimSpace(cell), ":") {
		return certainLabel
	}
	return strength
}

// hasLabelAffix reports whether a phrase starts or ends with a label.
func hasLabelAffix(words []string) bool {
	first, last := words[0], words[len(words)-1]
	return labels[first] != noLabel || labels[last] != noLabel || len(words) > 2 && labels[first+" "+words[1]] != noLabel ||
		slices.ContainsFunc(labelStems, func(stem string) bool { return strings.HasPrefix(first, stem) || strings.HasSuffix(last, stem) })
}

// commonNames are words that end column names far more often than they occur in data.
var commonNames = strings.Fields(`id key sku code no nr number name title item product customer category
	description date time timestamp amount price cost qty quantity value status email phone address city
	country color currency datum betrag preis menge nummer nom prix montant nombre fecha precio importe`)

// isCommonName reports whether cell is a typical column name, such as "Order date".
func isCommonName(cell string) bool {
	words := splitWords(cell)
	return len(words) > 0 && len(words) <= 2 && slices.Contains(commonNames, words[len(words)-1])
}

// splitWords returns the runs of letters and digits in text, in lower case.
func splitWords(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !unicode.IsMark(c)
	})
}
