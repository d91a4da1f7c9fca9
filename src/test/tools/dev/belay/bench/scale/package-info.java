/** A cluster whose hypervisor is simulated, to see what grows with the number of VMs. */
@NullMarked
package dev.belay.bench.scale;

import org.jspecify.annotations.NullMarked;
