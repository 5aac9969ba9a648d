package sessions

import (
	"testing"

	"balsa/server/node/peer/messagetest"
)

func messages() []messagetest.Example {
	return []messagetest.Example{
		{
			Name: "logout of the console", Hex: "010365766501410e01",
			Message: &LogoutRequest{Name: Name{User: "eve", ID: "A", Begun: 7}, End: true},
		},
	}
}

func TestMessagesAreThoseOfEarlierReleases(t *testing.T) { messagetest.Golden(t, messages()) }

func FuzzMessages(f *testing.F) { messagetest.Fuzz(f, messages()) }
