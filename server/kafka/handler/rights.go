package handler

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/access"
	"balsa/server/metadata"
)

// readableTopic returns the topic with an id that a client sent. Errors: UnknownTopicID,
// TopicAuthorizationFailed.
func readableTopic(img *metadata.Image, id metadata.TopicID, rights *access.Rights) (*metadata.Topic, error) {
	t, err := topicWithID(img, id)
	if err == nil && !rights.Need(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, t.Name) {
		return nil, kerr.TopicAuthorizationFailed
	}
	return t, err
}

// mayCreate says whether a caller may create a topic.
func mayCreate(rights *access.Rights, topic string) bool {
	return rights.MayCluster(kmsg.ACLOperationCreate) || rights.Need(kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, topic)
}
