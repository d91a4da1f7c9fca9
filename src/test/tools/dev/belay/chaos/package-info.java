/**
 * {@code belay chaos}: lets everything fail at random on real guests, and records what clients see.
 * {@link dev.belay.judge} says what that means.
 */
@NullMarked
package dev.belay.chaos;

import org.jspecify.annotations.NullMarked;
