package partition

import "balsa/server/metadata"

// currentConfig returns the topic's config for a decision to delete records. ok is false if it may
// be stale. Such a decision must wait, because a newer config may keep the records.
func (m *Manager) currentConfig(p *Partition) (c *metadata.TopicConfig, ok bool) {
	if m.Stale != nil && m.Stale() {
		return p.config.Load(), false
	}
	image := p.image()
	applied := m.configured.Load() >= image.Version
	c = p.config.Load()
	if applied {
		return c, true
	}
	// Sync lags. Changes of other topics must not hold this one up.
	t := image.TopicByID(p.ID.Topic)
	return c, t != nil && *c == m.Resolver.TopicConfig(image, t)
}
