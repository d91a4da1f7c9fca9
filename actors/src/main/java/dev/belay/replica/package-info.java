/**
 * Runs replicas (the VM processes on this server). Contains the hypervisor interfaces and the
 * actors that call them.
 */
@NullMarked
package dev.belay.replica;

import org.jspecify.annotations.NullMarked;
