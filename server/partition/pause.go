package partition

import (
	"reflect"

	"balsa/internal/keylimit"
	"balsa/server/cluster"
)

// wakeResumed wakes the waiting fetches of the groups whose pause or reservation may have ended between
// two images. They would otherwise wait for the next record, the next sweep or their timeout.
func (m *Manager) wakeResumed(before, after *cluster.Image) {
	if before.Routing != after.Routing {
		for _, p := range m.Partitions() {
			p.delivery.WakeUnreserved()
		}
	}
	if sameMap(before.GroupConfigs, after.GroupConfigs) {
		return
	}
	for group, configs := range before.GroupConfigs {
		if now := after.GroupConfigs[group]; !sameMap(configs, now) && changesPause(configs, now) {
			for _, p := range m.Partitions() {
				p.delivery.WakeGroup(group)
			}
		}
	}
}

// changesPause says whether a pause among the configs of a group was changed or removed.
func changesPause(before, after map[string]string) bool {
	for name, value := range before {
		if keylimit.IsPause(name) && after[name] != value {
			return true
		}
	}
	return false
}

// sameMap says whether two images share a map, as they do if it has not changed.
func sameMap[V any](a, b map[string]V) bool {
	return reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer()
}
