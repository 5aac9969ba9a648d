package commands

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/internal/human"
	"balsa/internal/testenv"
	"balsa/server/config"
)

// TestConfigurationPage makes the tables of docs/configuration.md from the settings of the program and
// from the configs that a broker describes to its clients. It fails if the page has other tables;
// -update rewrites them.
func TestConfigurationPage(t *testing.T) {
	t.Parallel()
	configs := describedConfigs(t)
	tables := settingTables(t, configs[kmsg.ConfigResourceTypeBroker])
	tables["topic configs"] = configTable(configs[kmsg.ConfigResourceTypeTopic])
	tables["group configs"] = configTable(configs[kmsg.ConfigResourceTypeGroupConfig])

	file := filepath.Join("..", "..", "..", "..", "docs", "configuration.md")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	for name, table := range tables {
		begin, end := "<!-- table: "+name+" -->\n", "<!-- end of table -->"
		before, rest, found := strings.Cut(page, begin)
		_, after, ended := strings.Cut(rest, end)
		if !found || !ended {
			t.Errorf("%s has no place for the table %q", file, name)
			continue
		}
		page = before + begin + table + end + after
	}
	testenv.Golden(t, file, page)
}

type configList = []kmsg.DescribeConfigsResponseResourceConfig

// describedConfigs asks a broker for the configs of itself, of a topic and of a group.
func describedConfigs(t *testing.T) map[kmsg.ConfigResourceType]configList {
	t.Helper()
	k := clitest.NewBalsa(t)
	create := []string{"topic", "create", "t"}
	for _, hidden := range []string{ // Kafka's configs that are shown only if they are set, with their defaults
		"errors.deadletterqueue.group.enable=false", "max.decompressed.message.bytes=2147483639",
		"message.downconversion.enable=false", "message.format.version=3.0-IV1", "remote.copy.lag.bytes=-1",
		"message.timestamp.difference.max.ms=9223372036854775807", "remote.copy.lag.ms=0",
	} {
		create = append(create, "-c", hidden)
	}
	k.Must("", create...)
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Brokers))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	found := map[kmsg.ConfigResourceType]configList{}
	for kind, name := range map[kmsg.ConfigResourceType]string{
		kmsg.ConfigResourceTypeBroker: "1", kmsg.ConfigResourceTypeTopic: "t", kmsg.ConfigResourceTypeGroupConfig: "g",
	} {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.IncludeDocumentation = true
		req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
		shards := client.RequestSharded(t.Context(), req)
		resp, ok := shards[0].Resp.(*kmsg.DescribeConfigsResponse)
		if !ok || len(resp.Resources) != 1 || resp.Resources[0].ErrorCode != 0 {
			t.Fatalf("describe %v %s: %+v", kind, name, shards[0])
		}
		found[kind] = resp.Resources[0].Configs
	}
	return found
}

// configTable lists configs with their defaults. Those without an effect follow in one sentence.
func configTable(configs configList) string {
	var table strings.Builder
	var idle []string
	table.WriteString("| config | default |  |\n| -- | -- | -- |\n")
	for _, c := range configs {
		if withoutEffect.MatchString(*c.Documentation) {
			idle = append(idle, "`"+c.Name+"`")
			continue
		}
		row(&table, "`"+c.Name+"`", configDefault(c), quoted(withoutUnit.ReplaceAllString(*c.Documentation, "")))
	}
	if len(idle) > 0 {
		fmt.Fprintf(&table, "\nThese have no effect:\n%s.\n", strings.Join(idle, ",\n"))
	}
	return table.String()
}

var withoutEffect = regexp.MustCompile("^(Kept for tools|Has no effect|Tiered storage)")

// configDefault writes a default with its unit, and Kafka's largest number as "no bound".
func configDefault(c kmsg.DescribeConfigsResponseResourceConfig) string {
	value := ""
	if c.Value != nil {
		value = *c.Value
	}
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err != nil || n <= 0:
		return value
	case n == math.MaxInt64:
		return "no bound"
	case strings.HasSuffix(c.Name, ".ms"):
		return shortDuration(time.Duration(n) * time.Millisecond)
	case strings.HasSuffix(c.Name, ".bytes"):
		return shortSize(n)
	}
	return value
}

