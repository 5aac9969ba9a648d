package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"balsa/test/harness"
)

// kafkaJars returns the class path of Apache Kafka: the jars in dir, or if dir is empty those that
// Maven fetches for the tests of Kafka's own programs.
func kafkaJars(dir string) (string, error) {
	if dir == "" {
		all, err := fetchJars("Apache Kafka", filepath.Join("test", "clients", "java", "programs"))
		if err != nil {
			return "", fmt.Errorf("%w\nor name a directory with its jars (-kafka)", err)
		}
		dir = filepath.Dir(all)
	}
	if found, err := filepath.Glob(filepath.Join(dir, "kafka_*.jar")); err != nil || len(found) == 0 {
		return "", errors.Join(fmt.Errorf("%s has no kafka_*.jar", dir), err)
	}
	return filepath.Join(dir, "*"), nil
}

// fetchJars has Maven fetch a program and all that it needs, and returns its class path. module is
// the directory of the pom.xml that names them.
func fetchJars(program, module string) (string, error) {
	root, err := harness.Root()
	if err != nil {
		return "", err
	}
	module = filepath.Join(root, module)
	dir := filepath.Join(module, "target", "libs")
	if err := os.RemoveAll(dir); err != nil { // jars of another version
		return "", err
	}
	fmt.Fprintf(os.Stderr, "fetching %s with Maven\n", program)
	fetch := exec.Command("mvn", "-q", "-B", "dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory="+dir)
	fetch.Dir = module
	if out, err := fetch.CombinedOutput(); err != nil {
		return "", fmt.Errorf("fetch %s with Maven: %w\n%s", program, err, out)
	}
	return filepath.Join(dir, "*"), nil
}

// setKafkaCommands makes each node of a peer a broker and a controller of Apache Kafka. The controllers
// listen where nodes of balsa listen for each other. secure is nil, or has one more listener.
func setKafkaCommands(jars string, p *peer, secure *secured) error {
	voters, err := p.network.ProxyPeers(p.cluster)
	if err != nil {
		return err
	}
	for _, n := range p.cluster.Nodes {
		settings, err := kafkaListeners(p, n, voters, secure)
		if err != nil {
			return err
		}
		if n.Argv, err = kafkaCommand(jars, n, len(p.cluster.Nodes), settings); err != nil {
			return err
		}
	}
	return nil
}

// kafkaListeners returns the settings with the addresses of a node. Brokers replicate through a
// listener of their own, so that clients do not share its delay.
func kafkaListeners(p *peer, n *harness.Node, voters string, secure *secured) ([]string, error) {
	ports, err := harness.FreePorts(1)
	if err != nil {
		return nil, err
	}
	internal := fmt.Sprintf("127.0.0.1:%d", ports[0])
	advertised, err := p.network.Proxy(n.ID, n, internal)
	if err != nil {
		return nil, err
	}
	controller := strings.Split(p.cluster.Seeds(), ",")[n.ID-1]
	_, voter, _ := strings.Cut(strings.Split(voters, ",")[n.ID-1], "@")
	clients := "PLAINTEXT://" + n.Address
	var settings []string
	if secure != nil {
		clients += ",SSL://" + secure.addresses[n.ID-1]
		settings = []string{"ssl.keystore.type=PEM", "ssl.keystore.location=" + secure.pem}
	}
	return append(settings,
		"listeners="+clients+",INTERNAL://"+internal+",CONTROLLER://"+controller,
		"advertised.listeners="+clients+",INTERNAL://"+advertised+",CONTROLLER://"+voter,
		"controller.quorum.voters="+voters,
		"controller.listener.names=CONTROLLER", "inter.broker.listener.name=INTERNAL",
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL",
	), nil
}

// kafkaCommand formats the data directory of a node, and returns the command that runs it. With three
// nodes, a write needs two. All else has Kafka's defaults: the operating system decides when data
// reaches the disk.
func kafkaCommand(jars string, n *harness.Node, nodes int, listeners []string) ([]string, error) {
	settings := []string{
		"process.roles=broker,controller", fmt.Sprintf("node.id=%d", n.ID),
		"log.dirs=" + n.DataDir,
		// By default a deleted topic stays for a minute. It would fill the disk, and its removal
		// would disturb the next measurement.
		"log.segment.delete.delay.ms=1000", "log.initial.task.delay.ms=1000",
		// The tails measurement waits for retention.
		"log.retention.check.interval.ms=5000",
	}
	for _, replicated := range []string{"default", "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		settings = append(settings, fmt.Sprintf("%s.replication.factor=%d", replicated, nodes))
	}
	for _, minimum := range []string{"min.insync.replicas", "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr"} {
		settings = append(settings, fmt.Sprintf("%s=%d", minimum, nodes/2+1))
	}
	settings = append(settings, listeners...)
	file := filepath.Join(filepath.Dir(n.DataDir), "server.properties")
	if err := os.WriteFile(file, []byte(strings.Join(settings, "\n")+"\n"), 0o600); err != nil {
		return nil, err
	}
	format := exec.Command("java", "-cp", jars, "kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qk", "-c", file)
	if out, err := format.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("format Kafka's storage: %w: %s", err, out)
	}
	// The heap of kafka-server-start.sh.
	return slices.Concat([]string{"java", "-Xmx1G", "-Xms1G"}, kafkaJavaOptions, []string{"-cp", jars, "kafka.Kafka", file}), nil
}

// kafkaJavaOptions are the options of kafka-run-class.sh.
var kafkaJavaOptions = []string{
	"-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
	"-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true",
}
