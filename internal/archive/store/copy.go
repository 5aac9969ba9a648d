package store

import "context"

// Copy copies an object.
func Copy(ctx context.Context, from *Opened, fromName string, to *Opened, toName string) error {
	body, size, err := from.Get(ctx, fromName, 0, ToEnd)
	if err != nil {
		return err
	}
	defer body.Close()
	return PutChecked(ctx, to, toName, body, size)
}
