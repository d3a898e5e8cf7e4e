package connect

import (
	"os"
	"strings"
	"testing"

	"github.com/ndyakov/go-redlock/internal/testkit/must"
	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func contentOf(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must.Succeed(t, err)
	return string(text)
}

func TestPEMFilesWorkAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	certificates := redistest.NewCertificates(t)
	s := redistest.Start(t, redistest.WithTLS(certificates))
	ca, cert, key := certificates.ClientFiles()
	otherCA, _, _ := redistest.NewCertificates(t).ClientFiles()
	replace := func(old, next string) func(string) string {
		return func(text string) string { return strings.ReplaceAll(text, old, next) }
	}
	for name, save := range map[string]func(string) string{
		"CR":                        replace("\n", "\r"),
		"CRLF":                      replace("\n", "\r\n"),
		"CRLF that was converted":   replace("\n", "\r\r\n"),
		"indented":                  replace("\n", "\n \t"),
		"indented on a web page":    replace("\n", "\n\u00a0\u00a0"),
		"joined, each with a BOM":   replace("-----BEGIN", "\ufeff-----BEGIN"),
		"joined, without a newline": replace("\n-----BEGIN", "-----BEGIN"),
	} {
		t.Run(name, func(t *testing.T) {
			both := write(t, save(contentOf(t, cert)+contentOf(t, key)))
			c := Config{CAFile: write(t, save(contentOf(t, otherCA)+contentOf(t, ca))), CertFile: both, KeyFile: both}
			must.Succeed(t, tryLock(t, open(t, c, s.Addr())))
		})
	}
}

func TestPasswordFileIsNotTidiedLikePEM(t *testing.T) {
	t.Parallel()
	const password = "a\rb\r\n c\ufeffd"
	s := redistest.Start(t, redistest.WithArgs("--requirepass", password))
	must.Succeed(t, tryLock(t, open(t, Config{PasswordFile: write(t, password+"\r")}, s.Addr())))
}

func TestCAFileOfSpacesDoesNotMeanTheCertificatesOfTheSystem(t *testing.T) {
	t.Parallel()
	_, err := Open(Config{Addresses: []string{"127.0.0.1:1"}, CAFile: write(t, "  ")})
	if err == nil || !strings.Contains(err.Error(), "no certificate in PEM form") {
		t.Error(err)
	}
}
