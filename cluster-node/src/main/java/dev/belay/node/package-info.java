/** Starts the node process, wires its components and features together, and shuts it down. */
@NullMarked
package dev.belay.node;

import org.jspecify.annotations.NullMarked;
