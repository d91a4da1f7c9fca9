/**
 * Runs VM instances (replicas) on QEMU. A typical replica consists of a storage daemon and a QEMU
 * process. Each has a watchdog process, which stops it when the server loses its permission to run
 * VMs. The entry point is {@link QemuHypervisor}.
 */
@NullMarked
package dev.belay.qemu;

import org.jspecify.annotations.NullMarked;
