package tlsfiles

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"balsa/internal/textfile"
)

// maxFile bounds the size of a file in bytes. The CAs of a whole Linux system take 220 KB.
const maxFile = 4 << 20

// loadCertificate reads a chain and its private key. Both may be in one file, as in Kafka's PEM key
// stores.
func loadCertificate(certFile, keyFile string) (*tls.Certificate, error) {
	chain, err := readCertificates(certFile)
	if err != nil {
		return nil, err
	}
	key, err := readKey(keyFile)
	if err != nil {
		return nil, err
	}
	public, _ := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	leaf := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return public != nil && public.Equal(c.PublicKey) })
	if leaf < 0 {
		return nil, fmt.Errorf("the private key in %s does not belong to the certificate in %s (%s)", keyFile, certFile, chain[0].Subject)
	}
	// The server's certificate must come first, but people also write the CA first.
	loaded := &tls.Certificate{PrivateKey: key, Leaf: chain[leaf], Certificate: [][]byte{chain[leaf].Raw}}
	for i, c := range chain {
		if i != leaf {
			loaded.Certificate = append(loaded.Certificate, c.Raw)
		}
	}
	return loaded, nil
}

// readCertificates returns the certificates of a PEM file. There is at least one.
func readCertificates(file string) ([]*x509.Certificate, error) {
	blocks, err := readBlocks(file)
	if err != nil {
		return nil, err
	}
	var certificates []*x509.Certificate
	for _, block := range blocks {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d in %s: %w", len(certificates)+1, file, err)
		}
		certificates = append(certificates, c)
	}
	if len(certificates) == 0 {
		return nil, fmt.Errorf("%s has no certificate, but %s", file, describe(blocks))
	}
	return certificates, nil
}

// readKey returns the first private key of a PEM file.
func readKey(file string) (crypto.Signer, error) {
	blocks, err := readBlocks(file)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			return nil, fmt.Errorf("the private key in %s is encrypted; write it without its password: openssl pkey -in %s -out NEW.key", file, file)
		}
		var key any
		switch block.Type {
		case "PRIVATE KEY":
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
		case "RSA PRIVATE KEY":
			key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		case "EC PRIVATE KEY":
			key, err = x509.ParseECPrivateKey(block.Bytes)
		case "OPENSSH PRIVATE KEY":
			err = errors.New("is a key of OpenSSH, not of TLS")
		default:
			continue
		}
		signer, ok := key.(crypto.Signer)
		if err == nil && !ok {
			err = fmt.Errorf("a key of type %T cannot sign", key)
		}
		if err != nil {
			return nil, fmt.Errorf("the private key in %s: %w", file, err)
		}
		return signer, nil
	}
	return nil, fmt.Errorf("%s has no private key, but %s", file, describe(blocks))
}

// describe lists the types of blocks for an error. It never shows their content.
func describe(blocks []*pem.Block) string {
	types := make([]string, 0, len(blocks))
	for _, b := range blocks {
		if !slices.Contains(types, b.Type) && len(types) < 5 {
			types = append(types, b.Type)
		}
	}
	return fmt.Sprintf("%q", types)
}

// readBlocks returns the PEM blocks of a file. There is at least one.
func readBlocks(file string) ([]*pem.Block, error) {
	text, err := readLimited(file)
	if err != nil {
		return nil, err
	}
	text = textfile.Decode(text)
	var blocks []*pem.Block
	for {
		block, rest := pem.Decode(text)
		if block == nil {
			break
		}
		blocks, text = append(blocks, block), rest
	}
	if len(blocks) == 0 {
		return nil, fmt.Errorf("%s has no PEM block such as -----BEGIN CERTIFICATE-----%s", file, formatOf(text, file))
	}
	return blocks, nil
}

func readLimited(file string) ([]byte, error) {
	f, err := os.Open(file) //nolint:forbidigo // tests need no faults: a file that cannot be read keeps the old one in use
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", file, err)
	case len(text) > maxFile:
		return nil, fmt.Errorf("%s is larger than %d bytes", file, maxFile)
	}
	return text, nil
}

// formatOf returns the end of an error about a file in another format, with the way to convert it.
func formatOf(text []byte, file string) string {
	switch {
	case len(text) == 0:
		return ": it is empty"
	case bytes.HasPrefix(text, []byte{0xfe, 0xed, 0xfe, 0xed}):
		return fmt.Sprintf(": it is a Java key store; convert it with keytool -importkeystore -srckeystore %s -destkeystore NEW.p12, "+
			"then openssl pkcs12 -in NEW.p12 -nodes -out NEW.pem", file)
	case text[0] == 0x30:
		return fmt.Sprintf(": it is binary; convert it with openssl x509 -in %s -out NEW.pem, or a key store with openssl pkcs12 -in %s -nodes -out NEW.pem",
			file, file)
	}
	return ""
}
