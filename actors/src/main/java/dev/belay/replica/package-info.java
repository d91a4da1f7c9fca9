/** Runs VM instances: the Hypervisor interface and the actor that drives it. */
@NullMarked
package dev.belay.replica;

import org.jspecify.annotations.NullMarked;
