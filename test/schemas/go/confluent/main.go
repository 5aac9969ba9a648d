// Command confluent writes and reads records with Confluent's serializers for Go.
package main

import (
	"encoding/json"
	"errors"
	"os"
	"time"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov3"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"balsa/test/schemas/go/internal/job"
)

type client struct {
	job.Arguments
	registry schemaregistry.Client
	types    *dynamicpb.Types
}

func main() {
	c := client{Arguments: job.Parse()}
	c.registry = job.Must(schemaregistry.NewClient(schemaregistry.NewConfig(c.Registry)))
	var set descriptorpb.FileDescriptorSet
	job.Check(proto.Unmarshal(job.Must(os.ReadFile(c.Descriptors)), &set))
	c.types = dynamicpb.NewTypes(job.Must(protodesc.NewFiles(&set)))
	if c.Write {
		c.write()
	} else {
		c.read()
	}
}

func (c client) write() {
	producer := job.Must(kafka.NewProducer(&kafka.ConfigMap{"bootstrap.servers": c.Brokers}))
	defer producer.Close()
	delivered := make(chan kafka.Event, 1)
	for topic, j := range c.Jobs {
		framing := serde.PrefixSchemaIDSerializer
		if j.Framing == "guid" {
			framing = serde.HeaderSchemaIDSerializer
		}
		// The key's schema is derived from its Go type.
		keys := job.Must(avrov3.NewSerializer(c.registry, serde.KeySerde, avrov3.NewSerializerConfig()))
		keys.SchemaIDSerializer = framing
		keyHeaders, key, err := keys.SerializeWithHeaders(topic, &j.Key)
		job.Check(err)
		headers, value, err := c.encode(j, framing)
		job.Check(err)
		job.Check(producer.Produce(&kafka.Message{
			TopicPartition: kafka.TopicPartition{Topic: &topic},
			Key:            key, Value: value, Headers: append(keyHeaders, headers...),
		}, delivered))
		job.Check((<-delivered).(*kafka.Message).TopicPartition.Error)
	}
}

func (c client) encode(j job.Job, framing serde.SchemaIDSerializerFunc) ([]kafka.Header, []byte, error) {
	switch j.Format {
	case "avro":
		c.registerOrder(j.Topic, "AVRO", "avsc", "shop.Address")
		config := avrov3.NewSerializerConfig()
		config.AutoRegisterSchemas, config.UseLatestVersion = false, true
		s := job.Must(avrov3.NewSerializer(c.registry, serde.ValueSerde, config))
		s.SchemaIDSerializer = framing
		return s.SerializeWithHeaders(j.Topic, j.Order())
	case "json":
		id := c.registerOrder(j.Topic, "JSON", "json", "address.json")
		config := jsonschema.NewSerializerConfig()
		config.AutoRegisterSchemas, config.UseSchemaID, config.EnableValidation = false, id, true
		s := job.Must(jsonschema.NewSerializer(c.registry, serde.ValueSerde, config))
		s.SchemaIDSerializer = framing
		return s.SerializeWithHeaders(j.Topic, j.Order())
	default:
		message := job.Must(c.newMessage("", j.Message)).(proto.Message)
		job.Check(protojson.Unmarshal(j.Value, message))
		s := job.Must(protobuf.NewSerializer(c.registry, serde.ValueSerde, protobuf.NewSerializerConfig()))
		s.SchemaIDSerializer = framing
		return s.SerializeWithHeaders(j.Topic, message)
	}
}

func (c client) registerOrder(topic, kind, suffix, name string) (id int) {
	address := schemaregistry.SchemaInfo{SchemaType: kind, Schema: job.Text("address." + suffix)}
	job.Must(c.registry.Register(name, address, false))
	return job.Must(c.registry.Register(topic+"-value", schemaregistry.SchemaInfo{
		SchemaType: kind, Schema: job.Text("order." + suffix),
		References: []schemaregistry.Reference{{Name: name, Subject: name, Version: 1}},
	}, false))
}

// newMessage is a serde.MessageFactory. It stands in for generated code.
func (c client) newMessage(_, name string) (any, error) {
	kind, err := c.types.FindMessageByName(protoreflect.FullName(name))
	if err != nil {
		return nil, err
	}
	return kind.New().Interface(), nil
}

func (c client) read() {
	consumer := job.Must(kafka.NewConsumer(&kafka.ConfigMap{"bootstrap.servers": c.Brokers, "group.id": "go"}))
	defer consumer.Close()
	var partitions []kafka.TopicPartition
	for topic := range c.Jobs {
		partitions = append(partitions, kafka.TopicPartition{Topic: &topic})
	}
	job.Check(consumer.Assign(partitions))
	keys := job.Must(avrov3.NewDeserializer(c.registry, serde.KeySerde, avrov3.NewDeserializerConfig()))
	for range c.Jobs {
		m := job.Must(consumer.ReadMessage(time.Minute))
		j := c.Jobs[*m.TopicPartition.Topic]
		var key job.Customer
		value, err := c.decode(j, m)
		job.Print(j.Topic, &key, value,
			errors.Join(err, keys.DeserializeWithHeadersInto(j.Topic, m.Headers, m.Key, &key)))
	}
}

func (c client) decode(j job.Job, m *kafka.Message) (any, error) {
	var order job.Order
	switch j.Format {
	case "avro":
		d := job.Must(avrov3.NewDeserializer(c.registry, serde.ValueSerde, avrov3.NewDeserializerConfig()))
		return &order, d.DeserializeWithHeadersInto(j.Topic, m.Headers, m.Value, &order)
	case "json":
		config := jsonschema.NewDeserializerConfig()
		config.EnableValidation = true
		d := job.Must(jsonschema.NewDeserializer(c.registry, serde.ValueSerde, config))
		return &order, d.DeserializeWithHeadersInto(j.Topic, m.Headers, m.Value, &order)
	default:
		d := job.Must(protobuf.NewDeserializer(c.registry, serde.ValueSerde, protobuf.NewDeserializerConfig()))
		d.MessageFactory = c.newMessage
		message, err := d.DeserializeWithHeaders(j.Topic, m.Headers, m.Value)
		if err != nil {
			return nil, err
		}
		text, err := protojson.Marshal(message.(proto.Message))
		return json.RawMessage(text), err
	}
}
