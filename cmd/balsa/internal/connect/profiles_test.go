package connect

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSameAddress(t *testing.T) {
	if !sameAddress("localhost", "127.0.0.1:9092") || !sameAddress("[::1]:9092", "localhost:9092") || sameAddress("10.0.0.1", "localhost") {
		t.Error("the names of this machine must be one")
	}
}

// A profile that is written to a file is the same when it is read back.
func TestProfileFile(t *testing.T) {
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: make([]byte, 100)}))
	p := &Profile{
		Path: filepath.Join(t.TempDir(), "new", "p.yaml"), Brokers: []string{"[::1]:1", "b:2"}, User: "1", Password: ` "#: ` + "ü",
		OtherUsers: map[string]string{"b": "0x1"}, CA: ca, CertFile: "cert.pem", Mechanism: "PLAIN",
	}
	if err := p.Write(); err != nil {
		t.Fatal(err)
	}
	got, err := ReadProfile(p.Path)
	if err != nil || got.User != p.User || got.Password != p.Password || got.OtherUsers["b"] != "0x1" || got.CA != ca || got.Brokers[0] != "[::1]:1" {
		t.Errorf("%+v, %v", got, err)
	}
	if got.File(got.CertFile) != filepath.Join(filepath.Dir(p.Path), "cert.pem") {
		t.Errorf("certificate at %s", got.File(got.CertFile))
	}
}

// Released versions refuse a profile with a key that they do not know.
func TestFileHasOnlyTheSettings(t *testing.T) {
	p := Profile{Brokers: []string{"a:1"}, Name: "work", Path: filepath.Join(t.TempDir(), "work.yaml")}
	if err := p.Write(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(p.Path)
	if err != nil || strings.Contains(string(text), "work") || strings.Contains(string(text), "foreign") {
		t.Errorf("%v:\n%s", err, text)
	}
}
