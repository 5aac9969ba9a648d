package protocol

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/response"
)

// minHeaderLen is the length of API key, API version and correlation id, with which all request
// headers begin.
const minHeaderLen = 8

var (
	// ErrMalformed means that a message is invalid: it cannot be parsed, or exceeds a limit.
	ErrMalformed = errors.New("malformed request")
	// ErrUnknownAPI means that kmsg has no message for the API key and version.
	ErrUnknownAPI = errors.New("unknown API key or version")
)

// RequestHeader is a request header of version 1 or 2. Only ControlledShutdown used version 0.
type RequestHeader struct {
	Key           int16
	Version       int16
	CorrelationID int32
	ClientID      string // empty if null
}

// ParseRequestHeader parses the header and returns the body that follows. It knows the APIs and
// versions of kmsg, and ApiVersions in any version. For others it returns ErrUnknownAPI, with the
// fields that it could read.
func ParseRequestHeader(b []byte) (h RequestHeader, body []byte, err error) {
	if len(b) < minHeaderLen {
		return h, nil, fmt.Errorf("%w: header of %d bytes", ErrMalformed, len(b))
	}
	h.Key = int16(binary.BigEndian.Uint16(b))
	h.Version = int16(binary.BigEndian.Uint16(b[2:]))
	h.CorrelationID = int32(binary.BigEndian.Uint32(b[4:]))
	flexible, err := headerFlexible(h.Key, h.Version)
	if err != nil {
		return h, nil, err
	}
	w := walker{src: b[minHeaderLen:]}
	// Header version 2 is flexible, but the client id keeps its int16 length.
	id := w.span(int(w.int16()), true)
	if w.bad || len(id) > MaxString {
		return h, nil, fmt.Errorf("%w: invalid client id", ErrMalformed)
	}
	h.ClientID = string(id)
	if flexible {
		w.tags(nil, h.Version)
		if w.bad {
			return h, nil, fmt.Errorf("%w: invalid tagged fields in the header", ErrMalformed)
		}
	}
	return h, w.src, nil
}

func headerFlexible(key, version int16) (bool, error) {
	req := kmsg.RequestForKey(key)
	if req == nil || version < 0 {
		return false, fmt.Errorf("%w: key %d, version %d", ErrUnknownAPI, key, version)
	}
	if version > req.MaxVersion() && key != int16(kmsg.ApiVersions) {
		return false, fmt.Errorf("%w: key %d, version %d", ErrUnknownAPI, key, version)
	}
	req.SetVersion(version)
	return req.IsFlexible(), nil
}

// DecodeRequest decodes the body that follows the header h. Strings in the result are copies; byte
// fields refer to body.
//
// It first checks that the body has enough bytes for each length and count in it, because kmsg does
// not: kmsg wants one byte for each array element, and does not check counts of tags at all. So a
// few bytes could make it allocate gigabytes or loop for minutes.
func DecodeRequest(h RequestHeader, body []byte) (req kmsg.Request, err error) {
	req, _, err = checkRequest(h, body)
	if err != nil {
		return nil, err
	}
	// kmsg's decoder was written for clients. A panic in it must end one connection, not the
	// process.
	defer func() {
		if p := recover(); p != nil {
			req, err = nil, fmt.Errorf("%w: %s v%d: decoder: %v", ErrMalformed, kmsg.NameForKey(h.Key), h.Version, p)
		}
	}()
	if err := req.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("%w: %s v%d: %w", ErrMalformed, kmsg.NameForKey(h.Key), h.Version, err)
	}
	return req, nil
}

// checkRequest checks the body and returns an empty message for it, and the number of its array
// elements.
func checkRequest(h RequestHeader, body []byte) (req kmsg.Request, elements int, err error) {
	req = kmsg.RequestForKey(h.Key)
	form, known := shapes[h.Key]
	if req == nil || !known || h.Version < 0 || h.Version > req.MaxVersion() {
		return nil, 0, fmt.Errorf("%w: key %d, version %d", ErrUnknownAPI, h.Key, h.Version)
	}
	req.SetVersion(h.Version)
	elements, err = form.check(body, h.Version, req.IsFlexible(), maxElements(h.Key, len(body)))
	if err != nil {
		return nil, 0, fmt.Errorf("%s v%d: %w", kmsg.NameForKey(h.Key), h.Version, err)
	}
	return req, elements, nil
}

// CountElements returns the number of array elements in a request, which shows how much memory
// DecodeRequest will take. It returns 0 if DecodeRequest will return an error. The request includes
// its header.
func CountElements(request []byte) int {
	h, body, err := ParseRequestHeader(request)
	if err != nil {
		return 0
	}
	_, elements, err := checkRequest(h, body)
	if err != nil {
		return 0
	}
	return elements
}

// AppendResponse appends a complete response frame: length, header and body. It shortens error
// messages beyond MaxString. If another string is that long, it appends nothing.
func AppendResponse(dst []byte, correlationID int32, resp kmsg.Response) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	// The response to ApiVersions always has header version 0, because the client does not know yet
	// which versions the broker supports.
	flexible := resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions)
	dst = appendResponseHeader(dst, correlationID, flexible)
	if produced, ok := resp.(*kmsg.ProduceResponse); ok {
		dst = appendProduce(dst, produced)
	} else {
		var err error
		if dst, err = response.Append(dst, resp); err != nil {
			return dst[:start]
		}
	}
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

func appendResponseHeader(dst []byte, correlationID int32, flexible bool) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(correlationID))
	if flexible {
		dst = append(dst, 0) // no tagged fields
	}
	return dst
}