// settingTables lists the settings of the server, by the part of [config.Config] that has them.
func settingTables(t *testing.T, configs configList) map[string]string {
	t.Helper()
	texts := map[string]string{}
	for _, c := range configs {
		texts[c.Name] = *c.Documentation
	}
	helps := map[string]string{}
	for field := range reflect.TypeFor[serverCmd]().Fields() {
		helps[daemon.FlagName(field)] = field.Tag.Get("help")
	}
	tables := map[string]*strings.Builder{}
	defaults := reflect.ValueOf(daemon.DefaultConfig())
	for _, field := range config.Fields() {
		group := "Server"
		if len(field.Index) > 1 {
			group = defaults.Type().Field(field.Index[0]).Name
		}
		table := tables[group]
		if table == nil {
			table = &strings.Builder{}
			table.WriteString("| setting | default |  |\n| -- | -- | -- |\n")
			tables[group] = table
		}
		name, kafka := daemon.SettingName(field), field.Tag.Get("kafka")
		if _, known := texts[kafka]; kafka != "" && !known {
			t.Errorf("setting %s: the broker has no config %s", name, kafka)
		}
		text := cmp.Or(helps[name], field.Tag.Get("help"), withoutUnit.ReplaceAllString(texts[kafka], ""))
		if text == "" {
			t.Errorf("setting %s has neither a help tag nor a kafka tag", name)
		}
		if first, _, _ := strings.Cut(text, ". "); strings.HasPrefix(first, "The default of the ") {
			_, target, _ := strings.Cut(first, " config ")
			text = "Default of " + strings.TrimSuffix(target, ".") + "."
		}
		value := settingDefault(field, defaults.FieldByIndex(field.Index))
		if m := defaultInHelp.FindStringSubmatch(text); m != nil {
			// "--peers" in it means that the default comes from another setting.
			if !strings.Contains(m[1], "--") && !strings.HasPrefix(m[1], value) {
				t.Errorf("the help of --%s says that the default is %s; it is %s", name, m[1], value)
			}
			value, text = m[1], strings.Replace(text, m[0], "", 1)
		}
		label := "`" + name + "`"
		if kafka != "" {
			label += " (`" + kafka + "`)"
		}
		row(table, label, value, quoted(text))
	}
	result := map[string]string{}
	for group, table := range tables {
		result["settings of "+group] = table.String()
	}
	return result
}

var (
	// defaultInHelp matches the default in the help of a flag.
	defaultInHelp = regexp.MustCompile(` \(default:? ([^)]+)\)`)
	// withoutUnit matches the units of Kafka's configs. Settings take values with their units.
	withoutUnit = regexp.MustCompile(`,? in (ms|bytes|seconds|minutes)\b,?`)
	configName  = regexp.MustCompile(`https://[a-z.]+:\d+|\b[a-z]+(\.[a-zA-Z]+)+(=[a-z0-9]+)?\b`)
	pageName    = regexp.MustCompile(`docs/([a-z]+\.md)`)
)

// quoted marks up URLs and the names of configs and pages in a description.
func quoted(text string) string {
	if pageName.MatchString(text) {
		return pageName.ReplaceAllString(text, "[$1]($1)")
	}
	return configName.ReplaceAllString(text, "`$0`")
}

func settingDefault(field reflect.StructField, value reflect.Value) string {
	switch v := value.Interface().(type) {
	case time.Duration:
		return shortDuration(v)
	case []string, []config.Peer, []config.Listener:
		return ""
	case int64:
		if field.Tag.Get("unit") == "ms" {
			return shortDuration(time.Duration(v) * time.Millisecond)
		}
	}
	if field.Tag.Get("unit") == "bytes" && value.CanInt() {
		return shortSize(value.Int())
	}
	return fmt.Sprint(value.Interface())
}

// shortDuration writes a duration in its largest whole unit.
func shortDuration(d time.Duration) string {
	for _, unit := range []struct {
		name string
		size time.Duration
	}{{"d", human.Day}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}} {
		if d >= unit.size && d%unit.size == 0 {
			return fmt.Sprint(int64(d/unit.size), unit.name)
		}
	}
	return d.String()
}

// shortSize writes a number of bytes in its largest whole unit.
func shortSize(n int64) string {
	for i, unit := range []string{"GiB", "MiB", "KiB"} {
		if size := int64(1) << (30 - 10*i); n >= size && n%size == 0 {
			return fmt.Sprint(n/size, unit)
		}
	}
	return strconv.FormatInt(n, 10)
}

// row writes a row of a Markdown table. The first two cells are a name and its default, which is a value
// or a few words.
func row(table *strings.Builder, name, value, text string) {
	if value != "" && !strings.Contains(value, " ") {
		value = "`" + value + "`"
	}
	fmt.Fprintf(table, "| %s | %s | %s |\n", name, value, strings.ReplaceAll(text, "\n", " "))
}
