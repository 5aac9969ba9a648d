package membership

// A broker of release 0.5 that has forgotten its data tries to join without the operator's consent.

// request05 is that broker's part of a joinRequest.
type request05 struct {
	// Unasked is set if the broker has no --join.
	Unasked bool `json:"unasked,omitempty"`
}

// answer05 is the part of a joinAnswer that only such a broker reads.
type answer05 struct {
	// Obstacle keeps the broker from joining without --join.
	Obstacle string `json:"obstacle,omitempty"`
}

func (r *joinRequest) answer05() answer05 {
	if r.Ask || r.Unasked {
		return answer05{"the other nodes do not rebuild it unasked"}
	}
	return answer05{}
}
