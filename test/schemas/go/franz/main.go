// Command franz writes and reads records with franz-go's package sr. That package has no codecs, so
// this command builds them from the schemas that the registry returns.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"balsa/test/schemas/go/internal/job"
)

type client struct {
	job.Arguments
	kafka    *kgo.Client
	registry *sr.Client
	header   sr.ConfluentHeader
}

func main() {
	c := &client{Arguments: job.Parse()}
	c.registry = job.Must(sr.NewClient(sr.URLs(c.Registry)))
	c.kafka = job.Must(kgo.NewClient(kgo.SeedBrokers(strings.Split(c.Brokers, ",")...)))
	defer c.kafka.Close()
	if c.Write {
		c.write(context.Background())
	} else {
		c.read(context.Background())
	}
}

func (c *client) write(ctx context.Context) {
	// Like Confluent's registry, balsa shows GUIDs only to a client that announces new fields.
	plain, announcing := c.registry, job.Must(sr.NewClient(sr.URLs(c.Registry), sr.PreReq(func(r *http.Request) error {
		r.Header.Set("Confluent-Accept-Unknown-Properties", "true")
		return nil
	})))
	for topic, j := range c.Jobs {
		if c.registry = plain; j.Framing == "guid" {
			c.registry = announcing
		}
		r := &kgo.Record{Topic: topic}
		key := job.Must(c.registry.CreateSchema(ctx, topic+"-key", sr.Schema{Schema: job.Text("customer.avsc")}))
		payload := job.Must(job.Must(c.avro(ctx, key.Schema)).Encode(j.Key))
		r.Key = append(c.frame(r, "key", j.Framing, key, nil), payload...)
		value, index, payload := c.encode(ctx, j)
		r.Value = append(c.frame(r, "value", j.Framing, value, index), payload...)
		job.Check(c.kafka.ProduceSync(ctx, r).FirstErr())
	}
}

// frame returns the prefix of a key or value, or adds a header to the record.
func (c *client) frame(r *kgo.Record, part, framing string, s sr.SubjectSchema, index []int) []byte {
	name := job.Must(c.header.AppendEncode(nil, s.ID, index))
	switch framing {
	case "prefix":
		return name
	case "guid":
		name = job.Must(c.header.AppendEncodeGUID(nil, s.GUID, index))
	}
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__" + part + "_schema_id", Value: name})
	return nil
}

func (c *client) encode(ctx context.Context, j job.Job) (s sr.SubjectSchema, index []int, payload []byte) {
	register := func(kind sr.SchemaType, file, name, addressFile string) sr.SubjectSchema {
		address := job.Must(c.registry.CreateSchema(ctx, name, sr.Schema{Type: kind, Schema: job.Text(addressFile)}))
		return job.Must(c.registry.CreateSchema(ctx, j.Topic+"-value", sr.Schema{
			Type: kind, Schema: job.Text(file),
			References: []sr.SchemaReference{{Name: name, Subject: name, Version: address.Version}},
		}))
	}
	switch j.Format {
	case "avro":
		s = register(sr.TypeAvro, "order.avsc", "shop.Address", "address.avsc")
		return s, nil, job.Must(job.Must(c.avro(ctx, s.Schema)).Encode(j.Order()))
	case "json":
		return register(sr.TypeJSON, "order.json", "address.json", "address.json"), nil, j.Value
	default:
		name := protoreflect.FullName(j.Message).Name()
		file := "shop/" + strings.ToLower(string(name)) + ".proto"
		s = register(sr.TypeProtobuf, file, "shop/address.proto", "shop/address.proto")
		kind := job.Must(c.protobuf(ctx, s.Schema)).Messages().ByName(name)
		message := dynamicpb.NewMessage(kind)
		job.Check(protojson.Unmarshal(j.Value, message))
		return s, []int{kind.Index()}, job.Must(proto.Marshal(message))
	}
}

func (c *client) read(ctx context.Context) {
	c.kafka.AddConsumeTopics(slices.Collect(maps.Keys(c.Jobs))...)
	for left := len(c.Jobs); left > 0; {
		fetches := c.kafka.PollFetches(ctx)
		job.Check(fetches.Err())
		for r := range fetches.RecordsAll() {
			key, keyErr := c.decode(ctx, r, "key", r.Key, new(job.Customer))
			value, err := c.decode(ctx, r, "value", r.Value, new(job.Order))
			job.Print(r.Topic, key, value, errors.Join(keyErr, err))
			left--
		}
	}
}

// decode returns a key or value. Avro is decoded into the given struct.
func (c *client) decode(ctx context.Context, r *kgo.Record, part string, data []byte, into any) (any, error) {
	for _, h := range r.Headers {
		if h.Key == "__"+part+"_schema_id" {
			data = slices.Concat(h.Value, data)
		}
	}
	id, guid, data, err := c.header.DecodeIDOrGUID(data)
	if err != nil {
		return nil, err
	}
	var s sr.SubjectSchema
	if guid != "" {
		s, err = c.registry.SchemaByGUID(ctx, guid)
	} else {
		s.Schema, err = c.registry.SchemaByID(ctx, id)
	}
	if err != nil {
		return nil, err
	}
	switch s.Type {
	case sr.TypeAvro:
		codec, err := c.avro(ctx, s.Schema)
		if err == nil {
			_, err = codec.Decode(data, into)
		}
		return into, err
	case sr.TypeJSON:
		_, err := c.references(ctx, s.Schema)
		return json.RawMessage(data), err
	default:
		return c.decodeProtobuf(ctx, s.Schema, data)
	}
}

func (c *client) decodeProtobuf(ctx context.Context, s sr.Schema, data []byte) (json.RawMessage, error) {
	file, err := c.protobuf(ctx, s)
	if err != nil {
		return nil, err
	}
	index, data, err := c.header.DecodeIndex(data, 1)
	if err != nil {
		return nil, err
	}
	message := dynamicpb.NewMessage(file.Messages().Get(index[0]))
	if err := proto.Unmarshal(data, message); err != nil {
		return nil, err
	}
	return protojson.Marshal(message)
}

// references returns the texts of a schema's references by name. These have no references of their own.
func (c *client) references(ctx context.Context, s sr.Schema) (map[string]string, error) {
	texts := map[string]string{}
	for _, reference := range s.References {
		found, err := c.registry.SchemaByVersion(ctx, reference.Subject, reference.Version)
		if err != nil {
			return nil, err
		}
		texts[reference.Name] = found.Schema.Schema
	}
	return texts, nil
}

func (c *client) avro(ctx context.Context, s sr.Schema) (*avro.Schema, error) {
	texts, err := c.references(ctx, s)
	if err != nil {
		return nil, err
	}
	var types avro.SchemaCache
	for _, text := range texts {
		if _, err := types.Parse(text); err != nil {
			return nil, err
		}
	}
	return types.Parse(s.Schema)
}

func (c *client) protobuf(ctx context.Context, s sr.Schema) (protoreflect.FileDescriptor, error) {
	texts, err := c.references(ctx, s)
	if err != nil {
		return nil, err
	}
	texts["schema.proto"] = s.Schema
	sources := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(texts)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(sources)}
	files, err := compiler.Compile(ctx, "schema.proto")
	if err != nil {
		return nil, err
	}
	return files[0], nil
}
