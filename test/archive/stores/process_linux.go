package stores

import "syscall"

// endWithParent keeps a killed test from leaving its store behind.
func endWithParent(attributes *syscall.SysProcAttr) { attributes.Pdeathsig = syscall.SIGKILL }
