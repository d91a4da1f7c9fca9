/** A server's lifecycle: admission, incarnations, failure detection and fencing. */
@NullMarked
package dev.belay.decision.server;

import org.jspecify.annotations.NullMarked;
