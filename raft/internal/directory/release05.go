package directory

// This file has what serves only to talk to nodes of release 0.5.

// same reports whether two stamps are equal, apart from their past. Release 0.5 passes stamps on without it.
func (s stamp) same(other stamp) bool {
	other.past = s.past
	return s == other
}
