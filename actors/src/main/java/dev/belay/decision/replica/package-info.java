/**
 * How a server executes the commands for a VM, and how a primary and its secondary monitor each
 * other.
 */
@NullMarked
package dev.belay.decision.replica;

import org.jspecify.annotations.NullMarked;
