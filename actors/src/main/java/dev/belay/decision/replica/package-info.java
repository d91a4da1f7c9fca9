/** How a server executes a VM's orders, and how a primary and its secondary monitor each other. */
@NullMarked
package dev.belay.decision.replica;

import org.jspecify.annotations.NullMarked;
