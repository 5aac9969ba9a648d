package recovery

// isOf05 says whether a node of release 0.5 has made a report. It does not name itself.
func (r *report) isOf05() bool { return r.Node == nil }
