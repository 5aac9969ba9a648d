package server

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"testing"

	"balsa/internal/testenv"
	"balsa/protocol/amqp"
	"balsa/server/config"
	"balsa/test/harness/amqpclient"
)

// secureAMQP starts a node with TLS and ACLs. The options have ann's certificate and no login.
func secureAMQP(t *testing.T, listener string, changes ...func(*config.Config)) (*testFrontEnds, amqpclient.Options) {
	ca, dir := testenv.NewCA(t, "company"), t.TempDir()
	cert, key := ca.Issue(t, testenv.CertOptions{Hosts: []string{"localhost"}})
	s, logged := runServer(t, listener+"://127.0.0.1:0,tls-client-auth=required", func(c *config.Config) {
		c.Authorize, c.SuperUsers = true, []string{"User:root"}
		c.AMQPListen, c.AMQPManagementListen, c.AdminListen = "127.0.0.1:0", "127.0.0.1:0", config.NoAddress
		c.TLSCert = testenv.WritePrivateFile(t, dir, "cert", cert)
		c.TLSKey = testenv.WritePrivateFile(t, dir, "key", key)
		c.TLSClientCA = testenv.WritePrivateFile(t, dir, "ca", ca.PEM)
		c.TLSPrincipalMapping = "RULE:^CN=(.*)$/$1/"
		for _, change := range changes {
			change(c)
		}
	})
	d := &testFrontEnds{t, s, logged}
	d.allowPrefix("ann", "ann-")
	pair, err := tls.X509KeyPair(ca.Issue(t, testenv.CertOptions{Subject: pkix.Name{CommonName: "ann"}}))
	d.check(err)
	return d, amqpclient.Options{
		Address: s.AMQPAddr(),
		TLS:     &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost", Certificates: []tls.Certificate{pair}},
	}
}

// wantAnn checks that a connection has the name and the rights of ann.
func (d *testFrontEnds) wantAnn(c *amqpclient.Conn) {
	d.Helper()
	c.Do(&amqp.QueueDeclare{Queue: "ann-jobs"})
	publishAs := func(user string) error {
		return c.Publish(amqpclient.Message{Key: "ann-jobs", Properties: map[amqp.Property]string{amqp.UserID: user}})
	}
	d.check(publishAs("ann"))
	wantReplyCode(d.T, publishAs("root"), amqp.PreconditionFailed)
	_, err := c.Call(&amqp.QueueDeclare{Queue: "bob-jobs"})
	wantReplyCode(d.T, err, amqp.AccessRefused)
}

func TestAMQPPasswords(t *testing.T) {
	d, o := secureAMQP(t, "SASL_SSL")
	d.setPassword("ann", "secret")
	for _, c := range []struct {
		mechanism, user, password string
		want                      amqp.Code
	}{
		{"PLAIN", "ann", "wrong", amqp.AccessRefused},
		{"PLAIN", "ann", "", amqp.AccessRefused},
		{"PLAIN", "guest", "guest", amqp.AccessRefused},
		{"ANONYMOUS", "", "", amqp.CommandInvalid},
		{"EXTERNAL", "", "", amqp.CommandInvalid}, // with SASL, a certificate alone is no login
	} {
		o.Mechanism, o.User, o.Password = c.mechanism, c.user, c.password
		if _, err := amqpclient.Dial(t, o); amqpclient.Code(err) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
	plaintext := amqpclient.Options{Address: o.Address, User: "ann", Password: "secret"}
	if _, err := amqpclient.Dial(t, plaintext); err == nil {
		t.Error("a client without TLS has got in")
	}
	o.Mechanism, o.User, o.Password = "PLAIN", "ann", "secret"
	c := amqpclient.Connect(t, o)
	d.wantAnn(c)

	c.Do(&amqp.QueueDelete{Queue: "ann-jobs"}) // an owner cannot be deleted
	c.Do(&amqp.QueueDeclare{Queue: "ann-own", Exclusive: true})
	d.deleteUser("ann")
	_, err := c.Reply()
	wantReplyCode(t, err, amqp.ConnectionForced)
	_, err = amqpclient.Dial(t, o)
	wantReplyCode(t, err, amqp.AccessRefused)
	until(t, "her exclusive queue is gone", func() bool { return d.server.Image().Topic("ann-own") == nil })
}

func TestAMQPCertificates(t *testing.T) {
	d, o := secureAMQP(t, "SSL")
	o.Mechanism, o.User = "EXTERNAL", "root" // only the certificate counts
	d.wantAnn(amqpclient.Connect(t, o))

	forged, err := tls.X509KeyPair(testenv.NewCA(t, "company").Issue(t,
		testenv.CertOptions{Subject: pkix.Name{CommonName: "ann"}}))
	d.check(err)
	for name, shown := range map[string][]tls.Certificate{"no certificate": nil, "another CA": {forged}} {
		o.TLS = o.TLS.Clone()
		o.TLS.Certificates = shown
		if _, err := amqpclient.Dial(t, o); err == nil {
			t.Errorf("a client with %s has got in", name)
		}
	}
}
