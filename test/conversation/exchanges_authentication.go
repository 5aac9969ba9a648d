package conversation

import (
	"encoding/base64"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The user of the conversation about authentication. To record it, run Kafka with a listener for
// SASL_PLAINTEXT, PLAIN and SCRAM-SHA-256, connections.max.reauth.ms=60000, and this user for both
// mechanisms, beside the user grace with the password hopper for PLAIN.
const (
	user     = "ada"
	password = "lovelace"
)

func handshake(name string, version int16, mechanism string) Exchange {
	return exchange(name, version, kmsg.NewPtrSASLHandshakeRequest(), func(r *kmsg.SASLHandshakeRequest) {
		r.Mechanism = mechanism
	})
}

func authenticate(name string, version int16, message string) Exchange {
	return exchange(name, version, kmsg.NewPtrSASLAuthenticateRequest(), func(r *kmsg.SASLAuthenticateRequest) {
		r.SASLAuthBytes = []byte(message)
	})
}

// attempt is a new connection that sends SaslHandshake and messages for the mechanism.
func attempt(name, mechanism string, messages ...string) []Exchange {
	begin := reconnect(handshake("begin "+name, 1, mechanism))
	begin.Setup = true
	exchanges := []Exchange{begin}
	for i, m := range messages {
		if i > 0 {
			name += ", last"
		}
		exchanges = append(exchanges, authenticate(name, 2, m))
	}
	return exchanges
}

func authenticationExchanges() []Exchange {
	versions := func(name string) Exchange { return exchange(name, 0, kmsg.NewPtrApiVersionsRequest(), nil) }
	metadata := func(name string) Exchange {
		return exchange(name, 9, kmsg.NewPtrMetadataRequest(), func(r *kmsg.MetadataRequest) {
			r.Topics = []kmsg.MetadataRequestTopic{}
		})
	}
	groups := func(name string) Exchange { return exchange(name, 4, kmsg.NewPtrListGroupsRequest(), nil) }
	first := versions("two ApiVersions: first")
	first.Setup = true
	exchanges := []Exchange{
		reconnect(metadata("before authentication")),
		reconnect(authenticate("before SaslHandshake", 2, "\x00ada\x00lovelace")),
		reconnect(first),
		reconnect(handshake("unknown mechanism", 1, "GSSAPI")),
		handshake("after an unknown mechanism", 1, "PLAIN"),
		reconnect(handshake("SaslHandshake", 0, "PLAIN")),
		reconnect(handshake("SaslHandshake", 1, "PLAIN")),
		metadata("after SaslHandshake"),
		reconnect(handshake("twice", 1, "PLAIN")),
		handshake("twice, again", 1, "PLAIN"),
	}
	plain := func(name, message string) { exchanges = append(exchanges, attempt(name, "PLAIN", message)...) }
	plain("password", "\x00"+user+"\x00"+password)
	exchanges = append(exchanges, groups("after authentication"), authenticate("after authentication", 2, "x"))
	plain("password with the authorization id of the user", user+"\x00"+user+"\x00"+password)
	plain("wrong password", "\x00"+user+"\x00x")
	exchanges = append(exchanges, groups("after a wrong password"))
	plain("unknown user", "\x00nobody\x00x")
	plain("another authorization id", "grace\x00"+user+"\x00"+password)
	plain("no user", "\x00\x00x")
	plain("no password", "\x00"+user+"\x00")
	plain("two fields", user+"\x00"+password)
	plain("four fields", "\x00"+user+"\x00x\x00x")
	for _, version := range []int16{0, 1} {
		exchanges = append(exchanges, attempt("old SaslAuthenticate", "PLAIN")...)
		exchanges = append(exchanges, authenticate("old SaslAuthenticate", version, "\x00"+user+"\x00"+password))
	}

	plain("first of two authentications", "\x00"+user+"\x00"+password)
	exchanges = append(exchanges, handshake("authenticate again", 1, "PLAIN"),
		authenticate("authenticate again", 2, "\x00"+user+"\x00"+password),
		groups("after two authentications"), handshake("third authentication within a second", 1, "PLAIN"))
	plain("before a change of the user", "\x00"+user+"\x00"+password)
	exchanges = append(exchanges, handshake("change of the user", 1, "PLAIN"),
		authenticate("change of the user", 2, "\x00grace\x00hopper"))
	plain("before a change of the mechanism", "\x00"+user+"\x00"+password)
	exchanges = append(exchanges, handshake("change of the mechanism", 1, "SCRAM-SHA-256"),
		authenticate("change of the mechanism", 2, "n,,n=ada,r=abc"))

	scram := func(name string, messages ...string) {
		exchanges = append(exchanges, attempt("SCRAM: "+name, "SCRAM-SHA-256", messages...)...)
	}
	proof := base64.StdEncoding.EncodeToString(make([]byte, 32))
	scram("no message", "x")
	scram("another authorization id", "n,a=grace,n=ada,r=abc")
	scram("wrong nonce", "n,,n=ada,r=abc", "c=biws,r=abc,p="+proof)
	scram("unknown user", "n,,n=nobody,r=abc", "c=biws,r=abc,p="+proof)
	scram("unknown token", "n,,n=nobody,r=abc,tokenauth=true", "c=biws,r=abc,p="+proof)
	return exchanges
}

func authenticationDifferences() knownDifferences {
	const (
		closes = "a client that does not authenticate gets no answers"
		hidden = "no answer tells whether the user or the token exists"
	)
	return knownDifferences{exchanges: map[string]difference{
		"Metadata v9: after SaslHandshake":                {closes, ""},
		"SASLHandshake v1: twice, again":                  {closes, ""},
		"SASLAuthenticate v2: change of the mechanism":    {"Kafka does not tell why it closes the connection", ""},
		"SASLAuthenticate v2: SCRAM: unknown user":        {hidden, ""},
		"SASLAuthenticate v2: SCRAM: unknown token":       {hidden, ""},
		"SASLAuthenticate v2: SCRAM: unknown user, last":  {hidden, ""},
		"SASLAuthenticate v2: SCRAM: unknown token, last": {hidden, ""},
	}}
}
