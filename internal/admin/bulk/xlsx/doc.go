// Package xlsx reads the cells of an Excel workbook as text, and writes tables of text as workbooks.
//
// Excelize writes workbooks, and renders fractions and the dates of other languages and calendars.
// It renders no other format, because keys are built from a cell's text, and its text differs from
// LibreOffice's in a fifth of the tests' cells: it drops the literal of "ID-"General, shows -0.00, and
// pads the hour of h:mm.
//
// Excelize's row iterator is not used, because an import must not lose data silently: the iterator
// treats malformed XML as the end of the sheet, returns a formula without a result as an empty cell,
// and keeps an index of all shared strings in memory. The parts of a workbook are streamed through
// encoding/xml instead.
//
// Invariants:
//   - A cell's text is what LibreOffice, in the en-US locale, saves as CSV with "cell content as
//     shown". The tests compare with its output.
//   - A number or date also has a [Value], which tells whether the text hides a part of it. The value
//     replaces a text that would misrepresent it.
//   - Memory use does not depend on the number of rows or strings.
package xlsx
