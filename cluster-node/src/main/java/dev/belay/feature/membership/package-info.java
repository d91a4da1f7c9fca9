/** Adds and removes nodes, and changes the set of Raft voters. */
@NullMarked
package dev.belay.feature.membership;

import org.jspecify.annotations.NullMarked;
