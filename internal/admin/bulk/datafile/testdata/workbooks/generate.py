"""Regenerates the workbooks in this directory. Requires openpyxl and LibreOffice's soffice.

openpyxl writes NAME.openpyxl.xlsx, and LibreOffice saves it again as NAME.libreoffice.xlsx. Beside
each workbook is the CSV file that LibreOffice saves from it, with "cell content as shown".
"""

import datetime as dt
import os
import pathlib
import shutil
import subprocess
import tempfile

import openpyxl
from openpyxl.cell.rich_text import CellRichText, TextBlock
from openpyxl.cell.text import InlineFont
from openpyxl.utils.datetime import CALENDAR_MAC_1904

HERE = pathlib.Path(__file__).parent
CSV = "csv:Text - txt - csv (StarCalc):44,34,76,1,,1033,false,true,true"

NUMBERS = [0, 7, 2.675, -1234.5, -0.001, 0.5, 99.995, 1234567.891, 5551234567]
GENERAL = [0.1 + 0.2, 1 / 3, -2 / 3, 123456789012, 123456789012345, 1234567890123456, 1e16, 1.5e100, 1e-4, 1e-5,
           1.234e-7, 1e-10, 1.23456789e-12, 123456.789012345678, 0.0000123456789012345, True, False]
NUMBER_FORMATS = [
    "General", "@", "0", "0.00", "#,##0", "#,##0.00", "0%", "0.00%", "0.00E+00", "##0.0E+0", "00000", "0,000", "000-00",
    "0.0#", "???.??", "#,##0,", '0.0,,"M"', "+0.0;-0.0;0", '"ID-"General', 'General" kg"', "$#,##0.00", "[$€-407]0",
    "#,##0.00\\ [$€-1]", "[$£-809]#,##0.00", "#,##0.00_);[Red](#,##0.00)", '"$"#,##0_);("$"#,##0)',
    '_(* #,##0.00_);_(* \\(#,##0.00\\);_(* "-"??_);_(@_)', '_("$"* #,##0_);_("$"* \\(#,##0\\);_("$"* "-"_);_(@_)',
    '[>100]"big" 0;[<0]"minus" 0;0.0', "[<=9999999]###-####;(###) ###-####", '0;-0;"nil";"text: "@', '"yes";"yes";"no"',
]
FRACTIONS = [0.5, 1.25, -2.75, 3.125]
TIMES = [dt.datetime(2026, 4, 1), dt.datetime(2024, 2, 29, 12, 34, 56), dt.datetime(1999, 12, 31, 23, 59, 59),
         dt.datetime(1969, 7, 20, 0, 5, 7, 880000), dt.datetime(9999, 12, 31, 9, 0)]
DATE_FORMATS = [
    "yyyy-mm-dd", "yyyy-mm-dd h:mm:ss", "dd.mm.yyyy", "DD/MM/YY HH:MM", "m/d/yy;@", "d-mmm-yy", "d-mmm", "mmm-yy", "mmmmm",
    "ddd, d mmmm yyyy", 'yyyy-mm-dd"T"hh:mm:ss', "h:mm", "h:mm:ss", "h:mm AM/PM", "hh:mm:ss AM/PM", "mm:ss", "hh:mm:ss.000",
    "[$-409]mmmm d, yyyy", "[$-F800]dddd\\,\\ mmmm\\ dd\\,\\ yyyy", "[$-407]d. mmmm yyyy", "[$-40C]dddd d mmmm yyyy",
    'yyyy"年"m"月"d"日"', "mm-dd-yy", "m/d/yy h:mm",  # openpyxl saves the last two as regional formats
]
DURATIONS = [0, 0.25, 1.5104166666666667, 100.001]


def table(*groups, epoch=None):
    """Returns a workbook with a row for each pair of a format and a value in each group."""
    book = openpyxl.Workbook()
    book.epoch = epoch or book.epoch
    sheet = book.active
    sheet.append(["id", "format", "value"])
    for formats, values in groups:
        for code in formats:
            for value in values:
                sheet.append([sheet.max_row, code, value])
                sheet.cell(sheet.max_row, 3).number_format = code
    return book


def orders():
    book = openpyxl.Workbook()
    sheet = book.active
    book.create_sheet("Empty")
    sheet.append(["Orders in April"])
    sheet.merge_cells("A1:C1")
    sheet.append([])
    sheet.append(["id", "customer", "day", "note"])
    rich = CellRichText("plain ", TextBlock(InlineFont(b=True), "bold"), " again")
    notes = ["007", " padded ", "two\nlines", 'a "quote", a comma', "<&>", "表;é😀", rich, "#N/A", "1e5", "tab\there", None]
    for i, note in enumerate(notes):
        sheet.append([f"{i:03}", None if i == 2 else f"Zoë {i}", dt.date(2026, 4, 1 + i), note])
    sheet.append([])
    sheet.append(["011", "Bob", dt.date(2026, 4, 30)])
    sheet["G30"].number_format = "0.00"  # a styled cell without a value
    sheet.row_dimensions[5].hidden = True
    sheet.column_dimensions["B"].hidden = True
    return book


def formulas():
    book = openpyxl.Workbook()
    book.active.append(["id", "result"])
    for i, formula in enumerate(["=1+1", "=1-1", '="a"&"b"', '=""', "=1/0", "=1<2", "=0.1*3"]):
        book.active.append([i, formula])
    return book


BOOKS = {
    "numbers": table((["General"], GENERAL), (NUMBER_FORMATS, NUMBERS + ["text"]), (["# ?/?", "# ??/??"], FRACTIONS)),
    "dates": table((DATE_FORMATS, TIMES), (["[h]:mm:ss", "[mm]:ss", "[h]:mm", "h:mm"], DURATIONS)),
    "dates1904": table((["yyyy-mm-dd h:mm:ss", "[$-407]d. mmmm yyyy"], TIMES), epoch=CALENDAR_MAC_1904),
    "orders": orders(),
    "formulas": formulas(),
}

with tempfile.TemporaryDirectory() as temp:

    def convert(target, directory, files):
        command = ["soffice", f"-env:UserInstallation=file://{temp}/profile", "--headless", "--convert-to", target]
        subprocess.run([*command, "--outdir", directory, *files], check=True, env={**os.environ, "LC_ALL": "en_US.UTF-8"})

    for name, book in BOOKS.items():
        book.save(HERE / f"{name}.openpyxl.xlsx")
    convert("xlsx", temp, HERE.glob("*.openpyxl.xlsx"))
    for name in BOOKS:
        shutil.move(f"{temp}/{name}.openpyxl.xlsx", HERE / f"{name}.libreoffice.xlsx")
    convert(CSV, HERE, HERE.glob("*.xlsx"))
