//go:build long || !race

package cronjob

// Tests in all files run on three nodes too, so the directive has `make test-long` run the whole package.
//
//long:package
func init() { modes = append(modes, 3) }
