import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

// Reads pairs of lines: a writer's schema, then a reader's. Prints Apache Avro's verdict on each pair:
// "compatible", "incompatible REASONS" or "invalid REASON".

void main() {
  for (String writer; (writer = IO.readln()) != null; ) {
    IO.println(verdict(writer, IO.readln()).replace('\n', ' '));
  }
}

String verdict(String writer, String reader) {
  try {
    var result = SchemaCompatibility.checkReaderWriterCompatibility(parse(reader), parse(writer)).getResult();
    return result.getIncompatibilities().isEmpty() ? "compatible" : "incompatible " + result.getIncompatibilities()
        .stream().map(fault -> fault.getType() + " at " + fault.getLocation()).collect(Collectors.joining(", "));
  } catch (RuntimeException e) {
    return "invalid " + e;
  }
}

/** Parses as Confluent's registry does: it accepts a default that does not fit its field. */
Schema parse(String text) {
  return new Schema.Parser().setValidateDefaults(false).parse(text);
}
