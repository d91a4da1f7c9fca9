/** A cluster with a simulated hypervisor, for measuring how Belay scales with the VM count. */
@NullMarked
package dev.belay.bench.scale;

import org.jspecify.annotations.NullMarked;
