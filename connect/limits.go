package connect

import "fmt"

// The limits are far above any real use. They turn a wrong file or a runaway script into a quick refusal.
const (
	// maxNodes is low because each node has its own client and gets every command.
	maxNodes = 99
	// maxHosts limits the hosts in one URL to the size of the largest Cluster that Redis supports.
	maxHosts = 1000
	// maxListSize limits the bytes in one list of addresses.
	maxListSize = 1 << 20
	// maxPasswordSize leaves room for the tokens of IAM and Entra ID, which have a few KiB.
	maxPasswordSize = 64 << 10
)

// checkPasswordSize refuses a password that is too long. The error omits the length, which is part of the secret.
func checkPasswordSize(setting, password string) error {
	if len(password) > maxPasswordSize {
		return fmt.Errorf("%s: the password is longer than %d KiB: give only the password", setting, maxPasswordSize>>10)
	}
	return nil
}

func checkNodeCount(n int) error {
	if n > maxNodes {
		return fmt.Errorf("there are %d addresses: give at most %d; a Cluster is one address, %s://host,host", n, maxNodes, schemeCluster)
	}
	return nil
}
