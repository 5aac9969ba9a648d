package metadata

import (
	"fmt"
	"net"
	"reflect"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/tagged"
	"balsa/raft"
)

// The names of the listeners in a broker's registration.
const (
	ClientListener = "PLAINTEXT"
	PeerListener   = "PEER"

	// endpointPrefix precedes the names of a broker's listeners if there are several.
	endpointPrefix = "ENDPOINT."
)

// RegistrationRequest returns the request that registers b. clusterID is the id of the cluster that
// the broker's data belongs to, or empty if it has none yet. The error means that b's peer address
// is not host:port.
func RegistrationRequest(b Broker, clusterID string) (*kmsg.BrokerRegistrationRequest, error) {
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID, req.ClusterID, req.IncarnationID = int32(b.ID), clusterID, b.Incarnation
	if b.Rack != "" {
		req.Rack = kmsg.StringPtr(b.Rack)
	}
	for _, f := range SupportedFeatures() {
		feature := kmsg.NewBrokerRegistrationRequestFeature()
		feature.Name, feature.MinSupportedVersion, feature.MaxSupportedVersion = f.Name, f.Min, f.Max
		req.Features = append(req.Features, feature)
	}
	client := kmsg.NewBrokerRegistrationRequestListener()
	client.Name, client.Host, client.Port = ClientListener, b.Host, uint16(b.Port)
	req.Listeners = append(req.Listeners, client)
	for _, e := range b.Endpoints {
		l := kmsg.NewBrokerRegistrationRequestListener()
		l.Name, l.Host, l.Port, l.SecurityProtocol = endpointPrefix+e.Name, e.Host, uint16(e.Port), int16(e.Protocol)
		req.Listeners = append(req.Listeners, l)
	}
	if b.PeerAddress == "" { // a single node
		return req, nil
	}
	peer := kmsg.NewBrokerRegistrationRequestListener()
	peer.Name = PeerListener
	host, port, err := net.SplitHostPort(b.PeerAddress)
	if err != nil {
		return nil, fmt.Errorf("peer address: %w", err)
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("peer address %q: %w", b.PeerAddress, err)
	}
	peer.Host, peer.Port = host, uint16(n)
	req.Listeners = append(req.Listeners, peer)
	return req, nil
}

// Declare adds the cluster settings that a node declares to its registration.
func Declare(req *kmsg.BrokerRegistrationRequest, declared Settings) {
	req.UnknownTags.Set(tagged.Settings, wire.Append(nil, &declared))
}

// Fields implements wire.Message.
func (s *Settings) Fields(f *wire.Fields) { f.StringMap((*map[string]string)(s)) }

// registerSettings returns the records for the settings in a registration.
func (d *Decider) registerSettings(img *Image, req *kmsg.BrokerRegistrationRequest) ([]Record, error) {
	founding := img.ClusterID == "" && !d.Config.HoldUpgrade // Bootstrap is about to set the level
	if !img.Remembers() && !founding || !protocol.HasTag(&req.UnknownTags, tagged.Settings) {
		return nil, nil
	}
	var declared Settings
	if err := wire.Decode(protocol.BytesTag(&req.UnknownTags, tagged.Settings), &declared); err != nil {
		return nil, err
	}
	return d.declare(img, map[raft.NodeID]Settings{raft.NodeID(req.BrokerID): declared}), nil
}

// supportsFinalized reports whether a broker that wants to register supports the features of the
// cluster. It could not read the records of the others.
func supportsFinalized(img *Image, req *kmsg.BrokerRegistrationRequest) bool {
	var features []Feature
	for _, f := range req.Features {
		features = append(features, Feature{Name: f.Name, Min: f.MinSupportedVersion, Max: f.MaxSupportedVersion})
	}
	for _, f := range SupportedFeatures() {
		if level := img.Feature(f.Name); level > 0 && Unsupported(features, f.Name, level) != "" {
			return false
		}
	}
	return true
}

// registerBroker answers BrokerRegistration. Repeating a registration changes nothing.
func (d *Decider) registerBroker(img *Image, req *kmsg.BrokerRegistrationRequest) Decision {
	resp := req.ResponseKind().(*kmsg.BrokerRegistrationResponse)
	b := Broker{ID: raft.NodeID(req.BrokerID), Incarnation: req.IncarnationID}
	if req.Rack != nil {
		b.Rack = *req.Rack
	}
	for _, l := range req.Listeners {
		switch l.Name {
		case ClientListener:
			b.Host, b.Port = l.Host, int32(l.Port)
		case PeerListener:
			b.PeerAddress = net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))
		}
		if name, ok := strings.CutPrefix(l.Name, endpointPrefix); ok {
			b.Endpoints = append(b.Endpoints, Endpoint{Name: name, Host: l.Host, Port: int32(l.Port), Protocol: SecurityProtocol(l.SecurityProtocol)})
		}
	}
	settings, err := d.registerSettings(img, req)
	switch {
	case req.ClusterID != "" && img.ClusterID != "" && req.ClusterID != img.ClusterID:
		resp.ErrorCode = kerr.InconsistentClusterID.Code
	case b.ID < 0 || b.Host == "" || b.Port == 0 || err != nil:
		resp.ErrorCode = kerr.InvalidRegistration.Code
	case !supportsFinalized(img, req):
		resp.ErrorCode = kerr.UnsupportedVersion.Code
	case reflect.DeepEqual(img.Brokers[b.ID], b):
		return Decision{Records: settings, Response: resp}
	default:
		return Decision{Records: append([]Record{BrokerRegistered{b}}, settings...), Response: resp}
	}
	return Decision{Response: resp}
}
