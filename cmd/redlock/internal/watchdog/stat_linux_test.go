package watchdog

import "testing"

func TestParseStatReadsAnyName(t *testing.T) {
	for stat, want := range map[string]process{
		"7 (sh) S 1 7 7 0 -1":   {7, 1, 7, "sh", 0},
		"7 (a) R 2 (b) S 3 4 0": {7, 3, 4, "a) R 2 (b", 0},
		"7 (sh) Z 1 7 7 0 -1":   {},
		"7 (sh":                 {},

		"7 (sh) Z 1 7 7 0 -1 4228108 0 0 0 0 0 0 0 0 20 0 1 0 5": {},
		"7 (sh) Z 1 7 7 0 -1 4228108 0 0 0 0 0 0 0 0 20 0 2 0 5": {7, 1, 7, "sh", 5}, // another thread still runs
		"7 (x y) T 12 34 34 0 -1 0":                              {7, 12, 34, "x y", 0},
	} {
		if got, ok := parseStat(7, []byte(stat)); got != want || ok != (want != process{}) {
			t.Errorf("%q: %v, %v", stat, got, ok)
		}
	}
}
