import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;

// Flink SQL with the format avro-confluent. The package comment in ../doc.go describes the arguments.

final ObjectMapper json = new ObjectMapper();

void main(String[] args) throws Exception {
  var config = new Configuration();
  config.setString("parallelism.default", "1");
  config.setString("restart-strategy.type", "none");
  config.setString("rest.bind-address", "127.0.0.1");
  config.setString("jobmanager.bind-host", "127.0.0.1");
  config.setString("taskmanager.bind-host", "127.0.0.1");
  config.setString("taskmanager.host", "127.0.0.1");
  var flink = TableEnvironment.create(EnvironmentSettings.newInstance().withConfiguration(config).build());
  JsonNode jobs = json.readTree(System.in);
  if (args[3].equals("write")) {
    for (JsonNode job : jobs) {
      createTable(flink, args[0], args[1], job.get("topic").asText());
      write(flink, job.get("key"), job.get("value"));
    }
  } else {
    createTable(flink, args[0], args[1], String.join(";", jobs.findValuesAsText("topic")));
    read(flink);
  }
  System.exit(0);
}

void createTable(TableEnvironment flink, String brokers, String registry, String topics) {
  flink.dropTemporaryTable("orders");
  flink.executeSql("""
      CREATE TEMPORARY TABLE orders (
        topic STRING METADATA VIRTUAL,
        name STRING NOT NULL,
        id BIGINT NOT NULL,
        `to` ROW<city STRING NOT NULL> NOT NULL,
        tags ARRAY<STRING NOT NULL> NOT NULL,
        `at` TIMESTAMP(3) NOT NULL,
        note STRING
      ) WITH (
        'connector' = 'kafka',
        'properties.bootstrap.servers' = '%1$s',
        'topic' = '%3$s',
        'scan.startup.mode' = 'earliest-offset',
        'scan.bounded.mode' = 'latest-offset',
        'key.format' = 'avro-confluent',
        'key.avro-confluent.url' = '%2$s',
        'key.fields' = 'name',
        'value.format' = 'avro-confluent',
        'value.avro-confluent.url' = '%2$s',
        'value.fields-include' = 'EXCEPT_KEY'
      )""".formatted(brokers, registry, topics));
}

void write(TableEnvironment flink, JsonNode key, JsonNode order) throws Exception {
  String tags = order.get("tags").valueStream().map(tag -> "'" + tag.asText() + "'").collect(Collectors.joining(","));
  String at = order.get("at").asText().replace("T", " ").replace("Z", "");
  flink.executeSql("INSERT INTO orders VALUES ('%s', %d, ROW('%s'), ARRAY[%s], TIMESTAMP '%s', '%s')".formatted(
      key.get("name").asText(), order.get("id").asLong(), order.at("/to/city").asText(), tags, at,
      order.get("note").asText())).await();
}

void read(TableEnvironment flink) throws Exception {
  try (var rows = flink.executeSql("SELECT * FROM orders").collect()) {
    while (rows.hasNext()) {
      Row row = rows.next();
      var order = Map.of("id", row.getField("id"), "to", Map.of("city", row.<Row>getFieldAs("to").getField(0)),
          "tags", row.getField("tags"), "at", row.getField("at") + "Z", "note", row.getField("note"));
      System.out.write(json.writeValueAsBytes(
          Map.of("topic", row.getField("topic"), "key", Map.of("name", row.getField("name")), "value", order)));
      System.out.println();
    }
  }
}
