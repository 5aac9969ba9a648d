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

// kafkaCommand formats the data directory of a node of Apache Kafka, which is a broker and a
// controller, and returns the command that runs it. With three nodes, a write needs two. All else
// has Kafka's defaults: the operating system decides when data reaches the disk. secure is nil, or
// has a second listener.
func kafkaCommand(jars string, cluster *harness.Cluster, n *harness.Node, secure *secured) ([]string, error) {
	listeners, protocols := "PLAINTEXT://"+n.Address, "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"
	if secure != nil {
		listeners += ",SSL://" + secure.addresses[n.ID-1]
		protocols += ",SSL:SSL"
	}
	// The controllers listen where nodes of balsa listen for each other.
	controllers := strings.Split(cluster.Seeds(), ",")
	voters := make([]string, len(controllers))
	for i, address := range controllers {
		voters[i] = fmt.Sprintf("%d@%s", i+1, address)
	}
	settings := []string{
		"process.roles=broker,controller", fmt.Sprintf("node.id=%d", n.ID), "controller.quorum.voters=" + strings.Join(voters, ","),
		"listeners=" + listeners + ",CONTROLLER://" + controllers[n.ID-1], "advertised.listeners=" + listeners,
		"controller.listener.names=CONTROLLER", "inter.broker.listener.name=PLAINTEXT", "listener.security.protocol.map=" + protocols,
		"log.dirs=" + n.DataDir,
		// By default a deleted topic stays for a minute. It would fill the disk, and its removal
		// would disturb the next measurement.
		"log.segment.delete.delay.ms=1000", "log.initial.task.delay.ms=1000",
		// The tails measurement waits for retention.
		"log.retention.check.interval.ms=5000",
	}
	for _, replicated := range []string{"default", "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		settings = append(settings, fmt.Sprintf("%s.replication.factor=%d", replicated, len(voters)))
	}
	for _, minimum := range []string{"min.insync.replicas", "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr"} {
		settings = append(settings, fmt.Sprintf("%s=%d", minimum, len(voters)/2+1))
	}
	if secure != nil {
		settings = append(settings, "ssl.keystore.type=PEM", "ssl.keystore.location="+secure.pem)
	}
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
