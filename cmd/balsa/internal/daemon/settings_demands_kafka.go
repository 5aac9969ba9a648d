package daemon

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"balsa/server/config"
)

// kafkaListener is a listener as Kafka would open it.
type kafkaListener struct {
	config.Listener
	place     string // the variable that gives it its protocol
	authPlace string // the variable that gives it ClientAuth; may be empty
}

// demands returns the protections that Kafka would have with these variables. Call it before any is read.
func (k *kafkaVariables) demands() (all []demand) {
	listeners := k.wantedListeners()
	for _, p := range []listenerProtection{logins(), encryption(), clientCertificates()} {
		everywhere := !slices.ContainsFunc(listeners, func(l kafkaListener) bool { return !p.has(&l.Listener) })
		for _, l := range listeners {
			if !p.has(&l.Listener) {
				continue
			}
			place := l.place
			if p.name == clientCertificates().name || p.name == logins().name && !l.SASL() {
				place = l.authPlace
			}
			all = append(all, demand{place, p.on(func(own *config.Listener) bool {
				return own.Name == l.Name || !own.IsLoopback() && (everywhere || portOf(own) == portOf(&l.Listener))
			})})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(k.unread)) {
		if p, ok := k.demandOf(key, k.unread[key]); ok {
			all = append(all, demand{k.variable(key), p})
		}
	}
	return all
}

// wantedListeners returns Kafka's listeners for clients. An entry of the protocol map counts only if a
// listener has its name.
func (k *kafkaVariables) wantedListeners() (all []kafkaListener) {
	add := func(name, address, key string) {
		name = strings.ToUpper(name)
		known := slices.ContainsFunc(all, func(l kafkaListener) bool { return l.Name == name })
		if known || name == "" || slices.Contains(k.controllers(), name) {
			return
		}
		l := kafkaListener{Listener: config.Listener{Name: name, Address: address, Protocol: k.protocolOf(name)}}
		if l.place = k.variable(key); l.Protocol != name {
			l.place = k.variable(protocolMapKey)
		}
		if key := k.clientAuthKey(&l.Listener); key != "" {
			l.authPlace = k.variable(key)
			if requiresCertificates(k.unread[key]) {
				l.ClientAuth = config.ClientAuthRequired
			}
		}
		all = append(all, l)
	}
	for _, key := range []string{"listeners", "advertised.listeners"} {
		for item := range strings.SplitSeq(k.unread[key], ",") {
			if name, address, ok := strings.Cut(strings.TrimSpace(item), "://"); ok {
				add(name, address, key)
			}
		}
	}
	if len(all) == 0 { // the default of Kafka, or of Bitnami's image
		add(cmp.Or(k.unread["client.listener.name"], config.Plaintext), ":9092", "client.listener.name")
	}
	return all
}

const protocolMapKey = "listener.security.protocol.map"

// controllers returns the names of the controller's listeners. Some images have a file that names the
// usual one, so their variables neither name it nor give it a protocol.
func (k *kafkaVariables) controllers() []string {
	const usual = "CONTROLLER"
	if k.unread["controller.listener.names"] == "" && k.protocolOf(usual) == usual {
		return []string{usual}
	}
	return strings.Fields(strings.ToUpper(strings.ReplaceAll(k.unread["controller.listener.names"], ",", " ")))
}

// protocolOf returns the protocol of a listener. Without an entry in the map, that is its name.
func (k *kafkaVariables) protocolOf(listener string) string {
	protocol := strings.ToUpper(listener)
	for item := range strings.SplitSeq(strings.ToUpper(k.unread[protocolMapKey]), ",") {
		if name, mapped, _ := strings.Cut(item, ":"); strings.EqualFold(strings.TrimSpace(name), listener) {
			protocol = strings.TrimSpace(mapped)
		}
	}
	return protocol
}

// clientAuthKey returns the config that says whether a listener asks for certificates, or "". As in Kafka,
// only its own config counts for a listener with SASL. The keys that begin with tls are Bitnami's. Of
// Kafka's and Bitnami's key, the stricter one counts.
func (k *kafkaVariables) clientAuthKey(l *config.Listener) (found string) {
	name := strings.ToLower(l.Name)
	levels := [][]string{{"listener.name." + name + ".ssl.client.auth", "tls." + name + ".client.auth"}}
	if !l.SASL() {
		levels = append(levels, []string{"ssl.client.auth", "tls.client.auth"})
	}
	for _, level := range levels {
		for _, key := range slices.Sorted(maps.Keys(k.unread)) {
			matches := func(wanted string) bool { return withoutPunctuation(key) == withoutPunctuation(wanted) }
			if l.TLS() && slices.ContainsFunc(level, matches) && !requiresCertificates(k.unread[found]) {
				found = key
			}
		}
		if found != "" {
			break
		}
	}
	return found
}

// requiresCertificates reads a value of ssl.client.auth. Files for Confluent's image also have "true".
func requiresCertificates(value string) bool {
	return strings.EqualFold(value, config.ClientAuthRequired) || strings.EqualFold(value, "true")
}

// demandOf returns the protection for which one config asks, apart from those of wantedListeners.
func (k *kafkaVariables) demandOf(key, value string) (p protection, ok bool) {
	isProtected := func(listener string) bool {
		l := config.Listener{Protocol: k.protocolOf(listener)}
		return l.TLS() || l.SASL()
	}
	switch key {
	case "authorizer.class.name":
		return authorization(), true
	case "controller.listener.names":
		return protectedPeers(), slices.ContainsFunc(k.controllers(), isProtected)
	case "inter.broker.listener.name", "security.inter.broker.protocol":
		return protectedPeers(), isProtected(value)
	}
	for suffix, setting := range map[string]string{"issuer": "oauth-issuer", "audience": "oauth-audience"} {
		if strings.HasSuffix(key, "sasl.oauthbearer.expected."+suffix) {
			variable := envPrefix + "OAUTH_" + strings.ToUpper(suffix)
			return protection{"a check of the tokens' " + suffix, "set " + variable, func(c *config.Config) bool {
				return c.OAuthJWKS == "" || !isDefault(setting, c)
			}}, true
		}
	}
	// Kafka's listeners say which of the other configs are used. Without them, each config counts.
	described := k.unread["listeners"]+k.unread["advertised.listeners"] != ""
	switch {
	case key == "listeners", key == "advertised.listeners":
	case strings.HasSuffix(key, "listeners"): // with the prefix of another image
		return logins().somewhere(), strings.Contains(strings.ToUpper(value), "SASL_")
	case described:
	case strings.HasSuffix(key, "client.auth"):
		return clientCertificates().somewhere(), requiresCertificates(value)
	case strings.HasSuffix(key, "sasl.enabled.mechanisms"), strings.HasSuffix(key, "sasl.jaas.config"),
		strings.HasPrefix(key, "client.users"), strings.HasPrefix(key, "client.passwords"):
		return logins().somewhere(), true
	case strings.HasPrefix(key, "ssl.keystore."):
		return encryption().somewhere(), true
	}
	return protection{}, false
}

// bitnamisDefault returns the demand of Bitnami's image for an SSL listener: it requires client
// certificates unless a variable says otherwise. Any login meets this demand.
func (k *kafkaVariables) bitnamisDefault() (all []demand) {
	for _, l := range k.wantedListeners() {
		if l.Protocol == config.SSL && l.authPlace == "" && strings.HasPrefix(l.place, bitnamiPrefix) {
			p := logins()
			p.name = "client certificates, as Bitnami's image does by default"
			p.remedy = "set BALSA_TLS_CLIENT_AUTH=required and BALSA_TLS_CLIENT_CA, or BALSA_TLS_CLIENT_AUTH=none"
			all = append(all, demand{l.place, p.on(func(own *config.Listener) bool { return own.Name == l.Name })})
		}
	}
	return all
}
