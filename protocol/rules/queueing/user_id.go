package queueing

const (
	// UserIDHeader has the property user-id of AMQP. The broker vouches that it names the sender.
	UserIDHeader = "amqp.user-id"
	// UnverifiedUserIDHeader takes the place of a UserIDHeader that names somebody else.
	UnverifiedUserIDHeader = "unverified." + UserIDHeader
)
