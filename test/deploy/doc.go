// Package deploy tests the files in the folder deploy: the systemd unit, the manual of the packages,
// and the Helm chart as helm renders it. The tests of the chart need helm:
//
//	make chart
package deploy
