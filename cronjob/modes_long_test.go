//go:build long || !race

package cronjob

// Tests in all files run on three nodes too, so hack/test-long.sh runs the quick tests of this package as well.
func init() { modes = append(modes, 3) }
