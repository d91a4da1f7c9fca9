/** The node process: startup, wiring, background tasks, and the commands that set up a node. */
@NullMarked
package dev.belay.node;

import org.jspecify.annotations.NullMarked;
