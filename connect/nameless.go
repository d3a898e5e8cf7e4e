package connect

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
)

// A certificate is nameless if it has no subject alternative name. Go refuses it for every host. We accept it if the CA file
// contains exactly that certificate, because the user has then said which key the server has.
//
// Go cannot skip only the check of the name. Most CA certificates are nameless too, so the file does not show whether it holds a CA or the
// server's own certificate. A dialer therefore starts with Go's verification. If Go refuses a nameless certificate from the file, the
// dialer connects again with verifyNameless, which accepts nothing else. The dialer keeps using verifyNameless until a server shows another
// certificate.

var oidSubjectAltName = asn1.ObjectIdentifier{2, 5, 29, 17}

var errOtherCertificate = errors.New("the server has changed its certificate")

func isNameless(cert *x509.Certificate) bool {
	return !slices.ContainsFunc(cert.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(oidSubjectAltName) })
}

// trustsNameless reports whether cert is nameless, and is in the CA file byte for byte.
func (s *secrets) trustsNameless(cert *x509.Certificate) bool {
	if !isNameless(cert) {
		return false
	}
	for block, rest := pem.Decode(s.ca.readPEM()); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" && bytes.Equal(block.Bytes, cert.Raw) {
			return true
		}
	}
	return false
}

// verifyNameless replaces Go's verification. It checks all but the name, and the handshake still proves that the server has the key.
func (s *secrets) verifyNameless(state tls.ConnectionState) error {
	leaf, err := state.PeerCertificates[0], errOtherCertificate
	if s.trustsNameless(leaf) {
		itself := x509.NewCertPool()
		itself.AddCert(leaf)
		_, err = leaf.Verify(x509.VerifyOptions{Roots: itself})
	}
	if err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
	}
	return nil
}

// explainRefusal adds the remedy if the refused certificate is nameless.
func (s *secrets) explainRefusal(refused *tls.CertificateVerificationError) error {
	if !isNameless(refused.UnverifiedCertificates[0]) {
		return refused
	}
	remedy := "to trust exactly this one, save it in a file"
	if errors.As(refused, new(x509.CertificateInvalidError)) {
		remedy = "give the server a valid one, save that in a file"
	}
	return fmt.Errorf("%w; the server's certificate has no subject alternative name: %s, and give the file as %s", refused, remedy, s.caSetting)
}
