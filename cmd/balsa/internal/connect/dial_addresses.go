package connect

import (
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/kafkaerr"
)

// unreachable is the error when no broker answered. It names the cause for each address.
func unreachable(addresses []string, errs map[string]error) error {
	var reasons []string
	problem, hint := "no broker answered at ", cli.UnreachableHint
	for i, address := range addresses {
		err, ok := errs[address]
		if !ok || slices.Contains(addresses[:i], address) {
			continue
		}
		reasons = append(reasons, address+": "+DialReason(err))
		if refused, ok := errors.AsType[*Refusal](TLSReason(err)); ok {
			problem, hint = "cannot connect to ", refused.Hint
		}
		if errors.Is(err, kafkaerr.ErrIsolated) {
			problem, hint = "no broker serves at ", UnavailableHint(err)
		}
	}
	return &cli.Error{Err: errors.New(problem + strings.Join(reasons, "; ")), Hint: hint, Code: cli.ExitUnreachable}
}

// Addresses checks the addresses and adds Kafka's port where none is given.
func Addresses(list []string) ([]string, error) {
	var addresses []string
	for _, entry := range list {
		address := strings.TrimSpace(entry)
		if address == "" {
			continue
		}
		if strings.Contains(address, "@") { // the error must not repeat a password
			return nil, cli.Usagef("write --brokers host:port; --as names the user",
				"a broker address cannot have a user or a password before an @")
		}
		if host := strings.Trim(address, "[]"); !strings.Contains(address, ":") || net.ParseIP(host) != nil {
			address = net.JoinHostPort(host, "9092")
		}
		const hint = "write --brokers host:port,host:port"
		_, port, err := net.SplitHostPort(address)
		if err != nil || port == "" {
			return nil, cli.Usagef(hint, "broker address %q is not host:port", entry)
		}
		if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
			return nil, cli.Usagef(hint, "broker address %q: the port must be a number from 1 to 65535", entry)
		}
		addresses = append(addresses, address)
	}
	if len(addresses) == 0 {
		return nil, cli.Usagef("write --brokers host:port,host:port", "no broker address given")
	}
	return addresses, nil
}

// defaultBroker is where a command connects without flags, environment and profile.
const defaultBroker = "localhost:9092"
