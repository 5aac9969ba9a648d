package sqs

import (
	"net/http"
	"regexp"
	"strings"
	"uuid"

	"balsa/protocol/rules/queueing"
)

// The account and region in URLs and ARNs. Clients need some, balsa has none.
const (
	account   = "000000000000"
	arnPrefix = "arn:aws:sqs:us-east-1:" + account + ":"
)

// newQueueName matches the names that SQS allows for a new queue, without fifoSuffix. Queues that
// were made in other ways can have any name of a topic.
var newQueueName = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

// maxQueueName is the length of the longest name for a new queue, with fifoSuffix.
const maxQueueName = 80

// queueName returns the name in a queue URL. Its last part counts, so a bare name will do, and the
// host may be another one than that of the request.
func queueName(url string) string {
	url = strings.TrimRight(url, "/")
	return url[strings.LastIndexByte(url, '/')+1:]
}

// hostName matches a host with an optional port.
var hostName = regexp.MustCompile(`^(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+)(:[0-9]{1,5})?$`)

// baseURL returns the address by which the client came: scheme and host. SDKs send their next
// requests to the queue URLs that they got, so these must lead back the same way, also through a
// proxy. The headers of proxies need no trust: the address is only returned to the client that sent
// them.
func baseURL(r *http.Request) string {
	scheme, host := "http", r.Host
	if r.TLS != nil {
		scheme = "https"
	}
	if proto := r.Header.Get("X-Forwarded-Proto"); proto == "http" || proto == "https" {
		scheme = proto
	}
	if forwarded := r.Header.Get("X-Forwarded-Host"); hostName.MatchString(forwarded) {
		host = forwarded
	}
	return scheme + "://" + host
}

// queueURL returns the URL of a queue for the client of a request.
func queueURL(r *http.Request, queue string) string {
	return baseURL(r) + "/" + account + "/" + queue
}

// messageID returns the id of a message: a UUID that is the same at each delivery, on every node.
func messageID(topic [16]byte, partition int32, offset int64) string {
	return uuid.UUID(queueing.MessageID(topic, partition, offset)).String()
}
