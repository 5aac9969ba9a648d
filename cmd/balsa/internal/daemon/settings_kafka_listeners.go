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

// readListeners turns Kafka's configs about listeners into settings.
func (k *kafkaVariables) readListeners() error {
	if k.unread["listeners"] == "" && k.unread["advertised.listeners"] == "" {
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
