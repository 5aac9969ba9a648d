package daemon

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
)

// envPrefix starts the name of every environment variable that configures the broker:
// BALSA_DATA_DIR is data-dir.
const envPrefix = "BALSA_"

// otherVariables are no settings, but a server may find them set: those of the other commands, the
// name of the binary that scripts and tests start, and imageVariable.
func otherVariables() []string {
	return []string{
		"BROKERS", "CONFIG", "BINARY", "IN_IMAGE",
		"PROFILE", "USER", "PASSWORD", "PASSWORD_FILE", "MECHANISM", "TLS", "CA_FILE", "CERT_FILE", "KEY_FILE", "JOIN_TOKEN", "JOIN_TOKEN_FILE",
		"CLUSTER_CA", "CLUSTER_CA_FILE", "ADMIN_PASSWORD", "ADMIN_PASSWORD_FILE", "SCHEMA_REGISTRY_PASSWORD",
	}
}

// serviceVariable matches what Kubernetes and Docker set for each service, here one whose name
// begins with balsa: BALSA_SERVICE_HOST=10.0.0.7, BALSA_PORT=tcp://10.0.0.7:9092,
// BALSA_PORT_9092_TCP_PROTO=tcp.
var serviceVariable = regexp.MustCompile(`(^|_)(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$`)

// EnvironmentValues reads settings from BALSA_ variables. A variable that looks like a misspelt
// setting is an error. foreign has the names of the other variables that are no settings.
func EnvironmentValues(environ []string) (values map[string]GivenValue, foreign []string, err error) {
	byVariable := map[string]string{}
	var variables []string
	for _, name := range append(SettingNames(), Sections()...) {
		variable := strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		byVariable[variable] = name
		variables = append(variables, variable)
	}
	values = map[string]GivenValue{}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		variable, ours := strings.CutPrefix(name, envPrefix)
		if !ours || slices.Contains(otherVariables(), variable) {
			continue
		}
		setting, known := byVariable[variable]
		switch {
		case known && slices.Contains(Sections(), setting):
			entries, err := entriesFrom(value, name)
			if err != nil {
				return nil, nil, cli.Usagef("write it as BALSA_QUEUES='jobs --visibility 5m; mail'",
					"configuration: %w", err)
			}
			values[setting] = GivenValue{entries, name}
		case known:
			values[setting] = GivenValue{value, name}
		case serviceVariable.MatchString(variable) || cli.Suggest(variable, variables) == "":
			foreign = append(foreign, name)
		default:
			return nil, nil, unknownSetting("unknown environment variable "+name, variable, envPrefix, variables)
		}
	}
	return values, foreign, nil
}

func unknownSetting(problem, name, prefix string, candidates []string) error {
	hint := "`balsa server --print-config` lists the settings"
	if near := cmp.Or(kafkaSettings()[name], cli.Suggest(name, candidates)); near != "" {
		hint = "did you mean " + prefix + near + "?"
	}
	return cli.Usagef(hint, "%s", problem)
}

// kafkaSettings returns the settings that do what a config of Kafka does under quite another name.
func kafkaSettings() map[string]string {
	return map[string]string{
		"ssl-keystore-location": "tls-cert", "ssl-keystore-certificate-chain": "tls-cert", "ssl-keystore-key": "tls-key",
		"ssl-truststore-location": "tls-client-ca", "ssl-truststore-certificates": "tls-client-ca", "ssl-client-auth": "tls-client-auth",
		"ssl-principal-mapping-rules": "tls-principal-mapping-rules", "sasl-enabled-mechanisms": "sasl-mechanisms",
		"authorizer-class-name": "authorize", "security-inter-broker-protocol": "peer-tls", "connections-max-reauth-ms": "connections-max-reauth",
		"sasl-oauthbearer-jwks-endpoint-url": "oauth-jwks", "controller-quorum-voters": "peers", "log-dirs": "data-dir",
	}
}

// WarnOfMisspeltVariables names variables that are probably meant for a client command, such as
// BALSA_BROKER. The command would ignore them and connect somewhere else.
func WarnOfMisspeltVariables(std *cli.Streams, environ []string) {
	for _, entry := range environ {
		name, _, _ := strings.Cut(entry, "=")
		variable, ours := strings.CutPrefix(name, envPrefix)
		if !ours || serviceVariable.MatchString(variable) || slices.Contains(otherVariables(), variable) {
			continue
		}
		if _, isSetting := settingField(strings.ToLower(strings.ReplaceAll(variable, "_", "-"))); isSetting {
			continue
		}
		meant := map[string]string{"BOOTSTRAP_SERVER": "BROKERS", "BOOTSTRAP_SERVERS": "BROKERS", "USERNAME": "USER"}[variable]
		if meant = cmp.Or(meant, cli.Suggest(variable, otherVariables())); meant != "" {
			cli.Warnf(std, "unknown environment variable %s; did you mean %s?", name, envPrefix+meant)
		}
	}
}
