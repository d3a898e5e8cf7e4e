//go:build long || !race

package cronjob

// hack/test-long.sh runs all tests that call inBothModes, wherever they are.
func init() { modes = append(modes, 3) }
