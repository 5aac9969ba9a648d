package daemon

import (
	"cmp"
	"net"
	"os"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/server/config"
)

// Before version 3, Kafka also took its address from these configs, unless advertised.listeners was set.
const advertisedHostKey, advertisedPortKey = "advertised.host.name", "advertised.port"

// readAddress turns the configs of Kafka's single address into settings.
func (k *kafkaVariables) readAddress() {
	port := "9092"
	if k.unread["port"] != "" && k.unread[advertisedHostKey] != "" { // alone, KAFKA_PORT may be meant for clients
		port = k.take("port")
		k.settings["listen"] = GivenValue{":" + port, k.variable("port")}
	}
	if address, place := k.advertisedAddress(port); address != "" {
		k.settings["advertise"] = GivenValue{address, place}
	}
}

// advertisedAddress returns the address in advertisedHostKey and advertisedPortKey, or "".
func (k *kafkaVariables) advertisedAddress(listensOn string) (address, place string) {
	host, port := k.take(advertisedHostKey), k.take(advertisedPortKey)
	if host == "" && port == "" {
		return "", ""
	}
	place = cmp.Or(k.names[advertisedHostKey], k.names[advertisedPortKey])
	return net.JoinHostPort(cmp.Or(host, "localhost"), cmp.Or(port, listensOn)), place
}

// readListeners turns Kafka's configs about listeners into settings.
func (k *kafkaVariables) readListeners() error {
	if k.unread["listeners"] == "" && k.unread["advertised.listeners"] == "" {
		k.readAddress()
		return nil
	}
	controllers := k.controllers()
	k.take("controller.listener.names")
	listeners, err := k.clientListeners("listeners", controllers)
	advertised, advertisedErr := k.clientListeners("advertised.listeners", controllers)
	if err = cmp.Or(err, advertisedErr); err != nil {
		return err
	}
	place, advertisedPlace := k.variable("listeners"), k.variable("advertised.listeners")
	if len(listeners) == 0 { // as in Kafka's image
		listeners, place = onAllInterfaces(advertised), advertisedPlace
		if len(listeners) == 1 && strings.HasPrefix(place, bitnamiPrefix) { // that image keeps Kafka's default
			listeners[0].Address = ":9092"
		}
	}
	if len(advertised) == 0 && len(listeners) == 1 {
		if address, from := k.advertisedAddress(portOf(&listeners[0])); address != "" {
			advertised, advertisedPlace = []config.Listener{{Name: listeners[0].Name, Address: address}}, from
		}
	}
	for _, key := range []string{advertisedHostKey, advertisedPortKey} {
		if k.unread[key] != "" {
			delete(k.unread, key)
			by := cmp.Or(k.names["advertised.listeners"], place)
			k.overridden = append(k.overridden, override{k.variable(key), by})
		}
	}
	for i := range listeners {
		k.readOptions(&listeners[i])
	}
	k.settings["listeners"] = GivenValue{joinListeners(listeners), place}
	k.settings["advertised-listeners"] = GivenValue{joinListeners(advertiseAll(listeners, advertised)), advertisedPlace}
	for key, setting := range map[string]string{
		protocolMapKey:            "listener-security-protocol-map",
		"sasl.enabled.mechanisms": "sasl-mechanisms",
		"ssl.client.auth":         "tls-client-auth",
	} {
		if value := k.take(key); value != "" {
			k.settings[setting] = GivenValue{value, k.variable(key)}
		}
	}
	return nil
}

// readOptions reads the configs of one listener, such as listener.name.outside.ssl.client.auth.
func (k *kafkaVariables) readOptions(l *config.Listener) {
	prefix := "listener.name." + strings.ToLower(l.Name)
	for key := range k.unread {
		switch withoutPunctuation(key) {
		case withoutPunctuation(prefix + ".ssl.client.auth"):
			l.ClientAuth = k.take(key)
		case withoutPunctuation(prefix + ".sasl.enabled.mechanisms"):
			l.Mechanisms = strings.Split(k.take(key), ",")
		}
	}
}

// withoutPunctuation makes keys comparable: a variable has one to three underscores for each punctuation
// mark of a name.
func withoutPunctuation(key string) string {
	return strings.NewReplacer(".", "", "_", "", "-", "").Replace(key)
}

// clientListeners parses a list of listeners, and leaves out those of Kafka's controller.
func (k *kafkaVariables) clientListeners(key string, controllers []string) ([]config.Listener, error) {
	listeners, err := config.ParseListeners(k.take(key))
	if err != nil {
		return nil, cli.Usagef("", "configuration: %w (%s)", err, k.variable(key))
	}
	ofController := func(l config.Listener) bool { return slices.Contains(controllers, l.Name) }
	return slices.DeleteFunc(listeners, ofController), nil
}

// advertiseAll returns an advertised address for each listener. As in Kafka, an address without a host
// stands for the name of this machine.
func advertiseAll(listeners, advertised []config.Listener) []config.Listener {
	all := slices.Clone(advertised)
	for _, l := range listeners {
		if !slices.ContainsFunc(advertised, func(a config.Listener) bool { return a.Name == l.Name }) {
			all = append(all, config.Listener{Name: l.Name, Address: l.Address})
		}
	}
	hostname, _ := os.Hostname() // without it, the validation asks for an address
	for i, a := range all {
		if host, port, err := net.SplitHostPort(a.Address); err == nil && host == "" {
			all[i].Address = net.JoinHostPort(hostname, port)
		}
	}
	return all
}

// onAllInterfaces returns a listener at the port of each advertised address.
func onAllInterfaces(advertised []config.Listener) []config.Listener {
	listeners := slices.Clone(advertised)
	for i, l := range listeners {
		if _, port, err := net.SplitHostPort(l.Address); err == nil {
			listeners[i].Address = ":" + port
		}
	}
	return listeners
}

func joinListeners(listeners []config.Listener) string {
	texts := make([]string, len(listeners))
	for i, l := range listeners {
		texts[i] = l.String()
	}
	return strings.Join(texts, ",")
}
