package tlsfiles

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"slices"
	"strings"
)

// Subject returns the subject of a certificate as Java's X500Principal.getName writes it, because
// Kafka's mapping rules and ACLs are written for that form: CN=alice,OU=ops,O=Example.
func Subject(c *x509.Certificate) string {
	var sets []rdnSET
	if rest, err := asn1.Unmarshal(c.RawSubject, &sets); err != nil || len(rest) > 0 {
		return c.Subject.String()
	}
	var b strings.Builder
	for i, set := range slices.Backward(sets) { // the most specific comes first
		if i < len(sets)-1 {
			b.WriteByte(',')
		}
		for j, a := range set {
			if j > 0 {
				b.WriteByte('+')
			}
			a.append(&b)
		}
	}
	return b.String()
}

// rdnSET is a part of a name. Nearly always it has one attribute. The suffix SET tells the decoder
// that it is an ASN.1 set.

// rdnSET is a part of a name. Nearly always it has one attribute. The suffix SET tells the decoder
// that it is an ASN.1 set.
type rdnSET []attribute

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// keyword returns the short name of an attribute, or "" if Java writes its number.
func keyword(id asn1.ObjectIdentifier) string {
	switch id.String() {
	case "2.5.4.3":
		return "CN"
	case "2.5.4.6":
		return "C"
	case "2.5.4.7":
		return "L"
	case "2.5.4.8":
		return "ST"
	case "2.5.4.9":
		return "STREET"
	case "2.5.4.10":
		return "O"
	case "2.5.4.11":
		return "OU"
	case "0.9.2342.19200300.100.1.25":
		return "DC"
	case "0.9.2342.19200300.100.1.1":
		return "UID"
	}
	return ""
}

func (a *attribute) append(b *strings.Builder) {
	name := keyword(a.Type)
	text, isText := textOf(&a.Value)
	if name == "" || !isText {
		if name == "" {
			name = a.Type.String()
		}
		b.WriteString(name + "=#" + hex.EncodeToString(a.Value.FullBytes))
		return
	}
	b.WriteString(name + "=")
	inner := strings.Trim(text, " \r")
	before := strings.Index(text, inner)
	for i, r := range text {
		switch {
		case r == 0:
			b.WriteString(`\00`)
			continue
		case strings.ContainsRune(`,=+<>#;"\`, r), i < before, i >= before+len(inner):
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
}

// textOf returns the text of an attribute. Like Java it takes the bytes of every string type as
// UTF-8, which is wrong for the types that nobody uses any more.
func textOf(v *asn1.RawValue) (string, bool) {
	switch v.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagT61String, asn1.TagBMPString:
		return string([]rune(string(v.Bytes))), v.Class == asn1.ClassUniversal
	}
	return "", false
}
