// Package kubernetes installs the packaged Helm chart in a real Kubernetes, and uses it as
// docs/kubernetes.md says. test/engines/README.md shows how to run it.
package kubernetes
