//go:build !linux && !darwin

package cli

import "errors"

func unreadBytes(int, bool) (int, error) { return 0, errors.ErrUnsupported }

func countSurvives(_, _ bool, _ int16) bool { return false }
