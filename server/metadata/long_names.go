package metadata

import "balsa/protocol"

// tooLongForClients reports whether clients cannot read a name. Requests cannot contain such names,
// but stored metadata may. One of them in an answer would make all of it unreadable.
func tooLongForClients(name string) bool { return len(name) > protocol.MaxString }

func (e QuotaEntity) tooLongForClients() bool {
	for _, name := range e.parts {
		if tooLongForClients(name.Name) {
			return true
		}
	}
	return false
}
