/**
 * Runs VM instances (replicas) on QEMU. Each consists of a storage daemon and a QEMU process, each
 * supervised by its own watchdog (leash). The entry point is {@link QemuHypervisor}.
 */
@NullMarked
package dev.belay.qemu;

import org.jspecify.annotations.NullMarked;
