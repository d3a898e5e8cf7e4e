//go:build go1.26

package memredis

import "crypto/fips140"

func init() { allowSHA1 = fips140.WithoutEnforcement }
