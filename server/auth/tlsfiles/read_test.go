package tlsfiles

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"balsa/internal/testenv"
)

// TestForms: every usual form of the files works.
func TestForms(t *testing.T) {
	w := newWorld(t)
	cert, key := w.issue("x", testenv.CertOptions{})
	block, _ := pem.Decode(key)
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	ec, err := x509.MarshalECPrivateKey(parsed.(*ecdsa.PrivateKey))
	if err != nil {
		t.Fatal(err)
	}
	sec1 := append(pem.EncodeToMemory(&pem.Block{Type: "EC PARAMETERS", Bytes: []byte{6, 1, 1}}), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: ec})...)
	windows := func(text []byte) []byte {
		return append([]byte("\ufeff"), bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))...)
	}
	for name, form := range map[string]struct{ cert, key []byte }{
		"PKCS #8":         {cert, key},
		"EC":              {cert, sec1},
		"Windows":         {windows(cert), windows(key)},
		"with text":       {append([]byte("subject=x\n"), cert...), append([]byte("Bag Attributes\n"), key...)},
		"both in a file":  {append(bytes.Clone(key), cert...), append(bytes.Clone(key), cert...)},
		"authority first": {append(bytes.Clone(w.ca.PEM), cert...), key},
	} {
		w.write("cert", form.cert)
		w.write("key", form.key)
		if err := w.open(); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		w.want("x")
	}
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	w.write("key", pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(rsaKey)}))
	if _, err := readKey(filepath.Join(w.dir, "key")); err != nil {
		t.Errorf("PKCS #1: %v", err)
	}
}

func TestMistakes(t *testing.T) {
	w := newWorld(t)
	cert, key := w.issue("x", testenv.CertOptions{})
	_, foreign := w.issue("y", testenv.CertOptions{})
	encrypted := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES"}, Bytes: []byte("x")})
	for name, c := range map[string]struct {
		cert, key []byte
		want      string
	}{
		"another key":      {cert, foreign, "does not belong to the certificate"},
		"encrypted":        {cert, pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("x")}), "is encrypted; write it without its password: openssl pkey"},
		"encrypted before": {cert, encrypted, "is encrypted"},
		"exchanged":        {key, cert, `has no certificate, but ["PRIVATE KEY"]`},
		"no key":           {cert, cert, `has no private key, but ["CERTIFICATE"]`},
		"empty":            {nil, key, "cert has no PEM block such as -----BEGIN CERTIFICATE-----: it is empty"},
		"Java":             {[]byte{0xfe, 0xed, 0xfe, 0xed, 0, 0}, key, "Java key store; convert it with keytool"},
		"DER":              {[]byte{0x30, 0x82, 1, 1}, key, "it is binary; convert it with openssl x509"},
		"damaged":          {pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("x")}), key, "certificate 1 in"},
		"damaged key":      {cert, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte("x")}), "the private key in"},
		"of SSH":           {cert, pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: []byte("x")}), "is a key of OpenSSH"},
		"too large":        {make([]byte, maxFile+1), key, "is larger than"},
	} {
		w.write("cert", c.cert)
		w.write("key", c.key)
		if err := w.open(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
	if _, err := Open(Files{Cert: filepath.Join(w.dir, "none")}, slog.New(slog.DiscardHandler)); !os.IsNotExist(err) {
		t.Errorf("missing: %v", err)
	}
}

func TestReadableKeyIsReported(t *testing.T) {
	w := newWorld(t)
	if err := os.Chmod(filepath.Join(w.dir, "key"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := w.open(); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(w.log.String(), "every user of this machine can read the private key: chmod 600 it") {
		t.Errorf("not logged: %s", &w.log)
	}
}

func FuzzReadKey(f *testing.F) {
	f.Add([]byte("-----BEGIN PRIVATE KEY-----\nAA==\n-----END PRIVATE KEY-----\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		file := testenv.WritePrivateFile(t, t.TempDir(), "f", text)
		if _, err := readKey(file); err != nil {
			_, _ = readCertificates(file)
		}
	})
}
