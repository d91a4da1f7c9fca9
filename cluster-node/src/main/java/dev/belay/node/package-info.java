/** The node process: startup, wiring, the list of features, and shutdown. */
@NullMarked
package dev.belay.node;

import org.jspecify.annotations.NullMarked;
