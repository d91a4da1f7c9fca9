/** Adds and removes nodes, and changes the voters. */
@NullMarked
package dev.belay.feature.membership;

import org.jspecify.annotations.NullMarked;
