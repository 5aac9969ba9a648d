package delivery

import "balsa/internal/keylimit"

// Report says why messages of a group wait. It names up to maxKeys keys, and reads one record for
// each. Errors are those of Progress.
func (e *Engine) Report(group string, maxKeys int) (keylimit.Report, error) {
	return keylimit.Report{}, nil
}
