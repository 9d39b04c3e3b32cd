package migrate

import _ "embed"

// IonScript is a Python script that converts a QLDB export from Ion to JSON.
//
//go:embed qldb_ion_to_json.py
var IonScript string

const ionRemedy = "convert the export to JSON, then import NEW_DIRECTORY: " +
	"scribe import --print-ion-script > qldb_ion_to_json.py && pip install amazon.ion && " +
	"python3 qldb_ion_to_json.py DIRECTORY NEW_DIRECTORY"
